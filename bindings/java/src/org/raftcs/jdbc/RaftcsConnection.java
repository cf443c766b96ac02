package org.raftcs.jdbc;

import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.SQLTransientException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import org.raftcs.CallOptions;
import org.raftcs.Client;

/**
 * A connection costs the cluster nothing: it is a state of the library, and the client is shared.
 *
 * <p>What must hold: where the program wants a transaction, nothing takes effect without one. So if
 * SQLite has ended it, as after INSERT OR ROLLBACK, all is refused until the program has heard of
 * it.
 */
final class RaftcsConnection extends PlainConnection {
    private static final List<Piece.Kind> ENDS =
            List.of(Piece.Kind.COMMIT, Piece.Kind.ROLLBACK);

    private final Protocol protocol;
    private final Lease lease; // of the client
    private final boolean isLocking;
    private final DateStorage dates;
    private final String url;
    private boolean isManual; // the program ends its transactions
    private boolean isBegun; // the one of a program that does so
    private volatile boolean isReadOnly;
    private volatile boolean isClosed;
    private boolean areDatesChecked;
    private int savepoints;
    private int timeoutMs;

    RaftcsConnection(
            Client client, Supplier<CompletableFuture<Void>> giveBack, Address address, String url)
            throws SQLException {
        this.protocol = new Protocol(client, address.service(), address.isStale());
        this.lease = Lease.of(this, giveBack);
        this.isLocking = address.isLocking();
        this.dates = address.dates();
        this.url = url;
    }

    // ---- statements

    @Override
    public Statement createStatement() throws SQLException {
        checkOpen();
        return new RaftcsStatement(this);
    }

    @Override
    public PreparedStatement prepareStatement(String sql) throws SQLException {
        checkOpen();
        return new RaftcsPreparedStatement(this, sql, null);
    }

    @Override
    public PreparedStatement prepareStatement(String sql, int[] keys) throws SQLException {
        checkOpen();
        return new RaftcsPreparedStatement(this, sql, KeyColumns.of(sql, keys));
    }

    @Override
    public PreparedStatement prepareStatement(String sql, String[] keys) throws SQLException {
        checkOpen();
        return new RaftcsPreparedStatement(this, sql, KeyColumns.of(sql, keys));
    }

    private void checkWritable(List<Piece> pieces) throws SQLException {
        checkOpen();
        if (isReadOnly && pieces.stream().anyMatch(each -> each.kind() == Piece.Kind.COMMAND)) {
            throw new SQLException("the connection is read-only: setReadOnly(false)", "25006");
        }
    }

    /** Runs a message whose statements are these. */
    synchronized Turn run(List<Piece> pieces, byte[] message, CallOptions options)
            throws SQLException {
        checkWritable(pieces);
        if (isManual && pieces.stream().anyMatch(Piece::isWork)) {
            begin(options);
        }
        Turn answer = protocol.run(message, options);
        if (pieces.stream().anyMatch(each -> ENDS.contains(each.kind()))) {
            isBegun = protocol.transaction() != 0;
        }
        return answer;
    }

    /** Once under this name, whoever runs it again. */
    synchronized Turn runNamed(
            String name, List<Piece> pieces, byte[] message, CallOptions options)
            throws SQLException {
        boolean isChange = pieces.stream().anyMatch(each -> each.kind() == Piece.Kind.COMMAND);
        if (isManual || protocol.transaction() != 0 || !isChange) {
            throw Errors.refusal(
                    Errors.MISUSE,
                    "an idempotency key needs a write statement outside of a transaction");
        }
        checkWritable(pieces);
        return protocol.runNamed(name, message, options);
    }

    private void begin(CallOptions options) throws SQLException {
        if (isBegun && protocol.transaction() == 0) {
            throw new SQLException(
                    "SQLite aborted the transaction and discarded its changes: call rollback()",
                    "25P02");
        }
        if (protocol.transaction() == 0) {
            send(isLocking && !isReadOnly ? "BEGIN IMMEDIATE" : "BEGIN", options);
        }
        isBegun = true;
    }

    /** For {@link Transactions}: waits for its turn. Who does not get it in time tries without. */
    synchronized void beginLocked() throws SQLException {
        checkManual();
        try {
            send("BEGIN IMMEDIATE", options());
            isBegun = true;
        } catch (SQLTransientException error) {
            begin(options());
        }
    }

    private void send(String sql, CallOptions options) throws SQLException {
        protocol.run(
                RaftcsStatement.message(1, i -> new RaftcsStatement.Packed(sql, List.of())),
                Protocol.MODE_IMPLICIT,
                options);
    }

    DateStorage dates() {
        return dates;
    }

    /** Without a date option, a date parameter is text, which is wrong among numeric dates. */
    synchronized void checkDateParameter(CallOptions options) throws SQLException {
        checkOpen();
        if (!areDatesChecked && dates.format() == DateStorage.Format.UTC_TEXT) {
            NumericDates.refuseIfAny(protocol, url, options);
            areDatesChecked = true;
        }
    }

    Protocol protocol() {
        return protocol;
    }

