package org.raftcs.jdbc;

import java.sql.SQLNonTransientException;
import org.raftcs.RaftcsException;

/**
 * The statement, or the transaction with all that it has done, may have happened, at most once.
 * Look before you repeat it. All other exceptions say that nothing has happened.
 */
public final class OutcomeUnknownSqlException extends SQLNonTransientException {
    private static final long serialVersionUID = 1;

    private static final String RESOLUTION_UNKNOWN = "08007";

    OutcomeUnknownSqlException(RaftcsException cause) {
        super("outcome unknown: " + cause.getMessage(), RESOLUTION_UNKNOWN,
                cause.status().code(), cause);
    }
}
