package org.raftcs.jdbc;

import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.List;

/** What a result says of its columns. */
final class Columns extends Wrapped implements ResultSetMetaData {
    private final List<Column> columns;

    Columns(List<Column> columns) {
        this.columns = columns;
    }

    private Column column(int i) throws SQLException {
        if (i < 1 || i > columns.size()) {
            throw new SQLException(
                    "there is no column " + i + ": the range is 1 to " + columns.size(), "07009");
        }
        return columns.get(i - 1);
    }

    @Override
    public int getColumnCount() {
        return columns.size();
    }

    @Override
    public String getColumnLabel(int i) throws SQLException {
        return column(i).name();
    }

    @Override
    public String getColumnName(int i) throws SQLException {
        return column(i).name();
    }

    @Override
    public int getColumnType(int i) throws SQLException {
        return column(i).kind().type;
    }

    @Override
    public String getColumnTypeName(int i) throws SQLException {
        return column(i).declared();
    }

    @Override
    public String getColumnClassName(int i) throws SQLException {
        return column(i).kind().javaClass.getName();
    }

    @Override
    public boolean isSigned(int i) throws SQLException {
        return switch (column(i).kind()) {
            case INTEGER, REAL, NUMERIC -> true;
            default -> false;
        };
    }

    // ---- the same for all columns

    @Override public String getCatalogName(int i) { return ""; }
    @Override public String getSchemaName(int i) { return ""; }
    @Override public String getTableName(int i) { return ""; }
    @Override public int getColumnDisplaySize(int i) { return Integer.MAX_VALUE; }
    @Override public int getPrecision(int i) { return 0; }
    @Override public int getScale(int i) { return 0; }
    @Override public int isNullable(int i) { return columnNullableUnknown; }
    @Override public boolean isAutoIncrement(int i) { return false; }
    @Override public boolean isCaseSensitive(int i) { return true; }
    @Override public boolean isCurrency(int i) { return false; }
    @Override public boolean isSearchable(int i) { return true; }
    @Override public boolean isReadOnly(int i) { return true; }
    @Override public boolean isWritable(int i) { return false; }
    @Override public boolean isDefinitelyWritable(int i) { return false; }
}
