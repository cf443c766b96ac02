package org.raftcs.jdbc;

import java.io.InputStream;
import java.io.Reader;
import java.math.BigDecimal;
import java.net.URL;
import java.sql.Array;
import java.sql.Blob;
import java.sql.Clob;
import java.sql.Date;
import java.sql.NClob;
import java.sql.Ref;
import java.sql.ResultSet;
import java.sql.RowId;
import java.sql.SQLException;
import java.sql.SQLType;
import java.sql.SQLXML;
import java.sql.Time;
import java.sql.Timestamp;
import java.util.Calendar;
import java.util.Map;

/** What a result is in any case: one that is read forward, and whose columns have names. */
abstract class PlainResultSet extends Wrapped implements ResultSet {
    private static SQLException readOnly() {
        return Errors.unsupported("updatable result sets: use an UPDATE");
    }

    private static SQLException forwardOnly() {
        return Errors.unsupported("scrolling: result sets are forward-only");
    }

    // ---- columns by name

    @Override public InputStream getAsciiStream(String column) throws SQLException {
        return getAsciiStream(findColumn(column));
    }
    @Override public BigDecimal getBigDecimal(String column) throws SQLException {
        return getBigDecimal(findColumn(column));
    }
    @Override @Deprecated public BigDecimal getBigDecimal(String column, int scale)
            throws SQLException {
        return getBigDecimal(findColumn(column), scale);
    }
    @Override public InputStream getBinaryStream(String column) throws SQLException {
        return getBinaryStream(findColumn(column));
    }
    @Override public boolean getBoolean(String column) throws SQLException {
        return getBoolean(findColumn(column));
    }
    @Override public byte getByte(String column) throws SQLException {
        return getByte(findColumn(column));
    }
    @Override public byte[] getBytes(String column) throws SQLException {
        return getBytes(findColumn(column));
    }
    @Override public Reader getCharacterStream(String column) throws SQLException {
        return getCharacterStream(findColumn(column));
    }
    @Override public Date getDate(String column) throws SQLException {
        return getDate(findColumn(column));
    }
    @Override public Date getDate(String column, Calendar calendar) throws SQLException {
        return getDate(findColumn(column), calendar);
    }
    @Override public double getDouble(String column) throws SQLException {
        return getDouble(findColumn(column));
    }
    @Override public float getFloat(String column) throws SQLException {
        return getFloat(findColumn(column));
    }
    @Override public int getInt(String column) throws SQLException {
        return getInt(findColumn(column));
    }
    @Override public long getLong(String column) throws SQLException {
        return getLong(findColumn(column));
    }
    @Override public Reader getNCharacterStream(String column) throws SQLException {
        return getNCharacterStream(findColumn(column));
    }
    @Override public String getNString(String column) throws SQLException {
        return getNString(findColumn(column));
    }
    @Override public Object getObject(String column) throws SQLException {
        return getObject(findColumn(column));
    }
    @Override public <T> T getObject(String column, Class<T> type) throws SQLException {
        return getObject(findColumn(column), type);
    }
    @Override public Object getObject(String column, Map<String, Class<?>> types)
            throws SQLException {
        return getObject(findColumn(column), types);
    }
    @Override public short getShort(String column) throws SQLException {
        return getShort(findColumn(column));
    }
    @Override public String getString(String column) throws SQLException {
        return getString(findColumn(column));
    }
    @Override public Time getTime(String column) throws SQLException {
        return getTime(findColumn(column));
    }
    @Override public Time getTime(String column, Calendar calendar) throws SQLException {
        return getTime(findColumn(column), calendar);
    }
    @Override public Timestamp getTimestamp(String column) throws SQLException {
        return getTimestamp(findColumn(column));
    }
    @Override public Timestamp getTimestamp(String column, Calendar calendar) throws SQLException {
        return getTimestamp(findColumn(column), calendar);
    }

    // ---- what there is not

    @Override public boolean absolute(int row) throws SQLException { throw forwardOnly(); }
    @Override public void afterLast() throws SQLException { throw forwardOnly(); }
    @Override public void beforeFirst() throws SQLException { throw forwardOnly(); }
    @Override public boolean first() throws SQLException { throw forwardOnly(); }
    @Override public Array getArray(int column) throws SQLException {
        throw Errors.unsupported("getArray");
    }
    @Override public Array getArray(String column) throws SQLException {
        throw Errors.unsupported("getArray");
    }
    @Override public Blob getBlob(int column) throws SQLException {
        throw Errors.unsupported("getBlob");
    }
    @Override public Blob getBlob(String column) throws SQLException {
        throw Errors.unsupported("getBlob");
    }
    @Override public Clob getClob(int column) throws SQLException {
        throw Errors.unsupported("getClob");
    }
    @Override public Clob getClob(String column) throws SQLException {
        throw Errors.unsupported("getClob");
    }
    @Override public NClob getNClob(int column) throws SQLException {
        throw Errors.unsupported("getNClob");
    }
    @Override public NClob getNClob(String column) throws SQLException {
        throw Errors.unsupported("getNClob");
    }
    @Override public Ref getRef(int column) throws SQLException {
        throw Errors.unsupported("getRef");
    }
    @Override public Ref getRef(String column) throws SQLException {
        throw Errors.unsupported("getRef");
    }
    @Override public RowId getRowId(int column) throws SQLException {
        throw Errors.unsupported("getRowId");
    }
    @Override public RowId getRowId(String column) throws SQLException {
        throw Errors.unsupported("getRowId");
    }
    @Override public SQLXML getSQLXML(int column) throws SQLException {
        throw Errors.unsupported("getSQLXML");
    }
    @Override public SQLXML getSQLXML(String column) throws SQLException {
        throw Errors.unsupported("getSQLXML");
    }
    @Override public URL getURL(int column) throws SQLException {
        throw Errors.unsupported("getURL");
    }
    @Override public URL getURL(String column) throws SQLException {
        throw Errors.unsupported("getURL");
    }
    @Override @Deprecated public InputStream getUnicodeStream(int column) throws SQLException {
        throw Errors.unsupported("getUnicodeStream");
    }
    @Override @Deprecated public InputStream getUnicodeStream(String column) throws SQLException {
        throw Errors.unsupported("getUnicodeStream");
    }
    @Override public boolean isLast() throws SQLException { throw forwardOnly(); }
    @Override public boolean last() throws SQLException { throw forwardOnly(); }
    @Override public boolean previous() throws SQLException { throw forwardOnly(); }
    @Override public boolean relative(int row) throws SQLException { throw forwardOnly(); }

