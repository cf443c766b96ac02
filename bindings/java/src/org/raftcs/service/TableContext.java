package org.raftcs.service;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.raftcs.Status;

/** One call of a table service's method or hook. It is valid until the method returns. */
public final class TableContext {
    static final long ORIGIN_UNKNOWN = 0;

    private static final int FRAMES_MAX = 25;
    private static final Duration DELAY_MAX = Duration.ofMillis(9_000_000_000_000L);
    private static final String MISUSE =
            "tables and the context work only inside a method of their service, on its thread";

    /** The rows that a command may change in place; null in a query. */
    final Map<Object, Table.Tracked<?>> rows;

    private final long txn;
    private final TaskMethods tasks;
    private final long index;
    private final long session;
    private final long nowMs;
    private final String caller;
    private final String user;
    private final byte[] sessionError; // null unless the users of a gateway share the session
    private Map<Object, Long> origins; // null unless the code lacks fields of a row that it read
    private Map<Table<?, ?>, IndexedArrays> arrays; // null unless an index covers a byte[]
    private volatile Thread thread = Thread.currentThread(); // null after the call
    private volatile boolean isMisused;
    private volatile boolean hasSeenCaller;
    private volatile boolean hasSeenTime;
    private volatile boolean hasSeenSession;

    TableContext(
            long txn,
            TaskMethods tasks,
            boolean isQuery,
            long index,
            long session,
            long nowMs,
            String caller,
            String user,
            byte[] sessionError) {
        this.txn = txn;
        this.tasks = tasks;
        this.rows = isQuery ? null : new LinkedHashMap<>();
        this.index = index;
        this.session = session;
        this.nowMs = nowMs;
        this.caller = caller;
        this.user = user;
        this.sessionError = sessionError;
    }

    static TableContext of(TableService service) {
        TableContext context = service.currentContext;
        if (context == null) {
            throw misuse();
        }
        context.txn();
        return context;
    }

    long txn() {
        if (thread != Thread.currentThread()) {
            isMisused = true;
            throw misuse();
        }
        return txn;
    }

    /** The call may have committed already, and an executor hides its tasks' exceptions. */
    private static IllegalStateException misuse() {
        IllegalStateException error = new IllegalStateException(MISUSE);
        Warnings.logOnce(MISUSE + TableType.placeOf(error));
        return error;
    }

    void setOrigin(Object row, long origin) {
        if (origin != ORIGIN_UNKNOWN) {
            if (origins == null) {
                origins = new IdentityHashMap<>();
            }
            origins.put(row, origin);
        }
    }

    /** Any record that was not read may be a copy of one that was. */
    long originOf(Object row) {
        return origins == null ? ORIGIN_UNKNOWN : origins.getOrDefault(row, ORIGIN_UNKNOWN);
    }

    /** Throws, and fails the call even if the method catches that. */
    void fail(String reason) {
        ServerNative.failCall(txn(), reason.getBytes(StandardCharsets.UTF_8));
        throw new IllegalStateException(reason);
    }

    /** Adds a warning, or the details of a failure, for the node's log. */
    void note(String text) {
        ServerNative.note(txn(), text.getBytes(StandardCharsets.UTF_8));
    }

    /** A deep stack is cut, so that the causes fit within the limit of a note. */
    void noteTrace(Throwable error) {
        StringWriter whole = new StringWriter();
        error.printStackTrace(new PrintWriter(whole));
        StringJoiner kept = new StringJoiner("\n");
        int frames = 0;
        for (String line : whole.toString().split("\n")) {
            frames = line.contains("\tat ") ? frames + 1 : 0;
            if (frames <= FRAMES_MAX) {
                kept.add(frames == FRAMES_MAX ? "\t..." : line);
            }
        }
        note(kept.toString());
    }

    /** A write on another thread must not vanish, even if nothing sees that thread's exception. */
    void writeBack() {
        if (isMisused) {
            throw new IllegalStateException(MISUSE);
        } else if (rows != null) {
            rows.values().forEach(Table.Tracked::writeBack);
        }
    }

    IndexedArrays arraysOf(Table<?, ?> table, Supplier<IndexedArrays> create) {
        if (arrays == null) {
            arrays = new IdentityHashMap<>();
        }
        return arrays.computeIfAbsent(table, absent -> create.get());
    }

    /**
     * In a query, bit 0 is set if the method has not asked for its caller, and bit 1 if not for the
     * time. Otherwise bit 2 is set if it has read the session.
     */
    int uses() {
        if (rows != null) {
            return hasSeenSession ? 4 : 0;
        }
        return (hasSeenCaller ? 0 : 1) | (hasSeenTime ? 0 : 2);
    }

