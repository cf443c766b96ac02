package org.raftcs.service;

import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.raftcs.Client;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reply;
import org.raftcs.Request;
import org.raftcs.Status;
import org.raftcs.internal.LiveQuery;
import org.raftcs.internal.Native;

/**
 * Runs a table service in a unit test, without a cluster. Methods run on the caller's thread, with
 * the checks and transactions of a node but without a deadline. A method or hook that fails throws
 * a {@link RaftcsException} with the status PLUGIN_FAILED, which has the method's stack trace and
 * causes in a suppressed exception.
 */
public final class Harness implements AutoCloseable {
    /** A committed push. Read its request with {@link Services#readPush}. */
    public record Push(long session, Request request) {}

    /** The text that a node would log about a failed call. */
    @SuppressWarnings("serial")
    private static final class Details extends Exception {
        Details(String text) {
            super(text, null, false, false);
        }
    }

    private final Set<String> warnings = new LinkedHashSet<>();
    private final HarnessWatches watches = new HarnessWatches(this);
    private long handle;
    private long code;

    /** Starts with empty tables, session 1 and a cluster time of 0. */
    public Harness(ServiceType type) {
        install(type);
        takeMessages(null);
    }

    private void install(ServiceType type) {
        Wire.require(type.tables != null, "a harness runs only table services: use a TestCluster");
        long unused = type.tables.offer();
        try {
            handle = ServerNative.deploy(handle, unused);
            long previous = code;
            code = unused;
            unused = previous;
        } finally {
            if (unused != 0) {
                TableType.release(unused);
            }
        }
    }

    private synchronized void withHandle(LongConsumer call) {
        if (handle == 0) {
            throw RaftcsException.of(Status.CLOSED, Outcome.NOT_APPLIED, "");
        }
        try {
            call.accept(handle);
        } catch (RaftcsException error) {
            var failure = RaftcsException.of(error.status(), Outcome.NOT_APPLIED, error.sentence());
            takeMessages(failure);
            throw failure;
        }
        takeMessages(null);
    }

    /** A call that fails may have committed a hook or earlier timers. */
    private void change(LongConsumer call) {
        try {
            withHandle(call);
        } finally {
            watches.wake();
        }
    }

    private void takeMessages(RaftcsException failure) {
        boolean[] isFailure = new boolean[1];
        for (byte[] data; (data = ServerNative.nextMessage(handle, isFailure)) != null; ) {
            String text = ServerNative.text(data);
            if (isFailure[0] && failure != null) {
                failure.addSuppressed(new Details(text));
            } else {
                warnings.add(text);
                Warnings.logOnce(text);
            }
        }
    }

    /** Takes the distinct warnings so far. They also go to the System.Logger "org.raftcs". */
    public synchronized List<String> warnings() {
        List<String> taken = List.copyOf(warnings);
        warnings.clear();
        return taken;
    }

    /** Replaces the code and keeps the tables and timers, or throws VERSION_MISMATCH. */
    public void deploy(ServiceType type) {
        change(harness -> install(type));
    }

    /**
     * A client of the service, as from {@link Services#proxy}. Without a new result, its watches
     * fail at once with TIMED_OUT; only {@code nextAsync()} waits for a change.
     */
    public <T> T proxy(Class<T> api) {
        return ServiceProxy.create(
                api, declaration -> new Calls(Native.text(declaration.replace('\0', ' ')), false));
    }

    private final class Calls implements Endpoint {
        private final byte[] declaration;
        private final boolean repeats;

        Calls(byte[] declaration, boolean repeats) {
            this.declaration = declaration;
            this.repeats = repeats;
        }

        @Override
        public Endpoint withRepeat() {
            return new Calls(declaration, true);
        }

        @Override
        public Reply send(boolean isCommand, byte[] payload, long minIndex) {
            long[] appCode = new long[1];
            byte[][] data = new byte[1][];
            LongConsumer call = harness -> {
                ServerNative.setCallOptions(harness, declaration, false);
                data[0] = ServerNative.call(harness, !isCommand, payload, appCode);
            };
            if (isCommand) {
                change(call);
            } else {
                withHandle(call);
            }
            return new Reply(data[0], (int) appCode[0], 0);
        }

        @Override
        public <R> Client.Watch<R> watch(byte[] payload, long minIndex, Function<Reply, R> read) {
            long[] stateAndCode = new long[2];
            return new LiveQuery<>(watches.stepsOf(() -> nextResult(payload, stateAndCode)), read);
        }

        private Reply nextResult(byte[] payload, long[] stateAndCode) {
            byte[][] data = new byte[1][];
            withHandle(harness -> {
                ServerNative.setCallOptions(harness, declaration, repeats);
                data[0] = ServerNative.watchNext(harness, payload, stateAndCode);
            });
            return new Reply(data[0], (int) stateAndCode[1], 0);
        }
    }

    /** Sets the session and the caller of later calls. A session starts at its first command. */
    public void useSession(long session, String caller) {
        withHandle(harness -> ServerNative.useSession(harness, session, Native.text(caller)));
    }

    /** Sets the user, as a gateway does, until the next {@link #useSession}. */
    public void useUser(String user) {
        withHandle(harness -> ServerNative.useUser(harness, Native.text(user)));
    }

    /**
     * Gives the current session capabilities before it starts, as the setting client.capabilities
     * does: "gpu=a100,zone=eu".
     */
    public void useCapabilities(String capabilities) {
        withHandle(harness -> ServerNative.useCapabilities(harness, Native.text(capabilities)));
    }

    /** Runs {@link TableService#onSessionEnd} for a session that has started. */
    public void endSession(long session) {
        change(harness -> ServerNative.endSession(harness, session));
    }

    /**
     * Moves cluster time and the time of day of timers, and runs those that become due. If one
     * fails, the clock stays at that time. A new periodic task is due at once.
     */
    public void advance(Duration span) {
        change(harness -> ServerNative.advance(harness, TableContext.roundUpToMs(span)));
    }

    /** Takes the committed pushes, oldest first. */
    public List<Push> pushes() {
        List<Push> pushes = new ArrayList<>();
        long[] session = new long[1];
        withHandle(
                harness -> {
                    for (byte[] data; (data = ServerNative.nextPush(harness, session)) != null; ) {
                        pushes.add(new Push(session[0], new Request(0, data, 0)));
                    }
                });
        return pushes;
    }

    /** Frees the tables. Calling it twice is harmless. */
    @Override
    public void close() {
        free();
        watches.wake();
    }

    private synchronized void free() {
        if (handle != 0) {
            ServerNative.closeHarness(handle);
            TableType.release(code);
            handle = 0;
        }
    }
}
