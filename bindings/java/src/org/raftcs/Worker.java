package org.raftcs;

import java.time.Duration;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Flow;
import java.util.concurrent.Phaser;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

/**
 * The loop of a worker: see {@link WorkQueue#work}.
 *
 * <p>Invariant: a job starts only while this worker holds it, and is extended while it runs.
 */
public final class Worker implements AutoCloseable {
    private static final Duration RETRY = Duration.ofSeconds(1);
    private static final Set<Status> SESSION_ENDS =
            Set.of(Status.SESSION_EXPIRED, Status.SESSION_TAKEN, Status.CLOSED);
    private static final ScheduledExecutorService KEEPER = // shared by all workers
            Threads.scheduler("raftcs-worker");

    private final Client client;
    private final WorkQueue queue;
    private final Handler handler;
    private final ExecutorService threads = Executors.newCachedThreadPool(Worker::thread);
    private final Phaser running = new Phaser(1); // one party for the worker and for each job
    private final CompletableFuture<Void> ended = new CompletableFuture<>();
    private volatile Flow.Subscription subscription;
    private volatile boolean isClosed;

    /** Processes a job. */
    @FunctionalInterface
    public interface Handler {
        void handle(Job job) throws Exception;
    }

    Worker(Client client, WorkQueue queue, Handler handler) {
        this.client = client;
        this.queue = queue;
        this.handler = handler;
        queue.jobs().subscribe(new Jobs());
    }

    private static Thread thread(Runnable work) {
        return Threads.daemon("raftcs-worker", work);
    }

    /** Ends when no more jobs come: after {@link #close}, with its client, or by an error. */
    public CompletableFuture<Void> ended() {
        return ended.copy();
    }

    /** Stops taking jobs and waits for the running ones. Do not call it from a handler. */
    @Override
    public void close() {
        if (!isClosed) {
            isClosed = true;
            subscription.cancel();
            running.arriveAndAwaitAdvance();
            end(null);
        }
    }

    /** Running jobs continue until they finish. */
    private void end(Throwable error) {
        threads.shutdown();
        if (error == null) {
            ended.complete(null);
        } else {
            ended.completeExceptionally(error);
        }
    }

    private final class Jobs implements Flow.Subscriber<Job> {
        @Override
        public void onSubscribe(Flow.Subscription made) {
            subscription = made;
            made.request(Long.MAX_VALUE);
        }

        @Override
        public void onNext(Job job) {
            running.register();
            threads.execute(() -> run(job));
        }

        /** Opens a new session if the old one was lost, for example after a long pause. */
        @Override
        public void onError(Throwable error) {
            if (!RaftcsException.isExpired(error)) {
                end(error);
                return;
            }
            try {
                client.reopen();
                queue.jobs().subscribe(this);
            } catch (RaftcsException closed) {
                end(closed);
            }
        }

        @Override
        public void onComplete() {
            end(null);
        }
    }

    private void run(Job job) {
        try {
            queue.extend(job).join(); // the job may have timed out while it waited here
            Optional<Throwable> failure = handle(job);
            if (failure.isPresent()) {
                queue.fail(job, failure.get().toString(), RETRY).join();
            } else {
                queue.done(job).join();
            }
        } catch (RaftcsException error) {
            // Another worker has the job by now, or it returns after its visibility timeout.
            return;
        } finally {
            running.arriveAndDeregister();
        }
    }

    /** Runs the handler and returns what it threw, if anything. */
    private Optional<Throwable> handle(Job job) {
        Interrupter interrupter = new Interrupter();
        Runnable keeping = keep(job, interrupter);
        try {
            handler.handle(job);
            return Optional.empty();
        } catch (Throwable error) {
            return Optional.of(error);
        } finally {
            keeping.run();
            interrupter.disarm();
        }
    }

    /** Interrupts a handler at most once, and never after its thread has moved on. */
    private static final class Interrupter {
        private Thread thread = Thread.currentThread();

        synchronized void interrupt() {
            if (thread != null) {
                thread.interrupt();
                thread = null;
            }
        }

        synchronized void disarm() {
            thread = null;
            Thread.interrupted();
        }
    }

    /** Whether the error of an extension means that this worker can no longer end the job. */
    private static boolean isLoss(Throwable error) {
        return error instanceof RefusedException refusal
                ? refusal.code() == WorkQueue.NOT_HELD
                : error instanceof RaftcsException found && SESSION_ENDS.contains(found.status());
    }

    /** Extends a job until the returned function is run. */
    private Runnable keep(Job job, Interrupter interrupter) {
        long every = Math.max(job.visibility().toMillis() / 3, 20);
        // The stage consumes the reply, which the servers and tokens would otherwise keep.
        Runnable extend = () -> queue.extend(job).exceptionally(error -> {
            if (isLoss(error)) {
                interrupter.interrupt();
            }
            return null;
        });
        ScheduledFuture<?> keeping =
                KEEPER.scheduleAtFixedRate(extend, every, every, TimeUnit.MILLISECONDS);
        return () -> keeping.cancel(false);
    }
}
