package org.raftcs;

import java.util.Optional;

/**
 * The holder of a lock or the leader of an election.
 *
 * @param fence the fencing token: see {@link Grant#fence}
 * @param value the leader's value; a lock has none
 * @param waiting the number of waiters
 */
public record Holder<V>(long fence, Optional<V> value, long waiting) {}
