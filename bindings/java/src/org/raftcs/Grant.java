package org.raftcs;

import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * A lock that is held.
 *
 * <pre>{@code
 * try (Grant lock = kv.lock("reports").join()) {
 *     write(report, lock.fence());
 * }
 * }</pre>
 *
 * <p>If the process dies, the next waiter gets the lock after {@code client.session_timeout_ms}.
 */
public class Grant implements AutoCloseable {
    private final Held held;
    private volatile boolean isReleased;

    Grant(Held held) {
        this.held = held;
    }

    /**
     * Returns the fencing token, which is higher than that of every earlier grant. The protected
     * resource should refuse lower tokens, because a paused holder does not know that it has lost
     * the lock.
     */
    public final long fence() {
        return held.fence();
    }

    /** Returns whether the lock is still held. After a pause it may briefly be wrong. */
    public final boolean isHeld() {
        Client client = held.kv().client();
        return !isReleased
                && !client.link().isClosing()
                && client.info().sessionsLost() == held.losses();
    }

    /**
     * Releases the lock. Fails with {@link KvCode#NOT_HELD} if it was already lost. If no server is
     * reachable, the lock ends with its session.
     */
    public final CompletableFuture<Void> release() {
        if (isReleased) {
            return CompletableFuture.completedFuture(null);
        }
        isReleased = true;
        return inSession(releasing(held), nothing -> (Void) null)
                .whenComplete((nothing, error) -> held.kv().client().closeAsync());
    }

    /** Releases the lock and waits for that; see {@link #release}. */
    @Override
    public final void close() {
        release().join();
    }

    KvCommand releasing(Held which) {
        return KvCommand.unlock(which.name(), which.fence());
    }

    final Held held() {
        return held;
    }

    /** Runs a command in the lock's session. If the session is lost, so is the lock. */
    final <T> CompletableFuture<T> inSession(
            KvCommand command, Function<Optional<List<Object>>, T> read) {
        return held.kv()
                .run(command, read)
                .exceptionallyCompose(
                        error ->
                                CompletableFuture.failedFuture(
                                        RaftcsException.isExpired(error) ? notHeld() : error));
    }

    static RefusedException notHeld() {
        return RefusedException.of(KvCode.NOT_HELD, KvCode.SENTENCES);
    }
}
