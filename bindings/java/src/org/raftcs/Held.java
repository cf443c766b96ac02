package org.raftcs;

/**
 * The state of a granted lock.
 *
 * @param kv uses the session that holds the lock
 * @param losses how many sessions that client had lost when the lock was granted
 * @param parent the application's client, which must stay reachable while the lock is held
 */
record Held(Kv<?, ?> kv, Client parent, byte[] name, long fence, long losses) {}
