package org.raftcs.jdbc;

import java.util.Arrays;
import java.util.List;

/** Rows that the driver knows by itself. */
final class FixedRows implements Cursor {
    private final List<Column> columns;
    private final List<List<Object>> rows;
    private int seen;
    private boolean isAtRow;

    /** {@code names} are those of the columns, with blanks between. */
    FixedRows(String names, List<List<Object>> rows) {
        this(
                Arrays.stream(names.split(" "))
                        .map(name -> new Column(name, "", Column.Kind.ANY))
                        .toList(),
                rows);
    }

    FixedRows(List<Column> columns, List<List<Object>> rows) {
        this.columns = columns;
        this.rows = rows;
    }

    @Override
    public List<Column> columns() {
        return columns;
    }

    @Override
    public boolean next() {
        isAtRow = seen < rows.size();
        if (isAtRow) {
            seen++;
        }
        return isAtRow;
    }

    @Override
    public List<?> row() {
        return isAtRow ? rows.get(seen - 1) : null;
    }

    @Override
    public long seen() {
        return seen;
    }

    @Override
    public void close() {
        isAtRow = false;
    }
}