    @Override public void cancelRowUpdates() throws SQLException { throw readOnly(); }
    @Override public void deleteRow() throws SQLException { throw readOnly(); }
    @Override public void insertRow() throws SQLException { throw readOnly(); }
    @Override public void moveToCurrentRow() throws SQLException { throw readOnly(); }
    @Override public void moveToInsertRow() throws SQLException { throw readOnly(); }
    @Override public void refreshRow() throws SQLException { throw readOnly(); }
    @Override public void updateArray(int column, Array value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateArray(String column, Array value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateAsciiStream(int column, InputStream value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateAsciiStream(String column, InputStream value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateAsciiStream(int column, InputStream value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateAsciiStream(int column, InputStream value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateAsciiStream(String column, InputStream value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateAsciiStream(String column, InputStream value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBigDecimal(int column, BigDecimal value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBigDecimal(String column, BigDecimal value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBinaryStream(int column, InputStream value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBinaryStream(String column, InputStream value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBinaryStream(int column, InputStream value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBinaryStream(int column, InputStream value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBinaryStream(String column, InputStream value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBinaryStream(String column, InputStream value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBlob(int column, InputStream value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBlob(int column, Blob value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBlob(String column, InputStream value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBlob(String column, Blob value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBlob(int column, InputStream value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBlob(String column, InputStream value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateBoolean(int column, boolean value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBoolean(String column, boolean value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateByte(int column, byte value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateByte(String column, byte value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBytes(int column, byte[] value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateBytes(String column, byte[] value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateCharacterStream(int column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateCharacterStream(String column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateCharacterStream(int column, Reader value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateCharacterStream(int column, Reader value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateCharacterStream(String column, Reader value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateCharacterStream(String column, Reader value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateClob(int column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateClob(int column, Clob value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateClob(String column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateClob(String column, Clob value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateClob(int column, Reader value, long length) throws SQLException {
        throw readOnly();
    }
    @Override public void updateClob(String column, Reader value, long length) throws SQLException {
        throw readOnly();
    }
    @Override public void updateDate(int column, Date value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateDate(String column, Date value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateDouble(int column, double value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateDouble(String column, double value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateFloat(int column, float value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateFloat(String column, float value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateInt(int column, int value) throws SQLException { throw readOnly(); }
    @Override public void updateInt(String column, int value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateLong(int column, long value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateLong(String column, long value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNCharacterStream(int column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNCharacterStream(String column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNCharacterStream(int column, Reader value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateNCharacterStream(String column, Reader value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateNClob(int column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNClob(int column, NClob value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNClob(String column, Reader value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNClob(String column, NClob value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNClob(int column, Reader value, long length) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNClob(String column, Reader value, long length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateNString(int column, String value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNString(String column, String value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateNull(int column) throws SQLException { throw readOnly(); }
    @Override public void updateNull(String column) throws SQLException { throw readOnly(); }
    @Override public void updateObject(int column, Object value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(String column, Object value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(int column, Object value, int length) throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(String column, Object value, int length)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(int column, Object value, SQLType type) throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(String column, Object value, SQLType type)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(int column, Object value, SQLType type, int other3)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateObject(String column, Object value, SQLType type, int other3)
            throws SQLException {
        throw readOnly();
    }
    @Override public void updateRef(int column, Ref value) throws SQLException { throw readOnly(); }
    @Override public void updateRef(String column, Ref value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateRow() throws SQLException { throw readOnly(); }
    @Override public void updateRowId(int column, RowId value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateRowId(String column, RowId value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateSQLXML(int column, SQLXML value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateSQLXML(String column, SQLXML value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateShort(int column, short value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateShort(String column, short value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateString(int column, String value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateString(String column, String value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateTime(int column, Time value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateTime(String column, Time value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateTimestamp(int column, Timestamp value) throws SQLException {
        throw readOnly();
    }
    @Override public void updateTimestamp(String column, Timestamp value) throws SQLException {
        throw readOnly();
    }
}
