package org.raftcs.jdbc;

import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.internal.Native;

/**
 * What the library says after a call: what is to be sent, or how it has ended. See
 * raftcs_sql_turn_t in raftcs_sql.h.
 */
record Turn(
        int next,
        long waitMs,
        int code,
        int outcome,
        long result,
        int count,
        boolean isInTransaction,
        boolean takesName,
        long firstWithId,
        byte[] data,
        String text) {
    static final int DONE = 0;
    static final int COMMAND = 1;

    /** A call of {@link Native} that gives a turn. */
    interface Ask {
        int fill(long[] row, byte[][] bytes);
    }

    /** {@code outcome} is that of what was sent, if the library cannot say how it goes on. */
    static Turn of(Outcome outcome, Ask ask) throws SQLException {
        long[] row = new long[10];
        byte[][] bytes = new byte[2][];
        int status = ask.fill(row, bytes);
        if (status != 0) {
            throw Errors.of(RaftcsException.of(Status.of(status), outcome, ""));
        }
        return new Turn(
                (int) row[0],
                row[1],
                (int) row[2],
                (int) row[3],
                row[5],
                (int) row[6],
                row[7] != 0,
                row[8] != 0,
                row[9],
                bytes[0],
                new String(bytes[1], StandardCharsets.UTF_8));
    }
}
