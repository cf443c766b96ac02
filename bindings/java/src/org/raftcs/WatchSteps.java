package org.raftcs;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.function.Function;
import org.raftcs.internal.LiveQuery;
import org.raftcs.internal.Native;
import org.raftcs.internal.Stoppable;

/** A client's live query in the library. Each step is one operation of the client. */
final class WatchSteps implements LiveQuery.Steps {
    /** Completes after its call has given back its permit, which the next step may need. */
    private static final class Step extends CompletableFuture<Reply> {
        private final Stoppable call;

        Step(Stoppable call) {
            this.call = call;
        }
    }

    private final Client client;
    private final boolean mayWait;
    private final long number;

    WatchSteps(Client client, byte[] service, byte[] query, CallOptions with) {
        this.client = client;
        mayWait = with.mayWait();
        number = client.link().use(handle -> Native.watch(
                handle, service, query, with.timeoutMs(), with.consistency(), with.maxAgeMs(),
                with.minIndex(), with.declaration(), with.repeats()));
        if (number < 0) {
            throw RaftcsException.refusal(Status.of((int) number));
        }
    }

    @Override
    public CompletableFuture<Reply> next(Duration timeout, boolean isBlocking) {
        long timeoutMs = timeout == null ? -1 : CallOptions.milliseconds(timeout);
        Call<Reply> call = new Call<>(
                client, (handle, tag) -> Native.watchNext(handle, number, tag, timeoutMs),
                CallOptions.DEFAULTS, Function.identity());
        Step step = new Step(call);
        Semaphore permits = client.link().watchPermits();
        if (!permits.tryAcquire()) {
            // On the executor, so that a stage which asks again does not recurse.
            client.link().run(() -> step.completeExceptionally(RaftcsException.of(
                    Status.BUSY, Outcome.NOT_APPLIED, "too many watches of this client are"
                            + " waiting. Close some, or raise client.request.outstanding_max")));
            return step;
        }
        call.handle((reply, error) -> {
            permits.release();
            return error == null ? step.complete(reply) : step.completeExceptionally(error);
        });
        client.link().begin(call, mayWait);
        return step;
    }

    @Override
    public void stop(CompletableFuture<Reply> step) {
        ((Step) step).call.stop();
    }

    @Override
    public void close() {
        client.link().use(handle -> Native.unwatch(handle, number));
    }
}