    void end() {
        thread = null;
    }

    /** False for a missing row or a full push window. The library keeps its own reason. */
    boolean isOk(int status) {
        if (status != 0 && status != Status.NOT_FOUND.code() && status != Status.BUSY.code()) {
            String reason = "the call has failed: " + Status.of(status).text();
            IllegalStateException error = new IllegalStateException(reason);
            noteTrace(error); // the call fails even if the method catches this
            throw error;
        }
        return status == 0;
    }

    /** A number that rises with each transaction, also across restores; 0 in a query. */
    public long index() {
        return index;
    }

    /**
     * The session of the caller, or the one that starts or ends; 0 in a timer. Once a command
     * has read it, the caller's client does not replace that session silently.
     *
     * @throws IllegalStateException if a gateway vouches for the user, and the service has no
     *     session hook: use {@link #user}
     */
    public long session() {
        hasSeenCaller = true;
        if (sessionError != null) {
            throw new IllegalStateException(ServerNative.text(sessionError));
        }
        hasSeenSession = true;
        return session;
    }

    /** Cluster time, not the time of day. */
    public long nowMs() {
        hasSeenTime = true;
        return nowMs;
    }

    /** The name of the caller's key; empty without keys and in a timer. */
    public String caller() {
        hasSeenCaller = true;
        return caller;
    }

    /** The user for whom a gateway vouches; otherwise the caller. */
    public String user() {
        hasSeenCaller = true;
        return user;
    }

    /** A copy of the session's capabilities. Only {@link TableService#onSessionStart} has them. */
    public Map<String, String> capabilities() {
        byte[] packed = ServerNative.capabilities(txn());
        if (packed == null) {
            throw new IllegalStateException("capabilities are available only in onSessionStart."
                    + " Store those that other methods need in a table");
        }
        Map<String, String> all = new TreeMap<>();
        Decoder.byName(Wire.parse(packed, Wire.CALL_DEPTH_MAX))
                .forEach((name, value) -> all.put(name, Wire.text(value)));
        return all;
    }

    /** Sets a timer that runs a task once, with a copy of its arguments. */
    public void schedule(Duration delay, TaskCall call) {
        schedule(delay, call, null);
    }

    /** The same for a time of day, by the leader's clock. */
    public void schedule(Instant when, TaskCall call) {
        schedule(when, call, null);
    }

    /** Replaces the timer with this name, unless it is null. {@link #cancel} takes the name. */
    public void schedule(Duration delay, TaskCall call, String name) {
        schedule(false, roundUpToMs(delay), call, name);
    }

    /** The same for a time of day, by the leader's clock. */
    public void schedule(Instant when, TaskCall call, String name) {
        schedule(true, unixMs(when), call, name);
    }

    private void schedule(boolean isTimeOfDay, long ms, TaskCall call, String name) {
        byte[] timer = name == null ? null : Wire.utf8(name);
        isOk(ServerNative.schedule(txn(), timer, isTimeOfDay, ms, tasks.encode(call)));
    }

    /** Sets or replaces a timer, which calls {@link TableService#onTimer} once. */
    public void after(long delayMs, String name) {
        isOk(ServerNative.setTimer(txn(), Wire.utf8(name), false, delayMs));
    }

    /** The same for a duration, which is rounded up to milliseconds. */
    public void after(Duration delay, String name) {
        after(roundUpToMs(delay), name);
    }

    /** The same for a time of day, by the leader's clock. */
    public void at(Instant when, String name) {
        isOk(ServerNative.setTimer(txn(), Wire.utf8(name), true, unixMs(when)));
    }

    private static long unixMs(Instant when) {
        return roundUpToMs(Duration.ofSeconds(when.getEpochSecond(), when.getNano()));
    }

    static long roundUpToMs(Duration span) {
        if (span.isNegative()) {
            return -1;
        }
        return (span.compareTo(DELAY_MAX) > 0 ? DELAY_MAX : span).plusNanos(999_999).toMillis();
    }

    /** Removes a timer, if it exists. */
    public void cancel(String name) {
        isOk(ServerNative.cancelTimer(txn(), Wire.utf8(name)));
    }

    /**
     * Sends values to a session when the command commits. Returns false and sends nothing if that
     * session has too many unacknowledged pushes.
     */
    public boolean push(long to, String name, Object... values) {
        return isOk(ServerNative.push(txn(), to, Message.encode(Encoder.TYPED, name, values)));
    }
}
