package org.raftcs;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/**
 * An attempt to get a lock, or to be elected.
 *
 * <p>The service grants a lock to a session, and grants it again if that session asks again. So
 * each attempt has its own session.
 *
 * <p>An attempt that fails closes its session, which also drops a grant that is in flight. It does
 * not wait for the close: no server may be reachable.
 */
final class Attempt {
    private Attempt() {}

    /** Without a timeout it waits until the lock is granted. {@code make} wraps the grant. */
    static <G> CompletableFuture<G> begin(
            Kv<?, ?> of,
            byte[] name,
            int flags,
            byte[] candidate,
            Optional<Duration> timeout,
            Function<Held, G> make) {
        Client parent = of.client();
        // The timeout applies to the whole attempt, not to each command.
        Kv<?, ?> kv = timeout.isPresent() ? of.withOptions(of.options().withoutTimeout()) : of;
        Recipe recipe = Recipe.lock(kv, name, flags, candidate);
        Client own = recipe.client();
        own.link().pin(parent);
        CompletableFuture<G> granted = new CompletableFuture<>();
        timeout.ifPresent(limit -> endAfter(limit, granted));
        recipe.start()
                .thenApply(
                        step -> new Held(kv.over(own), parent, name, step.number(), step.losses()))
                .whenComplete(
                        (held, error) -> {
                            if (error == null) {
                                granted.complete(make.apply(held));
                            } else {
                                granted.completeExceptionally(withoutEffect(error));
                            }
                        });
        granted.whenComplete(
                (value, error) -> {
                    if (error != null) { // also when the program has cancelled it
                        own.closeAsync();
                    }
                });
        return granted;
    }

    private static void endAfter(Duration limit, CompletableFuture<?> granted) {
        Threads.onTimeout(granted, limit, () -> granted.completeExceptionally(notInTime()));
    }

    private static RaftcsException notInTime() {
        return RaftcsException.of(
                Status.TIMED_OUT, Outcome.NOT_APPLIED, "the lock was not granted in time");
    }

    private static Throwable withoutEffect(Throwable error) {
        return error instanceof RaftcsException found ? found.withoutEffect() : error;
    }
}