    CallOptions options() {
        return timeoutMs == 0
                ? CallOptions.DEFAULTS
                : CallOptions.DEFAULTS.withTimeout(Duration.ofMillis(timeoutMs));
    }

    // ---- transactions

    @Override
    public synchronized boolean getAutoCommit() throws SQLException {
        checkOpen();
        return !isManual;
    }

    @Override
    public synchronized void setAutoCommit(boolean isOn) throws SQLException {
        checkOpen();
        if (isOn && isManual) {
            if (isBegun) {
                commit();
            } else if (protocol.transaction() == 0) {
                forget(); // a commit that has failed
            }
        }
        isManual = !isOn;
    }

    /** Fails with the state 40001 if others have changed what the transaction has read. */
    @Override
    public synchronized void commit() throws SQLException {
        checkManual();
        boolean wasAborted = isBegun && protocol.transaction() == 0;
        isBegun = false;
        if (wasAborted) {
            throw Errors.refusal(Errors.ERROR, "cannot commit - no transaction is active");
        }
        send("COMMIT", options());
    }

    @Override
    public synchronized void rollback() throws SQLException {
        checkManual();
        forget();
    }

    private void checkManual() throws SQLException {
        checkOpen();
        if (!isManual) {
            throw new SQLException("there is no transaction: setAutoCommit(false)", "25000");
        }
    }

    private void forget() throws SQLException {
        isBegun = false;
        send("ROLLBACK", options());
    }

    /** All transactions are serializable, which is more than any other level asks for. */
    @Override
    public int getTransactionIsolation() {
        return Connection.TRANSACTION_SERIALIZABLE;
    }

    @Override
    public void setTransactionIsolation(int level) throws SQLException {
        if (level == Connection.TRANSACTION_NONE) {
            throw Errors.unsupported("TRANSACTION_NONE");
        }
    }

    @Override
    public Savepoint setSavepoint() throws SQLException {
        return setSavepoint("");
    }

    @Override
    public synchronized Savepoint setSavepoint(String name) throws SQLException {
        checkManual();
        savepoints++;
        Mark mark = new Mark(savepoints, name);
        begin(options());
        send("SAVEPOINT " + mark.quoted(), options());
        return mark;
    }

    @Override
    public synchronized void rollback(Savepoint savepoint) throws SQLException {
        checkManual();
        send("ROLLBACK TO " + ((Mark) savepoint).quoted(), options());
    }

    @Override
    public synchronized void releaseSavepoint(Savepoint savepoint) throws SQLException {
        checkManual();
        send("RELEASE " + ((Mark) savepoint).quoted(), options());
    }

    /** A savepoint; an empty name is none. */
    private record Mark(int id, String name) implements Savepoint {
        String quoted() {
            return '"' + (name.isEmpty() ? "savepoint " + id : name.replace("\"", "\"\"")) + '"';
        }

        @Override
        public int getSavepointId() throws SQLException {
            if (!name.isEmpty()) {
                throw new SQLException("this savepoint has a name: " + name);
            }
            return id;
        }

        @Override
        public String getSavepointName() throws SQLException {
            if (name.isEmpty()) {
                throw new SQLException("this savepoint has no name, but the number " + id);
            }
            return name;
        }
    }

    // ---- options

    @Override
    public boolean isReadOnly() {
        return isReadOnly;
    }

    @Override
    public synchronized void setReadOnly(boolean isOn) throws SQLException {
        checkOpen();
        if (isBegun) {
            throw new SQLException("a transaction is open: end it before setReadOnly()", "25001");
        }
        isReadOnly = isOn;
    }

    @Override
    public int getNetworkTimeout() {
        return timeoutMs;
    }

    @Override
    public void setNetworkTimeout(Executor executor, int ms) {
        timeoutMs = ms;
    }

    @Override
    public DatabaseMetaData getMetaData() throws SQLException {
        checkOpen();
        return new RaftcsMetaData(this, url);
    }

    // ---- its life

    /** Asks the service. */
    @Override
    public synchronized boolean isValid(int seconds) throws SQLException {
        if (seconds < 0) {
            throw new SQLException("the timeout must not be negative: " + seconds, "22003");
        }
        if (isClosed) {
            return false;
        }
        try {
            send("SELECT 1", seconds == 0
                    ? options()
                    : CallOptions.DEFAULTS.withTimeout(Duration.ofSeconds(seconds)));
            return true;
        } catch (SQLException error) {
            return false;
        }
    }

    /** A transaction that is open is forgotten. */
    @Override
    public synchronized void close() {
        if (isClosed) {
            return;
        }
        isClosed = true;
        try {
            forget();
        } catch (SQLException error) {
            isBegun = false; // it ends by itself, and what was committed is no failure
        }
        protocol.close();
        lease.end().join();
    }

    /** Ends what is under way, too. */
    @Override
    public void abort(Executor executor) {
        protocol.stop();
        executor.execute(this::close);
    }

    @Override
    public boolean isClosed() {
        return isClosed;
    }

    private void checkOpen() throws SQLException {
        if (isClosed) {
            throw Errors.closed("connection");
        }
    }
}
