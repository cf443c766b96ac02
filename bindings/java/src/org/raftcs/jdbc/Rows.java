package org.raftcs.jdbc;

import java.sql.SQLException;
import java.util.List;
import org.raftcs.CallOptions;
import org.raftcs.internal.Unpacker;

/**
 * The rows of a result, read as the program asks for them. A result is {@code [columns, rows,
 * changes, last_id]}, and has a fifth element if there are more rows.
 *
 * <p>What must hold: in a transaction the library is told what the program has looked at, and
 * nothing more. Only that can be a conflict.
 */
final class Rows implements Cursor {
    private final Protocol protocol;
    private final CallOptions options; // of the statement: for further parts
    private final long result;
    private final long transaction;
    private final List<Column> columns;
    private Unpacker in;
    private boolean hasMore;
    private int left; // rows that are here
    private long seen;
    private List<?> row;

    /** Those of the last statement of an answer. */
    Rows(Protocol protocol, CallOptions options, Turn answer) {
        this.protocol = protocol;
        this.options = options;
        this.result = answer.result() + answer.count() - 1;
        this.transaction = protocol.transaction();
        this.columns = begin(answer);
    }

    /** Goes to the rows of an answer. */
    private List<Column> begin(Turn answer) {
        in = new Unpacker(answer.data());
        for (int i = 1; i < answer.count(); i++) {
            in.value();
        }
        hasMore = in.array() > 4;
        List<Column> found =
                ((List<?>) in.value()).stream().map(each -> Column.of((List<?>) each)).toList();
        left = in.array();
        return found;
    }

    @Override
    public List<Column> columns() {
        return columns;
    }

    @Override
    public List<?> row() {
        return row;
    }

    @Override
    public long seen() {
        return seen;
    }

    @Override
    public boolean next() throws SQLException {
        row = null;
        while (left == 0) {
            if (!hasMore) {
                protocol.saw(result, seen, Protocol.SAW_END);
                return false;
            }
            if (transaction != protocol.transaction()) {
                throw new SQLException(
                        "read large results before their transaction ends", "24000");
            }
            begin(protocol.more(result, options));
        }
        row = (List<?>) in.value();
        left--;
        seen++;
        if (transaction != 0) { // else nobody asks, and there may be many
            protocol.saw(result, seen, 0);
        }
        return true;
    }

    @Override
    public void close() {
        row = null;
        protocol.saw(result, seen, Protocol.SAW_ENOUGH);
    }
}
