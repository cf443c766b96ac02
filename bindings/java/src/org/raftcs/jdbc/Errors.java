package org.raftcs.jdbc;

import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLIntegrityConstraintViolationException;
import java.sql.SQLNonTransientConnectionException;
import java.sql.SQLNonTransientException;
import java.sql.SQLSyntaxErrorException;
import java.sql.SQLTimeoutException;
import java.sql.SQLTransactionRollbackException;
import java.sql.SQLTransientConnectionException;
import java.sql.SQLTransientException;
import java.util.Map;
import java.util.Set;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;

/**
 * The exceptions of JDBC. Their error code is SQLite's extended result code, or below 0 a status of
 * raftcs.
 *
 * <p>What must hold: what has perhaps happened is none of those that programs take as a reason to
 * repeat it.
 */
final class Errors {
    /** Of SQLite: what a transaction has read has changed. */
    static final int CONFLICT = 517;

    /** The caller has done what cannot be done. */
    static final int MISUSE = 21;

    static final int ERROR = 1;
    private static final int BUSY = 5;
    private static final int CONSTRAINT = 19;
    private static final int RANGE = 25;
    private static final Map<Integer, String> CONSTRAINT_STATES =
            Map.of(275, "23514", 787, "23503", 1299, "23502", 1555, "23505", 2067, "23505");

    /** After these, the client of a connection does nothing more. */
    private static final Set<Status> ENDS =
            Set.of(Status.CLOSED, Status.SESSION_EXPIRED, Status.SESSION_TAKEN,
                    Status.SESSION_REJECTED);

    private Errors() {}

    /** SQLite has refused something, and nothing of it has happened. */
    static SQLException refusal(int code, String text) {
        if (code == CONFLICT) {
            return new SQLTransactionRollbackException(text, "40001", code);
        }
        return switch (code & 255) {
            case ERROR -> new SQLSyntaxErrorException(text, "42000", code);
            case BUSY -> new SQLTransientException(text, "55P03", code);
            case CONSTRAINT ->
                    new SQLIntegrityConstraintViolationException(
                            text, CONSTRAINT_STATES.getOrDefault(code, "23000"), code);
            case RANGE -> new SQLException(text, "07001", code);
            default -> new SQLException(text, "HY000", code);
        };
    }

    static SQLException of(RaftcsException error) {
        Status status = error.status();
        String text = error.getMessage();
        int code = status.code();
        // Applied, and nobody can read the answer: who repeats it does it twice, too.
        if (error.outcome() == Outcome.UNKNOWN || error.outcome() == Outcome.APPLIED) {
            return new OutcomeUnknownSqlException(error);
        }
        if (status == Status.TIMED_OUT) {
            return new SQLTimeoutException(text, "HYT00", code, error);
        }
        if (status == Status.CANCELLED) {
            return new SQLException(text, "57014", code, error);
        }
        if (status.isRetriable()) {
            return new SQLTransientConnectionException(text, "08001", code, error);
        }
        return ENDS.contains(status)
                ? new SQLNonTransientConnectionException(text, "08003", code, error)
                : new SQLNonTransientException(text, "HY000", code, error);
    }

    static SQLException closed(String what) {
        return new SQLNonTransientConnectionException("the " + what + " is closed", "08003");
    }

    static SQLFeatureNotSupportedException unsupported(String what) {
        return new SQLFeatureNotSupportedException("raftcs does not support " + what, "0A000");
    }
}
