package org.raftcs;

import java.util.Optional;

/**
 * A change of a watched key.
 *
 * @param key the key; with {@link Event#LOST}, the watched key or prefix
 * @param value the value that a PUT has set
 * @param version the version of the change; changes of one command share it
 */
public record Change<K, V>(Event event, K key, Optional<V> value, long version) {
    /** The kind of change. */
    public enum Event {
        /** The key has this value now. */
        PUT,
        /** There is no such key any more. */
        DELETE,
        /**
         * Some changes were missed. Discard what you know of these keys, and see {@link Kv#watch}
         * and {@link Watches#changes} for what follows.
         */
        LOST
    }
}
