package org.raftcs;

import java.time.Duration;

/** What holds for a call. It is immutable: each method gives another one. */
public final class CallOptions {
    /** Those of the client's settings. */
    public static final CallOptions DEFAULTS = new CallOptions(0, false, 0, 0, true, null, null);

    private static final long FOR_EVER = -1;

    private final long timeoutMs;
    private final boolean isStale;
    private final long maxAgeMs; // 0: any
    private final long minIndex; // likewise
    private final boolean mayWait;
    private final String name; // null: none
    private final byte[] same; // null: the whole command

    private CallOptions(
            long timeoutMs,
            boolean isStale,
            long maxAgeMs,
            long minIndex,
            boolean mayWait,
            String name,
            byte[] same) {
        this.timeoutMs = timeoutMs;
        this.isStale = isStale;
        this.maxAgeMs = maxAgeMs;
        this.minIndex = minIndex;
        this.mayWait = mayWait;
        this.name = name;
        this.same = same;
    }

    /**
     * How long to wait for the answer, instead of the setting {@code client.request.timeout_ms}.
     * Prefer it to {@code orTimeout()}, whose exception does not say what became of the command.
     */
    public CallOptions withTimeout(Duration timeout) {
        return new CallOptions(
                milliseconds(timeout), isStale, maxAgeMs, minIndex, mayWait, name, same);
    }

    /** Waits until the answer is there, or the client is closed. */
    public CallOptions withoutTimeout() {
        return new CallOptions(FOR_EVER, isStale, maxAgeMs, minIndex, mayWait, name, same);
    }

    /** Any server answers queries, and may be behind. */
    public CallOptions withStaleReads() {
        return new CallOptions(timeoutMs, true, maxAgeMs, minIndex, mayWait, name, same);
    }

    /** Queries need not be linearizable, only no older than this. */
    public CallOptions withMaxAge(Duration age) {
        return new CallOptions(
                timeoutMs, isStale, milliseconds(age), minIndex, mayWait, name, same);
    }

    /**
     * Queries need not be linearizable, but see all up to this index of a reply, or version of a
     * key.
     */
    public CallOptions withMinIndex(long index) {
        return new CallOptions(timeoutMs, isStale, maxAgeMs, index, mayWait, name, same);
    }

    /**
     * If the client has no room for the call it fails with {@link Status#BUSY}, instead of waiting
     * in line: for programs that shed load.
     */
    public CallOptions withoutWaiting() {
        return new CallOptions(timeoutMs, isStale, maxAgeMs, minIndex, false, name, same);
    }

    /**
     * For one command, such as {@code "order-4711-pay"}: it runs once under this name, whoever
     * submits it again, from any process, and each gets the first reply, for a day. Another command
     * with the name fails with {@link Status#MISUSE}.
     */
    public CallOptions withName(String commandName) {
        return new CallOptions(
                timeoutMs, isStale, maxAgeMs, minIndex, mayWait, commandName, same);
    }

    /**
     * For a command with a name that has other bytes each time, as it has the time in them: what
     * must be equal when the name comes again, instead of the whole command.
     */
    public CallOptions withSame(byte[] content) {
        return new CallOptions(
                timeoutMs, isStale, maxAgeMs, minIndex, mayWait, name, content.clone());
    }

    /** For a further command that belongs to the same call; {@code part} is from 2. */
    CallOptions ofPart(int part) {
        return name == null || part == 1 ? this : withName(name + "/" + part);
    }

    /** At least 1, as 0 has a meaning of its own. */
    static long milliseconds(Duration timeout) {
        if (timeout.isNegative()) {
            throw new IllegalArgumentException("a timeout must not be negative: " + timeout);
        }
        // More than this is no time limit, and would not fit into nanoseconds.
        Duration most = Duration.ofDays(36500);
        return Math.max(1, (timeout.compareTo(most) > 0 ? most : timeout).toMillis());
    }

    CallOptions linearizable() {
        return new CallOptions(timeoutMs, false, 0, 0, mayWait, name, same);
    }

    long timeoutMs() {
        return timeoutMs;
    }

    String name() {
        return name;
    }

    byte[] same() {
        return same;
    }

    boolean mayWait() {
        return mayWait;
    }

    boolean isStale() {
        return isStale;
    }

    long maxAgeMs() {
        return maxAgeMs;
    }

    long minIndex() {
        return minIndex;
    }
}
