package org.raftcs;

import java.lang.ref.Reference;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import org.raftcs.internal.Cleanups;

/**
 * Does the I/O for one of the library's watcher and lock state machines (raftcs_kv_recipes.h), in a
 * session of its own.
 */
final class Recipe {
    record Step(int kind, long number, long losses, byte[] key, byte[] data) {}

    // Flags of watchers, then of locks.
    static final int PREFIX = 1;
    static final int FROM_VERSION = 2;
    static final int ELECTION = 1;
    static final int NO_WAIT = 2;

    // Kinds of steps.
    static final int QUERY = 2;
    static final int WAIT = 3;
    static final int READY = 4;
    static final int PUT = 5;
    static final int DELETE = 6;

    private final long handle;
    private final boolean isLock;
    private final Kv<?, ?> kv;
    private CompletableFuture<Reply> inFlight;
    private boolean isStarting = true;
    private volatile Runnable wake = () -> { };

    static Recipe watcher(Kv<?, ?> of, byte[] key, int flags, long version) {
        return new Recipe(of, create(key, flags, version, null), false);
    }

    static Recipe lock(Kv<?, ?> of, byte[] name, int flags, byte[] value) {
        return new Recipe(of, create(name, flags, 0, value), true);
    }

    private Recipe(Kv<?, ?> of, long made, boolean isLock) {
        check(made);
        Cleanups.register(this, () -> destroy(made));
        this.handle = made;
        this.isLock = isLock;
        this.kv = of.over(of.client().link().companion());
        client().link().inbox().open(() -> wake.run());
    }

    Client client() {
        return kv.client();
    }

    /** Completes with the first result. Do not poll before that. */
    CompletableFuture<Step> start() {
        CompletableFuture<Step> ready = new CompletableFuture<>();
        Runnable attempt =
                () -> {
                    try {
                        Step step = pollFirst();
                        if (step != null) {
                            ready.complete(step);
                        }
                    } catch (RuntimeException error) {
                        ready.completeExceptionally(error);
                    }
                };
        onProgress(() -> client().link().run(attempt));
        attempt.run();
        return ready;
    }

    private synchronized Step pollFirst() {
        if (!isStarting) {
            return null;
        }
        isStarting = false; // also if poll throws
        Step step = poll(kv.options());
        isStarting = step == null;
        return step;
    }

    /** Sets the function that is called when {@link #poll} may have a result. */
    void onProgress(Runnable signal) {
        wake = signal;
    }

    /** Returns the next result, or null if there is none yet. */
    synchronized Step poll(CallOptions options) {
        while (inFlight == null || inFlight.isDone()) {
            try {
                readReply();
                Step step = nextStep();
                if (step.kind() >= READY) {
                    return step;
                } else if (step.kind() != WAIT) {
                    send(step, options.linearizable());
                } else if (!readPush()) {
                    return null;
                }
            } catch (RaftcsException error) {
                if (!RaftcsException.isExpired(error)) {
                    throw error;
                }
                client().reopen();
            } finally {
                Reference.reachabilityFence(this);
            }
        }
        return null;
    }

    private Step nextStep() {
        long losses = isLock ? client().info().sessionsLost() : 0;
        long[] row = new long[2];
        byte[][] bytes = new byte[2][];
        check(next(handle, losses, row, bytes));
        return new Step((int) row[0], row[1], losses, bytes[0], bytes[1]);
    }

    private void send(Step step, CallOptions options) {
        boolean isQuery = step.kind() == QUERY;
        inFlight = client().call(isQuery, kv.service(), step.data(), options, Function.identity());
        inFlight.whenComplete((reply, error) -> wake.run());
    }

    private void readReply() {
        CompletableFuture<Reply> call = inFlight;
        if (call == null) {
            return;
        }
        inFlight = null;
        Reply reply = call.join();
        int status = answer(handle, reply.appCode(), reply.data());
        if (status == Status.APPLY_REJECTED.code()) {
            throw kv.refusal(reply.appCode(), isLock ? 2 : 3);
        }
        check(status);
    }

    /** Returns false if there is none. */
    private boolean readPush() {
        Inbox inbox = client().link().inbox();
        Request request;
        try {
            request = client().pollPush();
        } catch (RaftcsException error) {
            lost(handle);
            throw error;
        }
        if (request != null) {
            check(heard(handle, request.data()));
            client().finishPush();
        } else if (isLock && inbox.isEnded()) { // a watcher completes normally
            throw RaftcsException.refusal(Status.CLOSED);
        }
        return request != null;
    }

    private static void check(long result) {
        if (result < 0) {
            throw RaftcsException.refusal(Status.of((int) result));
        }
    }

    private static native long create(byte[] key, int flags, long version, byte[] value);

    private static native void destroy(long recipe);

    private static native int next(long recipe, long losses, long[] row, byte[][] bytes);

    private static native int answer(long recipe, int appCode, byte[] data);

    private static native int heard(long recipe, byte[] data);

    private static native void lost(long recipe);
}
