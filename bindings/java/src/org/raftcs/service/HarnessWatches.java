package org.raftcs.service;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reply;
import org.raftcs.Status;
import org.raftcs.internal.LiveQuery;

/**
 * The live queries of a harness. Only a future without a timeout waits: a test that blocked could
 * not make the change that it waits for.
 */
final class HarnessWatches {
    private final Object lock; // the harness; futures complete without it
    private final Map<CompletableFuture<Reply>, Supplier<Reply>> waiting = new LinkedHashMap<>();

    HarnessWatches(Object lock) {
        this.lock = lock;
    }

    /** {@code query} throws TIMED_OUT if its result has not changed. */
    LiveQuery.Steps stepsOf(Supplier<Reply> query) {
        return new LiveQuery.Steps() {
            @Override
            public CompletableFuture<Reply> next(Duration timeout, boolean isBlocking) {
                CompletableFuture<Reply> step = new CompletableFuture<>();
                synchronized (lock) {
                    waiting.put(step, query);
                }
                poll(step, timeout == null && !isBlocking);
                return step;
            }

            @Override
            public void stop(CompletableFuture<Reply> step) {
                synchronized (lock) {
                    if (waiting.remove(step) == null) {
                        return;
                    }
                }
                step.completeExceptionally(RaftcsException.of(Status.CANCELLED, Outcome.NONE, ""));
            }

            @Override
            public void close() {}
        };
    }

    /** Call it after anything that may have changed a result. */
    void wake() {
        List<CompletableFuture<Reply>> steps;
        synchronized (lock) {
            steps = List.copyOf(waiting.keySet());
        }
        steps.forEach(step -> poll(step, true));
    }

    private void poll(CompletableFuture<Reply> step, boolean mayWait) {
        Runnable finish;
        synchronized (lock) {
            Supplier<Reply> query = waiting.get(step);
            if (query == null) {
                return;
            }
            try {
                Reply reply = query.get();
                finish = () -> step.complete(reply);
            } catch (RaftcsException error) {
                if (mayWait && error.status() == Status.TIMED_OUT) {
                    return;
                }
                finish = () -> step.completeExceptionally(error);
            }
            waiting.remove(step);
        }
        finish.run();
    }
}
