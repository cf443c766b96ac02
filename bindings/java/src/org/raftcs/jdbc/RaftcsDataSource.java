package org.raftcs.jdbc;

import java.io.PrintWriter;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import java.util.logging.Logger;
import javax.sql.DataSource;
import org.raftcs.Client;

/**
 * Makes connections to one database. They need no pool: a connection costs the cluster nothing, and
 * those of a process share a session.
 */
public final class RaftcsDataSource extends Wrapped implements DataSource {
    /** Gives a connection. */
    private interface Source {
        Connection open() throws SQLException;
    }

    private final Source source;

    private RaftcsDataSource(Source source) {
        this.source = source;
    }

    /** Of a URL as {@link RaftcsDriver} has it. */
    public static RaftcsDataSource of(String url) {
        if (!url.startsWith(Address.PREFIX)) {
            throw new IllegalArgumentException(
                    "the URL must start with " + Address.PREFIX + ", but is " + url);
        }
        return new RaftcsDataSource(() -> RaftcsDriver.open(url, new Properties()));
    }

    /**
     * With a client of the program, which closes it after the connections. It should have the
     * setting {@code client.expiry} = {@code renew_any}: else, if its session is lost, the database
     * is lost, too.
     */
    public static RaftcsDataSource of(Client client, String service) {
        String url = Address.PREFIX + "/" + service;
        return new RaftcsDataSource(() -> open(client, url));
    }

    private static Connection open(Client client, String url) throws SQLException {
        Address address = Address.of(url, new Properties());
        return new RaftcsConnection(
                client, () -> CompletableFuture.completedFuture(null), address, url);
    }

    @Override
    public Connection getConnection() throws SQLException {
        return source.open();
    }

    /** Names and passwords are nothing here: see the setting {@code security.key}. */
    @Override
    public Connection getConnection(String user, String password) throws SQLException {
        return getConnection();
    }

    @Override public PrintWriter getLogWriter() { return null; }
    @Override public void setLogWriter(PrintWriter out) { }
    @Override public int getLoginTimeout() { return 0; }
    @Override public void setLoginTimeout(int seconds) { }
    @Override public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        throw Errors.unsupported("getParentLogger");
    }
}
