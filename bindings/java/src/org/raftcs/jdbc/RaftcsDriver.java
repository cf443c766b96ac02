package org.raftcs.jdbc;

import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.DriverPropertyInfo;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Properties;
import java.util.logging.Logger;
import org.raftcs.internal.Version;

/**
 * An SQLite database on a cluster, a service of the type org.raftcs.sql, for {@link DriverManager}:
 *
 * <pre>{@code
 * DriverManager.getConnection("jdbc:raftcs:127.0.0.1:7001,127.0.0.1:7002/shop")
 * }</pre>
 *
 * <p>Without addresses, as in {@code jdbc:raftcs:/shop}, they are those of the variable
 * RAFTCS_ENDPOINTS; without a service it is {@code sql}. Options follow behind a question mark:
 *
 * <ul>
 *   <li>{@code timeout=5}: seconds for each message
 *   <li>{@code stale=true}: any member answers what only reads outside a transaction, and may be
 *       behind
 *   <li>{@code transaction_mode=immediate}: transactions wait for each other
 *   <li>{@code date_class}, {@code date_precision}, {@code date_string_format}: store dates as the
 *       Xerial driver does; {@code date_class=integer} matches its defaults
 *   <li>settings of the client, as {@code client.session_timeout_ms=60000}
 * </ul>
 */
public final class RaftcsDriver implements Driver {
    static {
        try {
            DriverManager.registerDriver(new RaftcsDriver());
        } catch (SQLException error) {
            throw new ExceptionInInitializerError(error);
        }
    }

    /** For {@link DriverManager}, which finds it by itself. */
    public RaftcsDriver() {}

    /** Null if the URL is another driver's. Nothing is sent before the first statement. */
    @Override
    public Connection connect(String url, Properties options) throws SQLException {
        return acceptsURL(url) ? open(url, options) : null;
    }

    static Connection open(String url, Properties options) throws SQLException {
        Address address = Address.of(url, options);
        SharedClient client = SharedClient.take(address);
        try {
            return new RaftcsConnection(client.client(), client::giveBack, address, url);
        } catch (SQLException error) {
            client.giveBack();
            throw error;
        }
    }

    @Override
    public boolean acceptsURL(String url) {
        return url.startsWith(Address.PREFIX);
    }

    @Override
    public DriverPropertyInfo[] getPropertyInfo(String url, Properties options) {
        return new DriverPropertyInfo[] {
            info("timeout", "request timeout in seconds"),
            info("stale", "allow stale reads from any member", "false", "true"),
            info("transaction_mode", "immediate takes the write lock", "deferred", "immediate"),
            info("date_class", "how dates are stored", "integer", "real", "text"),
            info("date_precision", "unit of dates stored as integers", "milliseconds", "seconds"),
            info("date_string_format", "SimpleDateFormat pattern of dates stored as text"),
        };
    }

    private static DriverPropertyInfo info(String name, String text, String... choices) {
        DriverPropertyInfo info = new DriverPropertyInfo(name, null);
        info.description = text;
        info.choices = choices.length == 0 ? null : choices;
        return info;
    }

    @Override
    public int getMajorVersion() {
        return Version.MAJOR;
    }

    @Override
    public int getMinorVersion() {
        return Version.MINOR;
    }

    /** There is more in SQL-92 than SQLite has. */
    @Override
    public boolean jdbcCompliant() {
        return false;
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        throw Errors.unsupported("getParentLogger");
    }
}
