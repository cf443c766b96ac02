package org.raftcs.jdbc;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.Reader;
import java.io.StringReader;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.sql.Date;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.Statement;
import java.sql.Time;
import java.sql.Timestamp;
import java.util.Calendar;
import java.util.List;
import java.util.Map;

/** The rows of a query, one after the other. */
final class RaftcsResultSet extends PlainResultSet {
    private final RaftcsStatement statement; // null: none, as for what the driver knows by itself
    private final DateStorage dates;
    private final Cursor rows;
    private final long most; // rows; 0: all
    private boolean wasNull;
    private boolean isAtEnd;
    private boolean isClosed;

    RaftcsResultSet(RaftcsStatement statement, Cursor rows, long most) {
        this.statement = statement;
        this.dates = statement == null ? DateStorage.DEFAULT : statement.dates();
        this.rows = rows;
        this.most = most;
    }

    // ---- rows

    @Override
    public boolean next() throws SQLException {
        checkOpen();
        isAtEnd = most > 0 && rows.seen() == most || !rows.next();
        return !isAtEnd;
    }

    @Override
    public void close() throws SQLException {
        if (!isClosed) {
            isClosed = true;
            rows.close();
            if (statement != null) {
                statement.onClosed(this);
            }
        }
    }

    @Override
    public boolean isClosed() {
        return isClosed;
    }

    @Override
    public boolean isBeforeFirst() throws SQLException {
        checkOpen();
        return rows.seen() == 0 && !isAtEnd;
    }

    @Override
    public boolean isFirst() throws SQLException {
        checkOpen();
        return rows.seen() == 1 && !isAtEnd;
    }

    @Override
    public boolean isAfterLast() throws SQLException {
        checkOpen();
        return isAtEnd && rows.seen() > 0;
    }

    @Override
    public int getRow() throws SQLException {
        checkOpen();
        return isAtEnd ? 0 : (int) rows.seen();
    }

    private void checkOpen() throws SQLException {
        if (isClosed) {
            throw Errors.closed("result");
        }
    }

    // ---- values

    private Object value(int column) throws SQLException {
        checkOpen();
        List<?> row = isAtEnd ? null : rows.row();
        if (row == null) {
            throw new SQLException("no current row: call next() first", "24000");
        }
        if (column < 1 || column > row.size()) {
            throw new SQLException(
                    "there is no column " + column + ": the range is 1 to " + row.size(), "07009");
        }
        Object found = row.get(column - 1);
        wasNull = found == null;
        return found;
    }

    @Override
    public boolean wasNull() {
        return wasNull;
    }

    @Override
    public int findColumn(String name) throws SQLException {
        checkOpen();
        List<Column> columns = rows.columns();
        for (int i = 0; i < columns.size(); i++) {
            if (columns.get(i).name().equalsIgnoreCase(name)) {
                return i + 1;
            }
        }
        throw new SQLException("there is no column " + name, "42703");
    }

    @Override
    public Object getObject(int column) throws SQLException {
        return Values.object(value(column), rows.columns().get(column - 1).kind(), dates);
    }

    @Override
    public Object getObject(int column, Map<String, Class<?>> types) throws SQLException {
        return getObject(column);
    }

    @Override
    public <T> T getObject(int column, Class<T> type) throws SQLException {
        return dates.read(value(column), type, null);
    }

    @Override
    public String getString(int column) throws SQLException {
        return Values.text(value(column));
    }

    @Override
    public String getNString(int column) throws SQLException {
        return getString(column);
    }

    @Override
    public byte[] getBytes(int column) throws SQLException {
        return Values.bytes(value(column));
    }

    @Override
    public boolean getBoolean(int column) throws SQLException {
        return Values.truth(value(column));
    }

    @Override
    public byte getByte(int column) throws SQLException {
        return (byte) Values.whole(value(column), Byte.MIN_VALUE, Byte.MAX_VALUE);
    }

    @Override
    public short getShort(int column) throws SQLException {
        return (short) Values.whole(value(column), Short.MIN_VALUE, Short.MAX_VALUE);
    }

    @Override
    public int getInt(int column) throws SQLException {
        return (int) Values.whole(value(column), Integer.MIN_VALUE, Integer.MAX_VALUE);
    }

    @Override
    public long getLong(int column) throws SQLException {
        return Values.whole(value(column), Long.MIN_VALUE, Long.MAX_VALUE);
    }

    @Override
    public float getFloat(int column) throws SQLException {
        return (float) getDouble(column);
    }

    @Override
    public double getDouble(int column) throws SQLException {
        return Values.real(value(column));
    }

    @Override
    public BigDecimal getBigDecimal(int column) throws SQLException {
        return getObject(column, BigDecimal.class);
    }

    @Override
    @Deprecated
    public BigDecimal getBigDecimal(int column, int scale) throws SQLException {
        BigDecimal found = getBigDecimal(column);
        return found == null ? null : found.setScale(scale, RoundingMode.HALF_UP);
    }

    @Override
    public Date getDate(int column) throws SQLException {
        return getObject(column, Date.class);
    }

    @Override
    public Date getDate(int column, Calendar calendar) throws SQLException {
        return dates.read(value(column), Date.class, calendar);
    }

    @Override
    public Time getTime(int column) throws SQLException {
        return getObject(column, Time.class);
    }

    @Override
    public Time getTime(int column, Calendar calendar) throws SQLException {
        return dates.read(value(column), Time.class, calendar);
    }

    @Override
    public Timestamp getTimestamp(int column) throws SQLException {
        return getObject(column, Timestamp.class);
    }

    @Override
    public Timestamp getTimestamp(int column, Calendar calendar) throws SQLException {
        return dates.read(value(column), Timestamp.class, calendar);
    }

    @Override
    public InputStream getBinaryStream(int column) throws SQLException {
        byte[] found = getBytes(column);
        return found == null ? null : new ByteArrayInputStream(found);
    }

    @Override
    public InputStream getAsciiStream(int column) throws SQLException {
        return getBinaryStream(column);
    }

    @Override
    public Reader getCharacterStream(int column) throws SQLException {
        String found = getString(column);
        return found == null ? null : new StringReader(found);
    }

    @Override
    public Reader getNCharacterStream(int column) throws SQLException {
        return getCharacterStream(column);
    }

    // ---- what holds for all

    @Override
    public ResultSetMetaData getMetaData() throws SQLException {
        checkOpen();
        return new Columns(rows.columns());
    }

    @Override
    public Statement getStatement() {
        return statement;
    }

    @Override public int getType() { return ResultSet.TYPE_FORWARD_ONLY; }
    @Override public int getConcurrency() { return ResultSet.CONCUR_READ_ONLY; }
    @Override public int getHoldability() { return ResultSet.HOLD_CURSORS_OVER_COMMIT; }
    @Override public int getFetchDirection() { return ResultSet.FETCH_FORWARD; }
    @Override public void setFetchDirection(int direction) { }
    @Override public int getFetchSize() { return 0; }
    @Override public void setFetchSize(int rows) { }
    @Override public SQLWarning getWarnings() { return null; }
    @Override public void clearWarnings() { }
    @Override public boolean rowDeleted() { return false; }
    @Override public boolean rowInserted() { return false; }
    @Override public boolean rowUpdated() { return false; }
    @Override public String getCursorName() throws SQLException {
        throw Errors.unsupported("named cursors");
    }
}
