package org.raftcs.internal;

import java.lang.ref.Cleaner;
import java.time.Duration;
import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.raftcs.Client;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reply;
import org.raftcs.Status;

/**
 * Hands the results of a watch to the application.
 *
 * <p>Invariant: the library reports each result once, so a step is replaced only when a wait has
 * received its outcome, or when it has ended without a result.
 */
public final class LiveQuery<T> implements Client.Watch<T> {
    /** The library's side of a watch. At most one step is in flight. */
    public interface Steps {
        /** Asks for the next result. The timeout may be null. */
        CompletableFuture<Reply> next(Duration timeout, boolean isBlocking);

        /** Makes the step fail with CANCELLED, unless it already has a result. */
        void stop(CompletableFuture<Reply> step);

        void close();
    }

    private record Offer(Object value, Throwable error) {}

    /** One call of next or nextAsync. The application may complete its future at any time. */
    private final class Wait {
        final CompletableFuture<T> future = new CompletableFuture<>();
        final Duration timeout;
        final boolean isBlocking;
        private volatile Offer offered;

        Wait(Duration timeout, boolean isBlocking) {
            this.timeout = timeout;
            this.isBlocking = isBlocking;
        }

        void offer(Reply reply) {
            try {
                T value = read.apply(reply);
                offered = new Offer(value, null);
                future.complete(value);
            } catch (RuntimeException | Error error) {
                offerError(error);
            }
        }

        void offerError(Throwable error) {
            offered = new Offer(null, error);
            future.completeExceptionally(error);
        }

        /** A flag would be set too late: stages that ask for more run inside complete(). */
        boolean hasReceived() {
            Offer found = future.handle(Offer::new).join();
            return offered != null && found.value == offered.value && found.error == offered.error;
        }
    }

    private static final Cleaner CLEANER = Cleaner.create();

    private final Steps steps;
    private final Function<Reply, T> read;
    private final Cleaner.Cleanable cleanup;
    private Wait latest;
    private CompletableFuture<Reply> step;
    private boolean isClosed;

    public LiveQuery(Steps steps, Function<Reply, T> read) {
        this.steps = steps;
        this.read = read;
        cleanup = CLEANER.register(this, steps::close);
    }

    @Override
    public T next() throws InterruptedException {
        return await(null);
    }

    @Override
    public T next(Duration timeout) throws InterruptedException {
        return await(checked(timeout));
    }

    @Override
    public CompletableFuture<T> nextAsync() {
        return begin(new Wait(null, false));
    }

    @Override
    public CompletableFuture<T> nextAsync(Duration timeout) {
        return begin(new Wait(checked(timeout), false));
    }

    private static Duration checked(Duration timeout) {
        if (timeout.isNegative()) {
            throw new IllegalArgumentException("a timeout must not be negative: " + timeout);
        }
        return timeout;
    }

    private T await(Duration timeout) throws InterruptedException {
        CompletableFuture<T> future = begin(new Wait(timeout, true));
        try {
            return future.get();
        } catch (InterruptedException interrupt) {
            if (future.cancel(false)) {
                throw interrupt;
            }
            Thread.currentThread().interrupt(); // the result came first, and must not be lost
            return resultOf(future);
        } catch (ExecutionException failed) {
            return resultOf(future);
        }
    }

    /** Unlike join(), this does not wrap a refusal. */
    private T resultOf(CompletableFuture<T> done) {
        Throwable error = done.handle(Offer::new).join().error;
        if (error instanceof RaftcsException) {
            error.fillInStackTrace();
        }
        if (error instanceof RuntimeException unchecked) {
            throw unchecked;
        } else if (error instanceof Error fatal) {
            throw fatal;
        }
        return done.join();
    }

    private CompletableFuture<T> begin(Wait wait) {
        CompletableFuture<Reply> abandoned;
        synchronized (this) {
            if (isClosed) {
                return CompletableFuture.failedFuture(closedError());
            } else if (latest != null && !latest.future.isDone()) {
                throw new IllegalStateException("this watch already waits for a result. Wait for"
                        + " the previous future, or cancel it");
            }
            abandoned = latest == null || latest.hasReceived() ? null : step;
            latest = wait;
        }
        if (abandoned == null) {
            startStep(wait);
        } else {
            follow(wait, abandoned, true);
        }
        return wait.future;
    }

    private void startStep(Wait wait) {
        CompletableFuture<Reply> started;
        synchronized (this) {
            if (isClosed || wait.future.isDone()) {
                return;
            }
            started = steps.next(wait.timeout, wait.isBlocking);
            step = started;
        }
        follow(wait, started, false);
    }

    private void follow(Wait wait, CompletableFuture<Reply> source, boolean wasAbandoned) {
        source.whenComplete((reply, error) -> {
            if (error == null) {
                wait.offer(reply);
            } else if (wasAbandoned && hasStatus(error, Status.CANCELLED, Status.TIMED_OUT)) {
                startStep(wait);
            } else {
                wait.offerError(error);
            }
        });
        // A step that kept waiting would hold an old result for the next reader.
        wait.future.whenComplete((value, error) -> {
            if (!source.isDone()) {
                steps.stop(source);
            }
        });
    }

    private static boolean hasStatus(Throwable error, Status either, Status or) {
        return error instanceof RaftcsException found
                && (found.status() == either || found.status() == or);
    }

    private static RaftcsException closedError() {
        return RaftcsException.of(Status.CANCELLED, Outcome.NONE, "the watch is closed");
    }

    @Override
    public void close() {
        Wait pending;
        synchronized (this) {
            isClosed = true;
            pending = latest;
        }
        if (pending != null) {
            pending.future.completeExceptionally(closedError());
        }
        cleanup.clean();
    }

    @Override
    public Iterator<T> iterator() {
        return new Results();
    }

    private final class Results implements Iterator<T> {
        private boolean hasResult;
        private T result;

        @Override
        public boolean hasNext() {
            try {
                if (!hasResult) {
                    result = await(null);
                    hasResult = true;
                }
            } catch (InterruptedException interrupt) {
                Thread.currentThread().interrupt();
                throw new CancellationException("the wait for a watch's result was interrupted");
            } catch (RaftcsException error) {
                if (!hasStatus(error, Status.CANCELLED, Status.CLOSED)) {
                    throw error;
                }
            }
            return hasResult;
        }

        @Override
        public T next() {
            if (!hasNext()) {
                throw new NoSuchElementException("the watch or its client is closed");
            }
            hasResult = false;
            return result;
        }
    }
}
