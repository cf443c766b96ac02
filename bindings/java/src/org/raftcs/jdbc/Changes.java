package org.raftcs.jdbc;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import org.raftcs.internal.Unpacker;

/**
 * What statements that were sent together have changed. In a transaction, the program is held to
 * that only if it has asked for it.
 */
final class Changes {
    private static final int COUNT = 2;
    private static final int LAST_ID = 3;

    private final Protocol protocol;
    private final Turn answer;
    private final long transaction;
    private List<List<?>> results; // read when somebody asks

    Changes(Protocol protocol, Turn answer) {
        this.protocol = protocol;
        this.answer = answer;
        this.transaction = protocol.transaction();
    }

    int statements() {
        return answer.count();
    }

    /** How many rows the statement {@code i} has changed. */
    int count(int i) throws SQLException {
        return (int) Math.min(look(i, COUNT, Protocol.SAW_CHANGES), Integer.MAX_VALUE);
    }

    /** The number of the row that was inserted last, when the statement {@code i} had run. */
    long lastId(int i) throws SQLException {
        return look(i, LAST_ID, Protocol.SAW_LAST_ID);
    }

    /** Whether {@link #lastId} is that of a row, since 0 can also mean no row. */
    boolean hasLastId(int i) throws SQLException {
        long first = answer.firstWithId();
        return lastId(i) != 0 || (first != 0 && answer.result() + i >= first);
    }

    /** The columns of the statements' RETURNING clause. */
    List<?> columns() throws SQLException {
        return (List<?>) result(0).get(0);
    }

    /** The rows that the statement {@code i} has returned. */
    List<?> rows(int i) throws SQLException {
        List<?> rows = (List<?>) result(i).get(1);
        protocol.saw(answer.result() + i, rows.size(), Protocol.SAW_END);
        return rows;
    }

    private long look(int i, int what, int flag) throws SQLException {
        long value = (long) result(i).get(what);
        protocol.saw(answer.result() + i, 0, flag);
        return value;
    }

    private List<?> result(int i) throws SQLException {
        if (transaction != 0 && transaction != protocol.transaction()) {
            throw new SQLException(
                    "ask for changes and generated keys before the transaction ends", "24000");
        }
        if (results == null) {
            results = new ArrayList<>();
            Unpacker in = new Unpacker(answer.data());
            for (int each = 0; each < answer.count(); each++) {
                results.add((List<?>) in.value());
            }
        }
        return results.get(i);
    }
}
