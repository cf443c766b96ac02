package org.raftcs.jdbc;

import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.raftcs.internal.Cleanups;

/** The client of a connection, which is given back once: also when the program forgets to close. */
final class Lease implements Runnable {
    private final Supplier<CompletableFuture<Void>> giveBack;
    private CompletableFuture<Void> ended;

    private Lease(Supplier<CompletableFuture<Void>> giveBack) {
        this.giveBack = giveBack;
    }

    /** For as long as {@code user} is not forgotten. */
    static Lease of(Object user, Supplier<CompletableFuture<Void>> giveBack) {
        Lease lease = new Lease(giveBack);
        Cleanups.register(user, lease);
        return lease;
    }

    @Override
    public void run() {
        end();
    }

    synchronized CompletableFuture<Void> end() {
        if (ended == null) {
            ended = giveBack.get();
        }
        return ended;
    }
}
