package org.raftcs.internal;

import java.nio.charset.StandardCharsets;

/**
 * The calls of {@code raftcs_java.c}. Applications must not use it: it has no checks, and changes
 * with each version.
 *
 * <p>Handles are numbers. The caller must keep a handle alive during a call.
 */
public final class Native {
    /** The maximum number of events from one {@link #take}. */
    public static final int BATCH = 256;

    /** The number of numeric fields of an event. */
    public static final int COLUMNS = 9;

    static {
        Library.load();
    }

    private Native() {}

    /**
     * Encodes a string for C, as NUL-terminated UTF-8.
     *
     * @throws IllegalArgumentException if it contains a NUL
     */
    public static byte[] text(String text) {
        if (text.indexOf('\0') >= 0) {
            throw new IllegalArgumentException("a string contains a NUL character");
        }
        return (text + '\0').getBytes(StandardCharsets.UTF_8);
    }

    static native long load(byte[] path, byte[][] why);

    public static native byte[] statusName(int status);

    public static native byte[] statusText(int status);

    public static long minorVersion() {
        return Library.loadedMinor;
    }

    public static native boolean isRetriable(int status);

    public static native long createQueue();

    public static native void interruptQueue(long queue);

    public static native void destroyQueue(long queue);

    public static native int create(
            byte[][] settings, long queue, long tag, long[] out, byte[][] why);

    public static native int open(long client, byte[] session);

    public static native int progress(long client);

    public static native int close(long client, boolean keepSession);

    public static native void destroy(long client);

    public static native int exportSession(long client, byte[][] out);

    public static native int info(long client, long[] out);

    public static native long start(
            long client,
            boolean isQuery,
            byte[] service,
            byte[] name,
            byte[] same,
            long tag,
            byte[] payload,
            long timeoutMs,
            int consistency,
            long maxAgeMs,
            long minIndex,
            byte[] declaration);

    public static native boolean queryHere(
            long client,
            byte[] service,
            byte[] payload,
            long timeoutMs,
            int consistency,
            long maxAgeMs,
            long minIndex,
            byte[] declaration,
            long[] rows,
            byte[][] bytes);

    public static native long watch(
            long client,
            byte[] service,
            byte[] payload,
            long timeoutMs,
            int consistency,
            long maxAgeMs,
            long minIndex,
            byte[] declaration,
            boolean repeats);

    public static native long watchNext(long client, long watch, long tag, long timeoutMs);

    public static native int unwatch(long client, long watch);

    public static native long admin(
            long client, byte[] endpoint, long tag, byte[] verb, byte[] arguments, long timeoutMs);

    public static native int cancel(long client, long id);

    public static native int ack(long client, long id);

    public static native int holdPush(long client, long id, boolean isHeld);

    public static native int setCurrentPush(long client, long id);

    public static native int take(long queue, long[] rows, byte[][] bytes);

    public static native void destroyEvent(long event);

    public static native long sqlCreate(long lockWaitMs);

    public static native void sqlDestroy(long protocol);

    public static native int sqlRun(
            long protocol, byte[] statements, int mode, long[] turn, byte[][] bytes, byte[][] same);

    public static native int sqlMore(long protocol, long result, long[] turn, byte[][] bytes);

    public static native int sqlAnswer(
            long protocol,
            int status,
            int outcome,
            int appCode,
            byte[] data,
            byte[] text,
            long[] turn,
            byte[][] bytes);

    public static native void sqlSaw(long protocol, long result, long rows, int flags);

    public static native int sqlFirst(byte[] sql, int from, long[] out);

    public static native long sqlFollow(byte[] service, byte[] tables, long since);

    public static native void sqlFollowEnd(long follower);

    public static native int sqlFollowNext(long follower, long[] step, byte[][] bytes);

    public static native void sqlFollowAnswer(
            long follower, int status, int outcome, int appCode, byte[] data, byte[] text);

    public static native void sqlFollowHeard(long follower);

    public static native void sqlFollowLost(long follower);
}
