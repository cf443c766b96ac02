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
import java.sql.PreparedStatement;
import java.sql.Ref;
import java.sql.RowId;
import java.sql.SQLException;
import java.sql.SQLType;
import java.sql.SQLXML;
import java.sql.Time;
import java.sql.Timestamp;
import java.util.Calendar;

/** The many ways in which a program gives a parameter its value. */
abstract class Parameters extends RaftcsStatement implements PreparedStatement {
    Parameters(RaftcsConnection connection) {
        super(connection);
    }

    /** Gives the parameter {@code i}, from 1, a value, or null. */
    abstract void set(int i, Object value) throws SQLException;

    @Override public void setBigDecimal(int i, BigDecimal value) throws SQLException {
        set(i, value);
    }
    @Override public void setBoolean(int i, boolean value) throws SQLException { set(i, value); }
    @Override public void setByte(int i, byte value) throws SQLException { set(i, value); }
    @Override public void setBytes(int i, byte[] value) throws SQLException { set(i, value); }
    @Override public void setDate(int i, Date value) throws SQLException { set(i, value); }
    @Override public void setDate(int i, Date value, Calendar calendar) throws SQLException {
        set(i, stored(value, calendar));
    }
    @Override public void setDouble(int i, double value) throws SQLException { set(i, value); }
    @Override public void setFloat(int i, float value) throws SQLException { set(i, value); }
    @Override public void setInt(int i, int value) throws SQLException { set(i, value); }
    @Override public void setLong(int i, long value) throws SQLException { set(i, value); }
    @Override public void setNString(int i, String value) throws SQLException { set(i, value); }
    @Override public void setNull(int i, int type) throws SQLException { set(i, null); }
    @Override public void setNull(int i, int type, String name) throws SQLException {
        set(i, null);
    }
    @Override public void setObject(int i, Object value) throws SQLException { set(i, value); }
    @Override public void setObject(int i, Object value, int type) throws SQLException {
        set(i, value);
    }
    @Override public void setObject(int i, Object value, SQLType type) throws SQLException {
        set(i, value);
    }
    @Override public void setObject(int i, Object value, int type, int length) throws SQLException {
        set(i, value);
    }
    @Override public void setObject(int i, Object value, SQLType type, int length)
            throws SQLException {
        set(i, value);
    }
    @Override public void setShort(int i, short value) throws SQLException { set(i, value); }
    @Override public void setString(int i, String value) throws SQLException { set(i, value); }
    @Override public void setTime(int i, Time value) throws SQLException { set(i, value); }
    @Override public void setTime(int i, Time value, Calendar calendar) throws SQLException {
        set(i, stored(value, calendar));
    }
    @Override public void setTimestamp(int i, Timestamp value) throws SQLException {
        set(i, value);
    }
    @Override public void setTimestamp(int i, Timestamp value, Calendar calendar)
            throws SQLException {
        set(i, stored(value, calendar));
    }

    // ---- read at once

    @Override public void setAsciiStream(int i, InputStream value) throws SQLException {
        set(i, Streams.ascii(value, Long.MAX_VALUE));
    }
    @Override public void setAsciiStream(int i, InputStream value, int length) throws SQLException {
        set(i, Streams.ascii(value, length));
    }
    @Override public void setAsciiStream(int i, InputStream value, long length)
            throws SQLException {
        set(i, Streams.ascii(value, length));
    }
    @Override public void setBinaryStream(int i, InputStream value) throws SQLException {
        set(i, Streams.bytes(value, Long.MAX_VALUE));
    }
    @Override public void setBinaryStream(int i, InputStream value, int length)
            throws SQLException {
        set(i, Streams.bytes(value, length));
    }
    @Override public void setBinaryStream(int i, InputStream value, long length)
            throws SQLException {
        set(i, Streams.bytes(value, length));
    }
    @Override public void setBlob(int i, InputStream value) throws SQLException {
        set(i, Streams.bytes(value, Long.MAX_VALUE));
    }
    @Override public void setBlob(int i, InputStream value, long length) throws SQLException {
        set(i, Streams.bytes(value, length));
    }
    @Override public void setCharacterStream(int i, Reader value) throws SQLException {
        set(i, Streams.text(value, Long.MAX_VALUE));
    }
    @Override public void setCharacterStream(int i, Reader value, int length) throws SQLException {
        set(i, Streams.text(value, length));
    }
    @Override public void setCharacterStream(int i, Reader value, long length) throws SQLException {
        set(i, Streams.text(value, length));
    }
    @Override public void setClob(int i, Reader value) throws SQLException {
        set(i, Streams.text(value, Long.MAX_VALUE));
    }
    @Override public void setClob(int i, Reader value, long length) throws SQLException {
        set(i, Streams.text(value, length));
    }
    @Override public void setNCharacterStream(int i, Reader value) throws SQLException {
        set(i, Streams.text(value, Long.MAX_VALUE));
    }
    @Override public void setNCharacterStream(int i, Reader value, long length)
            throws SQLException {
        set(i, Streams.text(value, length));
    }
    @Override public void setNClob(int i, Reader value) throws SQLException {
        set(i, Streams.text(value, Long.MAX_VALUE));
    }
    @Override public void setNClob(int i, Reader value, long length) throws SQLException {
        set(i, Streams.text(value, length));
    }

    // ---- what there is not

    @Override public void setArray(int i, Array value) throws SQLException {
        throw Errors.unsupported("setArray");
    }
    @Override public void setBlob(int i, Blob value) throws SQLException {
        throw Errors.unsupported("setBlob");
    }
    @Override public void setClob(int i, Clob value) throws SQLException {
        throw Errors.unsupported("setClob");
    }
    @Override public void setNClob(int i, NClob value) throws SQLException {
        throw Errors.unsupported("setNClob");
    }
    @Override public void setRef(int i, Ref value) throws SQLException {
        throw Errors.unsupported("setRef");
    }
    @Override public void setRowId(int i, RowId value) throws SQLException {
        throw Errors.unsupported("setRowId");
    }
    @Override public void setSQLXML(int i, SQLXML value) throws SQLException {
        throw Errors.unsupported("setSQLXML");
    }
    @Override public void setURL(int i, URL value) throws SQLException {
        throw Errors.unsupported("setURL");
    }
    @Override @Deprecated public void setUnicodeStream(int i, InputStream value, int length)
            throws SQLException {
        throw Errors.unsupported("setUnicodeStream");
    }
}
