package org.raftcs;

import java.util.concurrent.CompletableFuture;

/** An election that was won. It is a lock with a value, which others read. */
public final class Leadership<V> extends Grant {
    private final Kv<?, V> kv;

    Leadership(Held held, Kv<?, V> kv) {
        super(held);
        this.kv = kv;
    }

    /** Changes the election's value; fails with {@link KvCode#NOT_HELD} if it was lost. */
    public CompletableFuture<Void> proclaim(V value) {
        // It does not wait, because a former leader must not campaign again.
        KvCommand command = KvCommand.campaign(held().name(), kv.value(value), false);
        return inSession(command, row -> (long) row.orElseThrow().get(0))
                .thenAccept(
                        fence -> {
                            if (fence != fence()) {
                                throw notHeld();
                            }
                        });
    }

    @Override
    KvCommand releasing(Held which) {
        return KvCommand.resign(which.name(), which.fence());
    }
}
