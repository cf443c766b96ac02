package org.raftcs.jdbc;

import java.sql.Array;
import java.sql.Blob;
import java.sql.CallableStatement;
import java.sql.Clob;
import java.sql.Connection;
import java.sql.NClob;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.SQLXML;
import java.sql.Statement;
import java.sql.Struct;
import java.util.Map;
import java.util.Properties;

/** What is the same for all connections, and what they do not have. */
abstract class PlainConnection extends Wrapped implements Connection {
    // ---- one kind of results, and keys without asking

    @Override public Statement createStatement(int type, int concurrency) throws SQLException {
        return createStatement(type, concurrency, ResultSet.HOLD_CURSORS_OVER_COMMIT);
    }
    @Override public Statement createStatement(int type, int concurrency, int holdability)
            throws SQLException {
        checkKind(type, concurrency);
        return createStatement();
    }
    @Override public PreparedStatement prepareStatement(String sql, int type, int concurrency)
            throws SQLException {
        checkKind(type, concurrency);
        return prepareStatement(sql);
    }
    @Override public PreparedStatement prepareStatement(
            String sql, int type, int concurrency, int holdability) throws SQLException {
        return prepareStatement(sql, type, concurrency);
    }
    @Override public PreparedStatement prepareStatement(String sql, int keys) throws SQLException {
        return prepareStatement(sql);
    }

    private static void checkKind(int type, int concurrency) throws SQLException {
        if (type != ResultSet.TYPE_FORWARD_ONLY || concurrency != ResultSet.CONCUR_READ_ONLY) {
            throw Errors.unsupported("scrollable or updatable result sets");
        }
    }

    // ---- the same for all

    @Override public String nativeSQL(String sql) { return sql; }
    @Override public String getCatalog() { return null; }
    @Override public void setCatalog(String catalog) { }
    @Override public String getSchema() { return null; }
    @Override public void setSchema(String schema) { }
    @Override public int getHoldability() { return ResultSet.HOLD_CURSORS_OVER_COMMIT; }
    @Override public void setHoldability(int holdability) { }
    @Override public Map<String, Class<?>> getTypeMap() { return Map.of(); }
    @Override public void setTypeMap(Map<String, Class<?>> types) { }
    @Override public SQLWarning getWarnings() { return null; }
    @Override public void clearWarnings() { }
    @Override public String getClientInfo(String name) { return null; }
    @Override public Properties getClientInfo() { return new Properties(); }
    @Override public void setClientInfo(String name, String value) { }
    @Override public void setClientInfo(Properties properties) { }

    // ---- what there is not

    @Override public Array createArrayOf(String type, Object[] elements) throws SQLException {
        throw Errors.unsupported("arrays");
    }
    @Override public Struct createStruct(String type, Object[] elements) throws SQLException {
        throw Errors.unsupported("structured types");
    }
    @Override public Blob createBlob() throws SQLException { throw noLocator(); }
    @Override public Clob createClob() throws SQLException { throw noLocator(); }
    @Override public NClob createNClob() throws SQLException { throw noLocator(); }
    @Override public SQLXML createSQLXML() throws SQLException { throw noLocator(); }
    @Override public CallableStatement prepareCall(String sql) throws SQLException {
        throw Errors.unsupported("stored procedures");
    }
    @Override public CallableStatement prepareCall(String sql, int type, int concurrency)
            throws SQLException {
        return prepareCall(sql);
    }
    @Override public CallableStatement prepareCall(
            String sql, int type, int concurrency, int holdability) throws SQLException {
        return prepareCall(sql);
    }

    private static SQLException noLocator() {
        return Errors.unsupported("large objects: use bytes, text or streams");
    }
}
