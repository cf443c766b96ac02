package org.raftcs.jdbc;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The columns that a program wants from getGeneratedKeys. They are read with RETURNING, because a
 * key need not be the row id. {@code positions} select from its columns; empty: all.
 */
record KeyColumns(String returning, List<Integer> positions) {
    private static final Pattern QUOTED =
            Pattern.compile("(?s)'[^']*'|\"[^\"]*\"|`[^`]*`|\\[[^]]*]|--[^\n]*|/\\*.*?\\*/");
    private static final Pattern INSERT =
            Pattern.compile("(?is)(?!.*\\breturning\\b)(insert|replace|with\\b.*\\binto)\\b");

    /** Null unless {@code sql} is one INSERT without a RETURNING clause of its own. */
    static KeyColumns of(String sql, String[] names) {
        if (names == null || names.length == 0 || !isInsert(sql)) {
            return null;
        }
        return new KeyColumns(
                Arrays.stream(names).map(KeyColumns::quoted).collect(Collectors.joining(", ")),
                List.of());
    }

    static KeyColumns of(String sql, int[] positions) {
        if (positions == null || positions.length == 0 || !isInsert(sql)) {
            return null;
        }
        return new KeyColumns("*", Arrays.stream(positions).boxed().toList());
    }

    private static boolean isInsert(String sql) {
        List<Piece> pieces = Piece.of(sql);
        return pieces.size() == 1
                && INSERT.matcher(QUOTED.matcher(pieces.get(0).text()).replaceAll(" ")).lookingAt();
    }

    /** SQLite would take an unknown name in double quotes for a string. */
    private static String quoted(String name) {
        return '`' + name.replaceFirst("^[\"`\\[](.*)[\"`\\]]$", "$1").replace("`", "``") + '`';
    }

    String addTo(String sql) {
        return Piece.of(sql).get(0).text() + " RETURNING " + returning;
    }

    /** The keys of all rows that the statements have inserted. */
    Cursor read(Changes changes) throws SQLException {
        List<List<Object>> rows = new ArrayList<>();
        for (int i = 0; i < changes.statements(); i++) {
            for (Object row : changes.rows(i)) {
                rows.add(select((List<?>) row));
            }
        }
        List<Object> columns = select(changes.columns());
        return new FixedRows(columns.stream().map(one -> Column.of((List<?>) one)).toList(), rows);
    }

    private List<Object> select(List<?> all) throws SQLException {
        List<Object> found = new ArrayList<>(positions.isEmpty() ? all : List.of());
        for (int position : positions) {
            if (position < 1 || position > all.size()) {
                throw new SQLException(
                        "there is no key column " + position + ": use 1 to " + all.size(), "07009");
            }
            found.add(all.get(position - 1));
        }
        return found;
    }
}
