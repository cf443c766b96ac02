package org.raftcs.jdbc;

import java.sql.ParameterMetaData;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A text with parameters. Nothing is sent before it runs, so that tells of a mistake in the text.
 *
 * <p>Programs get it by {@code unwrap(RaftcsPreparedStatement.class)} for parameters with names,
 * and to give a command a name.
 */
public final class RaftcsPreparedStatement extends Parameters {
    private static final int MOST = 32766; // parameters that SQLite takes
    private static final Object UNSET = new Object();

    private final String sql;
    private final KeyColumns keys; // null: row ids
    private final List<Piece> pieces;
    private final List<Object> batch = new ArrayList<>();
    private List<Object> values = new ArrayList<>();
    private Map<String, Object> named = new LinkedHashMap<>();

    RaftcsPreparedStatement(RaftcsConnection connection, String sql, KeyColumns keys) {
        super(connection);
        this.sql = sql;
        this.keys = keys;
        this.pieces = Piece.of(sql);
    }

    @Override
    void set(int i, Object value) throws SQLException {
        checkOpen();
        if (i < 1 || i > MOST) {
            throw new SQLException("there is no parameter " + i + ": indexes start at 1", "07009");
        }
        while (values.size() < i) {
            values.add(UNSET);
        }
        values.set(i - 1, stored(value, null));
    }

    /** Gives the parameter {@code :name}, {@code @name} or {@code $name} a value, or null. */
    public void setNamed(String name, Object value) throws SQLException {
        checkOpen();
        named.put(name.replaceFirst("^[:@$]", ""), stored(value, null));
    }

    /**
     * For the next run, or batch, with auto-commit: it runs once under this name, such as
     * {@code "order-4711-pay"}, whoever runs it again, from any process, and each gets the first
     * result, for a day. Another statement with the name fails with the status MISUSE.
     */
    public void setCommandName(String name) throws SQLException {
        nameNext(name);
    }

    @Override
    public void clearParameters() throws SQLException {
        checkOpen();
        values = new ArrayList<>();
        named = new LinkedHashMap<>();
    }

    /** They stay as they are for the next run. */
    private Object bound() throws SQLException {
        int unset = values.indexOf(UNSET);
        if (unset >= 0) {
            throw new SQLException("the parameter " + (unset + 1) + " has no value", "07001");
        }
        if (!named.isEmpty() && !values.isEmpty()) {
            throw new SQLException("cannot mix named and positional parameters", "07001");
        }
        return named.isEmpty() ? new ArrayList<>(values) : new LinkedHashMap<>(named);
    }

    @Override
    public boolean execute() throws SQLException {
        return run(sql, pieces, bound(), keys);
    }

    @Override
    public ResultSet executeQuery() throws SQLException {
        execute();
        return rows();
    }

    @Override
    public int executeUpdate() throws SQLException {
        execute();
        return changed();
    }

    @Override
    public void addBatch() throws SQLException {
        checkOpen();
        batch.add(bound());
    }

    @Override
    public void clearBatch() throws SQLException {
        super.clearBatch();
        batch.clear();
    }

    /** All take effect together, or none. */
    @Override
    public int[] executeBatch() throws SQLException {
        List<Object> rows = List.copyOf(batch);
        batch.clear();
        String text = withKeys(sql, keys);
        return runBatch(
                pieces, rows.size(), message(rows.size(), i -> new Packed(text, rows.get(i))));
    }

    /** Known after it has run. */
    @Override
    public ResultSetMetaData getMetaData() throws SQLException {
        ResultSet result = getResultSet();
        return result == null ? null : result.getMetaData();
    }

    @Override
    public ParameterMetaData getParameterMetaData() throws SQLException {
        throw Errors.unsupported("parameter metadata: SQLite parameters are untyped");
    }

    // ---- those of a statement without a text of its own

    private static SQLException hasText() {
        return new SQLException("this statement is prepared: call the method without SQL", "07005");
    }

    @Override boolean runText(String other, KeyColumns wanted) throws SQLException {
        throw hasText();
    }
    @Override public ResultSet executeQuery(String other) throws SQLException { throw hasText(); }
    @Override public int executeUpdate(String other) throws SQLException { throw hasText(); }
    @Override public void addBatch(String other) throws SQLException { throw hasText(); }
}
