package org.raftcs;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * Changes of a {@link Kv} that are made together if all conditions hold, else not at all:
 *
 * <pre>{@code
 * boolean isDone = kv.transaction()
 *         .ifVersion("stock", entry.version())
 *         .put("stock", "41")
 *         .put("sold", "1")
 *         .commit().join();
 * }</pre>
 *
 * <p>Nothing is sent before {@link #commit}. One thread at a time uses it.
 */
public final class Transaction<K, V> {
    private final Kv<K, V> kv;
    private final List<Object> conditions = new ArrayList<>();
    private final List<Object> changes = new ArrayList<>();

    Transaction(Kv<K, V> kv) {
        this.kv = kv;
    }

    /** The key has this value. */
    public Transaction<K, V> ifValue(K key, V value) {
        return condition("value", key, kv.value(value));
    }

    /** There is no such key. */
    public Transaction<K, V> ifAbsent(K key) {
        return condition("value", key, null);
    }

    /** The key has not changed since this version; 0 is "no such key". */
    public Transaction<K, V> ifVersion(K key, long version) {
        return condition("version", key, version);
    }

    /** The lock is still held with this fencing token: see {@link Grant#fence}. */
    public Transaction<K, V> ifLocked(K name, long fence) {
        return condition("lock", name, fence);
    }

    /** The leader with this fencing token still leads. */
    public Transaction<K, V> ifLeading(K election, long fence) {
        return condition("election", election, fence);
    }

    /** Sets a key. */
    public Transaction<K, V> put(K key, V value) {
        changes.add(Arrays.asList("put", kv.key(key), kv.value(value)));
        return this;
    }

    /** Deletes a key, if it exists. */
    public Transaction<K, V> delete(K key) {
        changes.add(Arrays.asList("del", kv.key(key)));
        return this;
    }

    /** Makes the changes, and says whether it did: false if a condition did not hold. */
    public CompletableFuture<Boolean> commit() {
        return kv.isDone(KvCommand.transact(conditions, changes));
    }

    private Transaction<K, V> condition(String what, K name, Object wanted) {
        conditions.add(Arrays.asList(what, kv.key(name), wanted));
        return this;
    }
}
