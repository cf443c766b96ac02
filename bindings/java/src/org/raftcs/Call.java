package org.raftcs;

import java.lang.ref.Cleaner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.raftcs.internal.Cleanups;
import org.raftcs.internal.Native;
import org.raftcs.internal.Stoppable;

/**
 * An operation, and the future of its reply.
 *
 * <p>Invariant: a session token includes a command until the application has observed its reply,
 * which may be after the reply arrives. A client that resumes the session then gets the reply
 * again, and nothing runs twice. So the event lives until the application waits for the future or
 * adds a stage to it, or until the future is unreachable.
 */
final class Call<T> extends CompletableFuture<T> implements Stoppable {
    /** Submits an operation to the library, and returns its id or a negative status. */
    interface Start {
        long with(long handle, long tag);
    }

    private final Client client; // must stay reachable until the reply arrives
    private final Start start;
    private final CallOptions options;
    private final Function<Reply, T> read;
    private long id; // 0 until the operation starts
    private volatile boolean isStopped;
    private boolean isLookedAt;
    private Cleaner.Cleanable event;

    Call(Client client, Start start, CallOptions options, Function<Reply, T> read) {
        this.client = client;
        this.start = start;
        this.options = options;
        this.read = read;
    }

    // ---- submission and completion

    /** False if there is nothing to wait for. */
    boolean begin() {
        if (isDone()) { // cancelled while it waited for room
            return false;
        }
        long tag = Events.newTag();
        Events.expect(tag, this);
        long begun = client.link().use(handle -> start.with(handle, tag));
        if (begun > 0) {
            begunAs(begun);
            return true;
        }
        Events.forget(tag);
        refuse(Status.of((int) begun));
        return false;
    }

    void refuse(Status why) {
        String advice = why == Status.INVALID_ARGUMENT ? options.keyAdvice() : "";
        RaftcsException refusal = RaftcsException.of(why, Outcome.NOT_APPLIED, advice);
        client.link().run(() -> super.completeExceptionally(refusal));
    }

    private void begunAs(long number) {
        synchronized (this) {
            id = number;
        }
        if (isCancelled() || isStopped) {
            cancelOperation();
        }
    }

    void settle(Event answer) {
        client.link().onEnd();
        client.link().run(() -> completeWith(answer));
    }

    private void completeWith(Event answer) {
        T value = null;
        Throwable failure = null;
        try {
            if (answer.status() == Status.OK) {
                value = read.apply(new Reply(answer.data(), answer.appCode(), answer.index()));
            } else {
                failure = answer.exception();
            }
        } catch (RuntimeException | Error error) {
            failure = error;
        }
        if (answer.handle() != 0) {
            keep(answer.handle());
        }
        if (failure == null) {
            complete(value);
        } else {
            super.completeExceptionally(failure);
        }
    }

    // ---- tracking whether the reply was observed

    private synchronized void keep(long handle) {
        if (isLookedAt || isDone() || getNumberOfDependents() > 0) {
            Native.destroyEvent(handle);
        } else {
            event = Cleanups.register(this, () -> Native.destroyEvent(handle));
        }
    }

    private synchronized void lookAt() {
        isLookedAt = true;
        if (event != null) {
            event.clean();
            event = null;
        }
    }

    /** Called for each function that the program adds. */
    @Override
    public <U> CompletableFuture<U> newIncompleteFuture() {
        lookAt();
        return new CompletableFuture<>();
    }

    /** Gives an exception the stack trace of the waiting thread. */
    @Override
    public T join() {
        lookAt();
        try {
            return super.join();
        } catch (RaftcsException error) {
            error.fillInStackTrace();
            throw error;
        }
    }

    @Override
    public T get() throws InterruptedException, ExecutionException {
        lookAt();
        return super.get();
    }

    @Override
    public T get(long timeout, TimeUnit unit)
            throws InterruptedException, ExecutionException, TimeoutException {
        lookAt();
        return super.get(timeout, unit);
    }

    @Override
    public T getNow(T valueIfAbsent) {
        if (isDone()) {
            lookAt();
        }
        return super.getNow(valueIfAbsent);
    }

    // ---- cancellation

    @Override
    public boolean cancel(boolean mayInterruptIfRunning) {
        boolean isCancelled = super.cancel(mayInterruptIfRunning);
        cancelOperation();
        return isCancelled;
    }

    /** Cancels the operation, for example when {@code orTimeout()} calls this. */
    @Override
    public boolean completeExceptionally(Throwable error) {
        boolean isFirst = super.completeExceptionally(error);
        if (isFirst) {
            cancelOperation();
        }
        return isFirst;
    }

    @Override
    public void stop() {
        isStopped = true;
        cancelOperation();
    }

    /** If the operation has started, an event follows that reports its outcome. */
    private void cancelOperation() {
        long number;
        synchronized (this) {
            number = id;
        }
        if (number != 0) {
            client.link().use(handle -> Native.cancel(handle, number));
        }
    }
}
