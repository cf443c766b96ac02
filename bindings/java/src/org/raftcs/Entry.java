package org.raftcs;

/**
 * A key with its value.
 *
 * @param version the version of its last change, which never decreases
 */
public record Entry<K, V>(K key, V value, long version) {}
