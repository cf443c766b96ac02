package org.raftcs;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.raftcs.internal.Unpacker;

/**
 * Watches in the client's own session, whose changes share one stream. They end with the session,
 * so add them again after it is lost. {@link Kv#watch} does that automatically.
 */
public final class Watches<K, V> {
    private final Kv<K, V> kv;

    Watches(Kv<K, V> kv) {
        this.kv = kv;
    }

    /** Makes {@link #changes} deliver a key's current value and each later change. */
    public CompletableFuture<Void> add(K key) {
        return run(KvCommand.watch(kv.key(key), false));
    }

    /** Like {@link #add}, for all keys with a prefix. */
    public CompletableFuture<Void> addPrefix(K prefix) {
        return run(KvCommand.watch(kv.key(prefix), true));
    }

    /**
     * Like {@link #add}, but starts with the changes at or after this version. Fails with
     * {@link KvCode#FORGOTTEN} if the service no longer retains them.
     */
    public CompletableFuture<Void> addFrom(long version, K key) {
        return run(KvCommand.watchFrom(kv.key(key), false, version));
    }

    /** Like {@link #addFrom}, for all keys with a prefix. */
    public CompletableFuture<Void> addPrefixFrom(long version, K prefix) {
        return run(KvCommand.watchFrom(kv.key(prefix), true, version));
    }

    /** Ends the watch of a key. */
    public CompletableFuture<Void> remove(K key) {
        return run(KvCommand.unwatch(kv.key(key), false));
    }

    /** Ends the watch of a prefix. */
    public CompletableFuture<Void> removePrefix(K prefix) {
        return run(KvCommand.unwatch(kv.key(prefix), true));
    }

    private CompletableFuture<Void> run(KvCommand command) {
        return kv.run(command, nothing -> null);
    }

    /**
     * Publishes the changes of all this client's watches. It consumes {@link Client#requests},
     * whose rules apply. After a {@link Change.Event#LOST} the watch of that key or prefix has
     * ended.
     */
    public Flow.Publisher<Change<K, V>> changes() {
        return Requests.of(kv.client(), request -> changeOf(request).orElse(null));
    }

    /** Decodes a change, for applications that read {@link Client#requests} themselves. */
    public Optional<Change<K, V>> changeOf(Request request) {
        List<Object> row = Unpacker.items(request.data());
        return Told.of(row).map(told -> told.decoded(kv));
    }
}
