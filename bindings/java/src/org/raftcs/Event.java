package org.raftcs;

import java.nio.charset.StandardCharsets;
import org.raftcs.internal.Native;

/**
 * An event of the library.
 *
 * @param handle the native event, if it completes a command; a session token includes the command
 *     until this is destroyed
 */
record Event(
        int kind,
        Status status,
        Outcome outcome,
        int appCode,
        long retryAfterMs,
        long tag,
        long id,
        long index,
        long handle,
        byte[] data,
        String text) {
    static final int REPLY = 1;
    static final int QUERY_REPLY = 2;
    static final int ADMIN_REPLY = 3;
    static final int SERVER_REQUEST = 4;
    static final int CLIENT_STATE = 5;
    static final int SESSION_LOST = 6;
    static final int CLOSED = 10;

    /** Returns event {@code i} of the batch from {@link Native#take}. */
    static Event of(long[] rows, byte[][] bytes, int i) {
        int at = i * Native.COLUMNS;
        byte[] text = bytes[2 * i + 1];
        return new Event(
                (int) rows[at],
                Status.of((int) rows[at + 1]),
                Outcome.of((int) rows[at + 2]),
                (int) rows[at + 3],
                rows[at + 4],
                rows[at + 5],
                rows[at + 6],
                rows[at + 7],
                rows[at + 8],
                bytes[2 * i],
                text == null ? "" : new String(text, StandardCharsets.UTF_8));
    }

    boolean isReply() {
        return kind >= REPLY && kind <= ADMIN_REPLY;
    }

    RaftcsException exception() {
        return RaftcsException.of(status, outcome, text, retryAfterMs, isReply() ? appCode : 0);
    }
}
