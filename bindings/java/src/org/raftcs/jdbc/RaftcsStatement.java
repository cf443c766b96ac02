package org.raftcs.jdbc;

import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.sql.Statement;
import java.time.Duration;
import java.time.temporal.Temporal;
import java.util.ArrayList;
import java.util.Calendar;
import java.util.List;
import org.raftcs.CallOptions;
import org.raftcs.internal.Packer;

/**
 * Runs texts. One may have several statements, which take effect together; the result is that of
 * the last one.
 */
class RaftcsStatement extends Wrapped implements Statement {
    private static final List<Object> NO_VALUES = List.of();

    private final RaftcsConnection connection;
    private final List<String> batch = new ArrayList<>();
    private RaftcsResultSet result; // of the last run; null: it has no rows, or they were read
    private Changes changes; // null: nobody may ask
    private KeyColumns keyColumns; // of the last run; null: row ids
    private boolean hasCount; // and it was not read yet
    private String commandName; // of the next run; null: none
    private int timeoutSeconds;
    private int maxRows;
    private boolean closesOnCompletion;
    private boolean isClosed;

    RaftcsStatement(RaftcsConnection connection) {
        this.connection = connection;
    }

    // ---- to run

    @Override
    public boolean execute(String sql) throws SQLException {
        return runText(sql, null);
    }

    boolean runText(String sql, KeyColumns keys) throws SQLException {
        return run(sql, Piece.of(sql), NO_VALUES, keys);
    }

    @Override
    public ResultSet executeQuery(String sql) throws SQLException {
        execute(sql);
        return rows();
    }

    @Override
    public int executeUpdate(String sql) throws SQLException {
        execute(sql);
        return changed();
    }

    @Override
    public void addBatch(String sql) throws SQLException {
        checkOpen();
        batch.add(sql);
    }

    @Override
    public void clearBatch() throws SQLException {
        checkOpen();
        batch.clear();
    }

    /** All take effect together, or none. */
    @Override
    public int[] executeBatch() throws SQLException {
        List<String> texts = List.copyOf(batch);
        keyColumns = null;
        batch.clear();
        List<Piece> pieces = texts.stream().flatMap(sql -> Piece.of(sql).stream()).toList();
        byte[] message = message(texts.size(), i -> new Packed(texts.get(i), NO_VALUES));
        return runBatch(pieces, texts.size(), message);
    }

    /** A text, and its parameters: a list, or a map from their names. */
    record Packed(String sql, Object values) {}

    /** Gives the statement {@code i} of a message. */
    interface Source {
        Packed at(int i) throws SQLException;
    }

    static byte[] message(int count, Source source) throws SQLException {
        Packer out = new Packer().array(count);
        for (int i = 0; i < count; i++) {
            Packed each = source.at(i);
            out.array(2).value(each.sql()).value(each.values());
        }
        return out.toBytes();
    }

    /**
     * The text to send for the next run. Under an idempotency key it stays as it is, because every
     * retry must send the same text.
     */
    final String withKeys(String sql, KeyColumns keys) {
        keyColumns = commandName == null ? keys : null;
        return keyColumns == null ? sql : keyColumns.addTo(sql);
    }

    /** Does the result have rows? */
    final boolean run(String sql, List<Piece> pieces, Object values, KeyColumns keys)
            throws SQLException {
        String text = withKeys(sql, keys);
        boolean isScript = pieces.size() > 1 && commandName == null && NO_VALUES.equals(values);
        byte[] message =
                isScript
                        ? new Packer().value(text).toBytes()
                        : message(1, i -> new Packed(text, values));
        Turn answer = send(pieces, message);
        Rows rows = new Rows(connection.protocol(), options(), answer);
        hasCount = keyColumns != null || rows.columns().isEmpty();
        if (hasCount) {
            rows.close();
        } else {
            result = new RaftcsResultSet(this, rows, maxRows);
        }
        return !hasCount;
    }

    final int[] runBatch(List<Piece> pieces, int count, byte[] message) throws SQLException {
        int[] counts = new int[count];
        if (count == 0) {
            return counts;
        }
        try {
            send(pieces, message);
        } catch (OutcomeUnknownSqlException error) {
            throw error;
        } catch (SQLException error) { // nothing has happened
            throw new BatchUpdateException(
                    error.getMessage(), error.getSQLState(), error.getErrorCode(), new int[0],
                    error);
        }
        for (int i = 0; i < count; i++) {
            counts[i] = changes.count(i);
        }
        return counts;
    }

    final void nameNext(String name) throws SQLException {
        checkOpen();
        commandName = name;
    }

    private Turn send(List<Piece> pieces, byte[] message) throws SQLException {
        checkOpen();
        closeResult();
        changes = null;
        String name = commandName;
        commandName = null;
        Turn answer =
                name == null
                        ? connection.run(pieces, message, options())
                        : connection.runNamed(name, pieces, message, options());
        changes = new Changes(connection.protocol(), answer);
        return answer;
    }

    final DateStorage dates() {
        return connection.dates();
    }

    /** Converts a parameter for the database. {@code calendar} may be null. */
    final Object stored(Object value, Calendar calendar) throws SQLException {
        if (value instanceof java.util.Date || value instanceof Temporal) {
            connection.checkDateParameter(options());
        }
        return dates().write(value, calendar);
    }

