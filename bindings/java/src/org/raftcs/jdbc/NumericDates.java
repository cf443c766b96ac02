package org.raftcs.jdbc;

import java.sql.SQLDataException;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.raftcs.CallOptions;

/**
 * Finds date columns that hold numbers, as the Xerial driver writes them. SQLite sorts text after
 * every number, so {@code at < ?} with a date as text would match all of their rows.
 */
final class NumericDates {
    static final String ADVICE =
            "Add date_class=integer to the URL for milliseconds (with date_precision=seconds for"
                    + " seconds), or date_class=real for Julian days";

    private static final String COLUMNS =
            "select printf('\"%w\"', t.name), printf('\"%w\"', c.name), c.type"
                    + " from sqlite_schema t, pragma_table_xinfo(t.name) c"
                    + " where t.type = 'table' and t.rootpage != 0"
                    + " and (c.type like 'date%' or c.type like 'time%')";
    private static final int FIRST_ROWS = 1000;
    private static final int INTERRUPT = 9; // SQLite's code for a query that exceeds a work limit

    /** By URL, the columns that were read whole. That is too slow to repeat for each connection. */
    private static final Map<String, List<List<?>>> SCANNED = new ConcurrentHashMap<>();

    private final Protocol protocol;
    private final CallOptions options;

    private NumericDates(Protocol protocol, CallOptions options) {
        this.protocol = protocol;
        this.options = options;
    }

    /** Uses a connection of its own, so that the program's transaction gains no reads. */
    static void refuseIfAny(Protocol program, String url, CallOptions options) throws SQLException {
        Protocol own = program.sibling();
        try {
            new NumericDates(own, options).check(url);
        } finally {
            own.close();
        }
    }

    private void check(String url) throws SQLException {
        List<List<?>> columns = query(COLUMNS);
        columns.removeIf(each -> !java.util.Date.class.isAssignableFrom(
                Column.of(each.subList(1, 3)).kind().javaClass));
        if (columns.isEmpty()) {
            return;
        }
        scan(columns, " limit " + FIRST_ROWS);
        if (columns.equals(SCANNED.get(url))) {
            return;
        }
        try {
            scan(columns, "");
        } catch (SQLException error) {
            if (error.getErrorCode() != INTERRUPT) { // a huge database must stay usable
                throw error;
            }
        }
        SCANNED.put(url, columns);
    }

    private void scan(List<List<?>> columns, String limit) throws SQLException {
        StringBuilder sql = new StringBuilder("select case");
        for (int i = 0; i < columns.size(); i++) {
            // Only numbers sort before the empty string. Unlike typeof(), this can use an index.
            sql.append(" when exists (select 1 from (select " + columns.get(i).get(1) + " v from "
                    + columns.get(i).get(0) + limit + ") where v < '') then " + i);
        }
        if (query(sql + " end").get(0).get(0) instanceof Long found) {
            List<?> column = columns.get(found.intValue());
            throw new SQLDataException(
                    "a date parameter is sent as text, but the date column " + column.get(0) + "."
                            + column.get(1) + " holds numbers, so comparisons would be wrong. "
                            + ADVICE,
                    "22007");
        }
    }

    private List<List<?>> query(String sql) throws SQLException {
        byte[] message =
                RaftcsStatement.message(1, i -> new RaftcsStatement.Packed(sql, List.of()));
        Rows rows = new Rows(protocol, options, protocol.run(message, options));
        List<List<?>> all = new ArrayList<>();
        while (rows.next()) {
            all.add(rows.row());
        }
        return all;
    }
}
