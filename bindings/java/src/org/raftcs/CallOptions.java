package org.raftcs;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import org.raftcs.internal.Native;

/** The options of a call. It is immutable: each method returns a copy. */
public final class CallOptions {
    // The values of raftcs_consistency.
    private static final int LINEARIZABLE = 0;
    private static final int STALE = 1;
    private static final int OWN_WRITES = 2;

    /** The defaults, which come from the client's settings. */
    public static final CallOptions DEFAULTS =
            new CallOptions(0, LINEARIZABLE, 0, 0, true, null, null, null, false);

    private static final long FOR_EVER = -1;

    private final long timeoutMs;
    private final int consistency;
    private final long maxAgeMs; // 0: any
    private final long minIndex; // 0: any
    private final boolean mayWait;
    private final String name; // null: none
    private final byte[] same; // null: the whole command
    private final byte[] declaration; // for C; null: none
    private final boolean repeats;

    private CallOptions(
            long timeoutMs,
            int consistency,
            long maxAgeMs,
            long minIndex,
            boolean mayWait,
            String name,
            byte[] same,
            byte[] declaration,
            boolean repeats) {
        this.timeoutMs = timeoutMs;
        this.consistency = consistency;
        this.maxAgeMs = maxAgeMs;
        this.minIndex = minIndex;
        this.mayWait = mayWait;
        this.name = name;
        this.same = same;
        this.declaration = declaration;
        this.repeats = repeats;
    }

    /**
     * Sets how long to wait for the reply, instead of {@code client.request.timeout_ms}. Prefer it
     * to {@code orTimeout()}, whose exception does not report the command's outcome.
     */
    public CallOptions withTimeout(Duration timeout) {
        return new CallOptions(
                milliseconds(timeout), consistency, maxAgeMs, minIndex, mayWait, name, same,
                declaration, repeats);
    }

    /** Waits until the reply arrives or the client is closed. */
    public CallOptions withoutTimeout() {
        return new CallOptions(
                FOR_EVER, consistency, maxAgeMs, minIndex, mayWait, name, same, declaration,
                repeats);
    }

    /** Lets any server answer queries from its local state, which may lag. */
    public CallOptions withStaleReads() {
        return new CallOptions(
                timeoutMs, STALE, maxAgeMs, minIndex, mayWait, name, same, declaration, repeats);
    }

    /** Allows stale queries that include all that this client's replies and pushes have shown. */
    public CallOptions withOwnWrites() {
        if (Native.minorVersion() < 11) {
            throw RaftcsException.of(Status.VERSION_MISMATCH, Outcome.NOT_APPLIED,
                    "withOwnWrites() needs libraftcs 0.11 or later; upgrade it");
        }
        return new CallOptions(
                timeoutMs, OWN_WRITES, maxAgeMs, minIndex, mayWait, name, same, declaration,
                repeats);
    }

    /** Allows queries that are not linearizable, if the state is no older than this. */
    public CallOptions withMaxAge(Duration age) {
        return new CallOptions(
                timeoutMs, consistency, milliseconds(age), minIndex, mayWait, name, same,
                declaration, repeats);
    }

    /**
     * Allows queries that are not linearizable, if the state includes this index of a reply or
     * version of a key.
     */
    public CallOptions withMinIndex(long index) {
        return new CallOptions(
                timeoutMs, consistency, maxAgeMs, index, mayWait, name, same, declaration, repeats);
    }

    /**
     * Makes the call fail with {@link Status#BUSY} instead of queueing when too many calls are in
     * flight. Use it to shed load.
     */
    public CallOptions withoutWaiting() {
        return new CallOptions(
                timeoutMs, consistency, maxAgeMs, minIndex, false, name, same, declaration,
                repeats);
    }

    /**
     * Sets the idempotency key for one command, such as {@code "order-4711-pay"}. For a day, a
     * retry from any process gets the first reply. A different command with the same key fails with
     * {@link Status#MISUSE}.
     */
    public CallOptions withName(String commandName) {
        return new CallOptions(
                timeoutMs, consistency, maxAgeMs, minIndex, mayWait, commandName, same, declaration,
                repeats);
    }

    /**
     * Sets the bytes that a retry under an idempotency key must repeat, instead of the whole
     * command. Use it if the command differs between retries, for example by a timestamp.
     */
    public CallOptions withSame(byte[] content) {
        return new CallOptions(
                timeoutMs, consistency, maxAgeMs, minIndex, mayWait, name, content.clone(),
                declaration, repeats);
    }

    /**
     * For typed clients, which wait for each reply: sets their declaration of a table service's
     * method, by which the library adapts the call to the deployed code.
     */
    public CallOptions withDeclaration(String method) {
        byte[] text = Native.text(method.replace('\0', ' '));
        return new CallOptions(
                timeoutMs, consistency, maxAgeMs, minIndex, mayWait, name, same, text, repeats);
    }

    /**
     * Makes a watch also deliver an equal result after a write to what its query has read. It may
     * then repeat a result without a write too.
     */
    public CallOptions withRepeat() {
        return new CallOptions(
                timeoutMs, consistency, maxAgeMs, minIndex, mayWait, name, same, declaration, true);
    }

    /** Derives the idempotency key for one of a call's commands; {@code part} starts at 1. */
    CallOptions ofPart(int part) {
        return name == null || part == 1 ? this : withName(name + "/" + part);
    }

    /** Returns at least 1, because 0 selects the default. */
    static long milliseconds(Duration timeout) {
        if (timeout.isNegative()) {
            throw new IllegalArgumentException("a timeout must not be negative: " + timeout);
        }
        // A longer timeout is as good as none, and could overflow in nanoseconds.
        Duration most = Duration.ofDays(36500);
        return Math.max(1, (timeout.compareTo(most) > 0 ? most : timeout).toMillis());
    }

    CallOptions linearizable() {
        return new CallOptions(
                timeoutMs, LINEARIZABLE, 0, 0, mayWait, name, same, declaration, repeats);
    }

    long timeoutMs() {
        return timeoutMs;
    }

    /** Explains a refused idempotency key. It is empty if the key has a valid length. */
    String keyAdvice() {
        if (name == null) {
            return "";
        }
        return name.isEmpty() || name.getBytes(StandardCharsets.UTF_8).length > 128
                ? "an idempotency key has 1 to 128 bytes; replace a longer one with its hash in hex"
                : "";
    }

    String name() {
        return name;
    }

    byte[] same() {
        return same;
    }

    byte[] declaration() {
        return declaration;
    }

    boolean repeats() {
        return repeats;
    }

    boolean mayWait() {
        return mayWait;
    }

    int consistency() {
        return consistency;
    }

    long maxAgeMs() {
        return maxAgeMs;
    }

    long minIndex() {
        return minIndex;
    }
}