    private CallOptions options() {
        return timeoutSeconds == 0
                ? connection.options()
                : CallOptions.DEFAULTS.withTimeout(Duration.ofSeconds(timeoutSeconds));
    }

    /** Ends what another thread waits for; it may have happened then. */
    @Override
    public void cancel() {
        connection.protocol().stop();
    }

    // ---- what it has given

    /** Without rows an empty result: an exception would say that the statement has not run. */
    final ResultSet rows() {
        return result != null
                ? result
                : new RaftcsResultSet(this, new FixedRows("nothing", List.of()), 0);
    }

    final int changed() throws SQLException {
        return changes.count(changes.statements() - 1); // also with RETURNING
    }

    @Override
    public ResultSet getResultSet() throws SQLException {
        checkOpen();
        return result;
    }

    @Override
    public int getUpdateCount() throws SQLException {
        checkOpen();
        return hasCount ? changes.count(changes.statements() - 1) : -1;
    }

    @Override
    public boolean getMoreResults() throws SQLException {
        closeResult();
        return false;
    }

    @Override
    public boolean getMoreResults(int current) throws SQLException {
        return getMoreResults();
    }

    /** The requested columns of all new rows, or else the last row id of each statement. */
    @Override
    public ResultSet getGeneratedKeys() throws SQLException {
        checkOpen();
        if (changes != null && keyColumns != null) {
            return new RaftcsResultSet(this, keyColumns.read(changes), 0);
        }
        List<List<Object>> keys = new ArrayList<>();
        for (int i = 0; changes != null && i < changes.statements(); i++) {
            // Without a change the id is that of an earlier row.
            if (changes.count(i) > 0 && changes.hasLastId(i)) {
                keys.add(List.of(changes.lastId(i)));
            }
        }
        return new RaftcsResultSet(this, new FixedRows("GENERATED_KEY", keys), 0);
    }

    private void closeResult() throws SQLException {
        hasCount = false;
        if (result != null) {
            RaftcsResultSet old = result;
            result = null;
            old.close();
        }
    }

    /** Called by its results. */
    void onClosed(RaftcsResultSet closed) throws SQLException {
        if (closed == result && closesOnCompletion) {
            close();
        }
    }

    // ---- its life

    @Override
    public void close() throws SQLException {
        if (!isClosed) {
            isClosed = true;
            closeResult();
        }
    }

    @Override
    public boolean isClosed() {
        return isClosed;
    }

    final void checkOpen() throws SQLException {
        if (isClosed) {
            throw Errors.closed("statement");
        }
    }

    @Override
    public Connection getConnection() {
        return connection;
    }

    // ---- options

    @Override
    public int getQueryTimeout() {
        return timeoutSeconds;
    }

    @Override
    public void setQueryTimeout(int seconds) throws SQLException {
        timeoutSeconds = notNegative(seconds);
    }

    @Override
    public int getMaxRows() {
        return maxRows;
    }

    @Override
    public void setMaxRows(int most) throws SQLException {
        maxRows = notNegative(most);
    }

    private static int notNegative(int number) throws SQLException {
        if (number < 0) {
            throw new SQLException("the limit must not be negative: " + number, "22003");
        }
        return number;
    }

    @Override
    public void closeOnCompletion() {
        closesOnCompletion = true;
    }

    @Override
    public boolean isCloseOnCompletion() {
        return closesOnCompletion;
    }

    // ---- row ids are available without asking, other keys on request

    @Override public boolean execute(String sql, int keys) throws SQLException {
        return execute(sql);
    }
    @Override public boolean execute(String sql, int[] keys) throws SQLException {
        return runText(sql, KeyColumns.of(sql, keys));
    }
    @Override public boolean execute(String sql, String[] keys) throws SQLException {
        return runText(sql, KeyColumns.of(sql, keys));
    }
    @Override public int executeUpdate(String sql, int keys) throws SQLException {
        return executeUpdate(sql);
    }
    @Override public int executeUpdate(String sql, int[] keys) throws SQLException {
        execute(sql, keys);
        return changed();
    }
    @Override public int executeUpdate(String sql, String[] keys) throws SQLException {
        execute(sql, keys);
        return changed();
    }

    // ---- the same for all statements

    @Override public int getResultSetType() { return ResultSet.TYPE_FORWARD_ONLY; }
    @Override public int getResultSetConcurrency() { return ResultSet.CONCUR_READ_ONLY; }
    @Override public int getResultSetHoldability() { return ResultSet.HOLD_CURSORS_OVER_COMMIT; }
    @Override public int getFetchDirection() { return ResultSet.FETCH_FORWARD; }
    @Override public void setFetchDirection(int direction) { }
    @Override public int getFetchSize() { return 0; }
    @Override public void setFetchSize(int rows) { }
    @Override public int getMaxFieldSize() { return 0; }
    @Override public void setMaxFieldSize(int most) { }
    @Override public void setEscapeProcessing(boolean isOn) { }
    @Override public void setPoolable(boolean isPoolable) { }
    @Override public boolean isPoolable() { return false; }
    @Override public SQLWarning getWarnings() { return null; }
    @Override public void clearWarnings() { }
    @Override public void setCursorName(String name) throws SQLException {
        throw Errors.unsupported("named cursors");
    }
}
