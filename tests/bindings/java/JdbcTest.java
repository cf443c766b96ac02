// JdbcTest.java: the driver as programs and tools use it, on a real server.
import java.math.BigDecimal;
import java.sql.BatchUpdateException;
import java.sql.Connection;
import java.sql.Date;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLDataException;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.sql.SQLIntegrityConstraintViolationException;
import java.sql.SQLTimeoutException;
import java.sql.Savepoint;
import java.sql.Statement;
import java.sql.Time;
import java.sql.Timestamp;
import java.sql.Types;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.util.ArrayList;
import java.util.Calendar;
import java.util.List;
import java.util.TimeZone;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.IntStream;
import org.raftcs.Client;
import org.raftcs.jdbc.OutcomeUnknownSqlException;
import org.raftcs.jdbc.RaftcsDataSource;
import org.raftcs.jdbc.RaftcsPreparedStatement;
import org.raftcs.jdbc.Transactions;

final class JdbcTest {
    private static final String URL = "jdbc:raftcs:/sql";

    private JdbcTest() {}

    private static Connection connect() throws SQLException {
        return DriverManager.getConnection(URL);
    }

    private static void run(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute(sql);
        }
    }

    /** Returns the rows of a result, or plain values if it has only one column. */
    private static List<Object> all(ResultSet result, String... columns) throws SQLException {
        List<Object> rows = new ArrayList<>();
        try (result) {
            while (result.next()) {
                List<Object> row = new ArrayList<>();
                for (String column : columns) {
                    row.add(result.getObject(column));
                }
                rows.add(columns.length == 0 ? result.getObject(1) : row);
            }
        }
        return rows;
    }

    private static List<Object> ask(Connection connection, String sql) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            return all(statement.executeQuery(sql));
        }
    }

    private static void addresses() throws SQLException {
        for (String bad : List.of("?tiemout=5", "?timeout=soon", "?stale=no", "?client.none=1")) {
            Tests.fails(SQLException.class, () -> DriverManager.getConnection(URL + bad));
        }
        String url = URL + "?timeout=20&transaction_mode=immediate&client.name=shop"
                + "&network.io_threads=0";
        try (Connection connection = DriverManager.getConnection(url, "user", "password")) {
            Tests.isTrue(connection.isValid(5), "it is valid");
            connection.setAutoCommit(false);
            run(connection, "create table unused(x)");
            connection.rollback();
        }
        Connection closed = connect();
        closed.close();
        Tests.isTrue(!closed.isValid(5) && closed.isClosed(), "it is closed");
        Tests.equal("08003",
                Tests.fails(SQLException.class, closed::createStatement).getSQLState());
    }

    private static void values() throws SQLException {
        Instant now = Instant.parse("2024-02-29T12:34:56.789Z");
        LocalDateTime local = LocalDateTime.parse("2024-02-29T12:34:56");
        try (Connection connection = connect()) {
            run(connection, "create table kinds(a integer, b text, c boolean, d timestamp,"
                    + " e date, f decimal(10, 2), g blob, h datetime, i time, j)");
            try (PreparedStatement insert = connection.prepareStatement(
                    "insert into kinds values (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)")) {
                insert.setInt(1, 5);
                insert.setString(2, "caf\u00e9 \ud83d\ude00 \0");
                insert.setBoolean(3, true);
                insert.setTimestamp(4, Timestamp.from(now));
                insert.setObject(5, LocalDate.of(2024, 2, 29));
                insert.setBigDecimal(6, new BigDecimal("1.25"));
                insert.setBytes(7, new byte[] {0, -1});
                insert.setObject(8, local);
                insert.setObject(9, LocalTime.of(1, 2, 3));
                Tests.equal("07001",
                        Tests.fails(SQLException.class, insert::executeUpdate).getSQLState());
                insert.setNull(10, Types.INTEGER);
                Tests.equal(1, insert.executeUpdate());
            }
            try (Statement statement = connection.createStatement();
                    ResultSet row = statement.executeQuery("select *, 2.5 as k from kinds")) {
                Tests.fails(SQLException.class, () -> row.getInt(1));
                Tests.isTrue(row.isBeforeFirst() && row.next() && row.isFirst(), "one row");
                Tests.equal(5L, row.getObject("A"));
                Tests.equal("caf\u00e9 \ud83d\ude00 \0", row.getString("b"));
                Tests.equal(true, row.getObject("c"));
                Tests.equal(Timestamp.from(now), row.getObject("d"));
                Tests.equal(now, row.getObject("d", Instant.class));
                Tests.equal(Date.valueOf("2024-02-29"), row.getObject("e"));
                Tests.equal(new BigDecimal("1.25"), row.getObject("f"));
                Tests.equal(new byte[] {0, -1}, row.getBytes("g"));
                Tests.equal(local, row.getObject("h", LocalDateTime.class));
                Tests.equal(LocalTime.of(1, 2, 3), row.getObject("i", LocalTime.class));
                Tests.equal(0, row.getInt("j"));
                Tests.isTrue(row.wasNull(), "it was null");
                Tests.equal(2, row.getInt("k"));
                Tests.fails(SQLDataException.class, () -> row.getInt("b"));
                Tests.fails(SQLException.class, () -> row.getInt("nothing"));
                Tests.fails(SQLFeatureNotSupportedException.class, row::previous);
                Tests.isTrue(!row.next() && row.isAfterLast(), "no further one");
            }
            Tests.fails(SQLDataException.class, () -> {
                try (Statement large = connection.createStatement();
                        ResultSet row = large.executeQuery("select 3000000000")) {
                    row.next();
                    row.getInt(1);
                }
            });
        }
    }

    private static void dateOptions() throws SQLException {
        for (String bad : List.of("class=blob", "precision=days", "string_format=q")) {
            Tests.fails(SQLException.class,
                    () -> DriverManager.getConnection(URL + "?date_" + bad));
        }
        TimeZone before = TimeZone.getDefault();
        TimeZone.setDefault(TimeZone.getTimeZone("Europe/Berlin"));
        try { // the expected values are those that the Xerial driver 3.40.1 stores
            checkDates("date_class=INTEGER",
                    486469815000L, 486424800000L, 41415000L, 486469815000L);
            checkDates("date_precision=seconds", 486469815L, 486424800L, 41415L, 486469815L);
            checkDates("date_class=real",
                    2446217.937673611, 2446217.4166666665, 2440587.9793402776, 2446217.937673611);
            checkDates("date_class=text", "1985-06-01 12:30:15.000", "1985-06-01 00:00:00.000",
                    "1970-01-01 12:30:15.000", "1985-06-01 19:30:15.000");
            checkDates("date_class=text&date_string_format=yyyyMMdd-HHmmss",
                    "19850601-123015", "19850601-000000", "19700101-123015", "19850601-193015");
        } finally {
            TimeZone.setDefault(before);
        }
    }

    private static void checkDates(String options, Object... stored) throws SQLException {
        Timestamp at = Timestamp.valueOf("1985-06-01 12:30:15");
        Calendar tokyo = Calendar.getInstance(TimeZone.getTimeZone("Asia/Tokyo"));
        try (Connection connection = DriverManager.getConnection(URL + "?" + options)) {
            run(connection, "drop table if exists dates;"
                    + " create table dates(at timestamp, d date, t time, zoned timestamp)");
            PreparedStatement insert =
                    connection.prepareStatement("insert into dates values (?, ?, ?, ?)");
            insert.setTimestamp(1, at);
            insert.setDate(2, Date.valueOf("1985-06-01"));
            insert.setTime(3, Time.valueOf("12:30:15"));
            insert.setTimestamp(4, at, tokyo);
            insert.execute();
            ResultSet row = connection.createStatement().executeQuery("select * from dates");
            row.next();
            for (int i = 0; i < stored.length; i++) {
                Tests.equal(stored[i], row.getObject(i + 1, Object.class));
            }
            Tests.equal(at, row.getObject(1));
            Tests.equal(Date.valueOf("1985-06-01"), row.getDate(2));
            Tests.equal(LocalDate.of(1985, 6, 1), row.getObject(2, LocalDate.class));
            Tests.equal(Time.valueOf("12:30:15"), row.getTime(3));
            Tests.equal(at, row.getTimestamp(4, tokyo));
            PreparedStatement purge = connection.prepareStatement("delete from dates where at < ?");
            purge.setTimestamp(1, at);
            Tests.equal(0, purge.executeUpdate());
            purge.setTimestamp(1, new Timestamp(at.getTime() + 1000));
            Tests.equal(1, purge.executeUpdate());
        }
    }

    private static void numbersAsDates() throws SQLException {
        try (Connection connection = connect()) {
            run(connection, "create table epochs(at timestamp);"
                    + " insert into epochs values (172058400000)");
            ResultSet row = connection.createStatement().executeQuery("select at from epochs");
            row.next();
            for (Class<?> type : List.of(Timestamp.class, Date.class, Time.class, Instant.class,
                    LocalDate.class, LocalDateTime.class, LocalTime.class)) {
                String said = Tests.fails(SQLDataException.class, () -> row.getObject(1, type))
                        .getMessage();
                Tests.isTrue(said.contains("date_class=integer"), said);
            }
            Tests.fails(SQLDataException.class, () -> row.getTimestamp(1, Calendar.getInstance()));
            Tests.fails(SQLDataException.class, () -> row.getDate(1, Calendar.getInstance()));
            Tests.equal(172058400000L, row.getObject(1));
            try (Connection stated = DriverManager.getConnection(URL + "?date_class=integer")) {
                Tests.equal(List.of(Timestamp.from(Instant.parse("1975-06-15T10:00:00Z"))),
                        ask(stated, "select at from epochs"));
            }
            run(connection, "drop table epochs");
        }
    }

    private static void textDatesAmongNumbers() throws SQLException {
        Timestamp at = new Timestamp(2000);
        String prune = "delete from events where at < ?";
        try (Connection connection = connect()) {
            run(connection, "create table events(at datetime); insert into events"
                    + " with recursive n(i) as (select 1 union all select i + 1 from n limit 2000)"
                    + " select null from n; insert into events values (1000), (2000), (3000)");
            RaftcsPreparedStatement delete =
                    connection.prepareStatement(prune).unwrap(RaftcsPreparedStatement.class);
            String said = Tests.fails(SQLDataException.class, () -> delete.setTimestamp(1, at))
                    .getMessage();
            Tests.isTrue(said.contains("\"events\".\"at\"") && said.contains("date_class"), said);
            Tests.fails(SQLDataException.class,
                    () -> delete.setDate(1, new Date(0), Calendar.getInstance()));
            Tests.fails(SQLDataException.class, () -> delete.setObject(1, at.toInstant()));
            Tests.fails(SQLDataException.class, () -> delete.setNamed("at", LocalDate.EPOCH));
            try (Connection stated = DriverManager.getConnection(URL + "?date_class=integer")) {
                PreparedStatement right = stated.prepareStatement(prune);
                right.setTimestamp(1, at);
                Tests.equal(1, right.executeUpdate());
            }
            run(connection, "delete from events; insert into events values ('1970-01-01')");
            delete.setTimestamp(1, at);
            Tests.equal(1, delete.executeUpdate());
            run(connection, "insert into events values (2440587.5)");
            try (Connection later = connect()) {
                Tests.fails(SQLDataException.class,
                        () -> later.prepareStatement(prune).setTimestamp(1, at));
            }
            run(connection, "drop table events");
        }
    }

    /** A number is the one that SQLite reads. Where SQLite would clamp or guess, it is refused. */
    private static void conversions() throws SQLException {
        String query = "select v, cast(cast(v as numeric) as integer), cast(v as real), v != 0"
                + " from (select %s v)";
        try (Connection connection = connect(); Statement each = connection.createStatement()) {
            for (String value : List.of("4611686018427387904.0", "-9223372036854775808.0", "-2.5",
                    "9007199254740993", "' 12 '", "'1e3'", "'9223372036854775807'", "x'3132'")) {
                ResultSet row = each.executeQuery(query.formatted(value));
                row.next();
                Tests.equal(row.getObject(2), row.getLong(1));
                Tests.equal(row.getObject(3), row.getDouble(1));
            }
            for (String value : List.of("'99999999999999999999'", "'1e999'", "-1e999", "1e19")) {
                ResultSet row = each.executeQuery(query.formatted(value));
                row.next();
                Tests.fails(SQLDataException.class, () -> row.getLong(1));
                Tests.equal(row.getObject(3), row.getDouble(1));
                Tests.equal(row.getBoolean(4), row.getBoolean(1));
            }
        }
    }

    private static void datesWithACalendar() throws SQLException {
        Calendar east = Calendar.getInstance(TimeZone.getTimeZone("GMT+14"));
        long midnightMs = Instant.parse("2024-02-29T10:00:00Z").toEpochMilli();
        try (Connection connection = connect();
                PreparedStatement select = connection.prepareStatement("select ?, ?")) {
            select.setDate(1, new java.sql.Date(midnightMs), east);
            select.setTime(2, new java.sql.Time(0), east);
            ResultSet row = select.executeQuery();
            row.next();
            Tests.equal("2024-03-01 14:00:00", row.getString(1) + " " + row.getString(2));
            Tests.equal(midnightMs, row.getDate(1, east).getTime());
            Tests.equal(0L, row.getTime(2, east).getTime());
        }
    }

    private static void ignoredAndReturnedRows() throws SQLException {
        try (Connection connection = connect(); Statement each = connection.createStatement()) {
            each.execute("create table tags(name unique)");
            for (String name : List.of("a", "a", "b")) {
                each.addBatch("insert or ignore into tags values ('" + name + "')");
            }
            Tests.equal(new int[] {1, 0, 1}, each.executeBatch());
            Tests.equal(List.of(1L, 2L), all(each.getGeneratedKeys()));
            Tests.equal(2, each.executeUpdate("delete from tags returning name"));
        }
    }

    private static void rowZero() throws SQLException {
        try (Connection connection = connect(); Statement each = connection.createStatement()) {
            each.execute("create table zero(id integer primary key, n)");
            each.execute("insert into zero values (0, 0)");
            Tests.equal(List.of(0L), all(each.getGeneratedKeys()));
            each.execute("delete from zero; insert into zero values (0, 0)");
            Tests.equal(List.of(0L), all(each.getGeneratedKeys()));
            for (boolean autoCommit : new boolean[] {true, false}) {
                connection.setAutoCommit(autoCommit);
                each.addBatch("delete from zero");
                each.addBatch("insert into zero values (0, 0)");
                each.addBatch("insert into zero values (1, 0)");
                each.executeBatch();
                Tests.equal(List.of(0L, 1L), all(each.getGeneratedKeys()));
            }
        }
    }

    private static void textKeys() throws SQLException {
        String insert = "insert or ignore into codes(n, note) values (?, 'returning'); -- end";
        try (Connection connection = connect(); Statement each = connection.createStatement();
                PreparedStatement add = connection.prepareStatement(insert, new String[] {"id"})) {
            each.execute("create table codes(n unique, note,"
                    + " id text primary key default (hex(randomblob(8)))) without rowid");
            connection.setAutoCommit(false);
            for (int n : new int[] {1, 1, 2}) {
                add.setInt(1, n);
                add.addBatch();
            }
            Tests.equal(new int[] {1, 0, 1}, add.executeBatch());
            List<Object> keys = new ArrayList<>(all(add.getGeneratedKeys()));
            connection.setAutoCommit(true);
            Tests.equal(false, each.execute("insert into codes(n) values (3), (4)", new int[] {3}));
            Tests.equal(2, each.getUpdateCount());
            keys.addAll(all(each.getGeneratedKeys()));
            Tests.equal(all(each.executeQuery("select id from codes order by n")), keys);
            each.execute("insert into codes(n) values (5)", Statement.RETURN_GENERATED_KEYS);
            Tests.equal(List.of(), all(each.getGeneratedKeys()));
        }
    }

    private static void batchesAndKeys() throws SQLException {
        try (Connection connection = connect()) {
            run(connection, "create table items(id integer primary key, name text unique)");
            try (PreparedStatement insert = connection.prepareStatement(
                    "insert into items(name) values (?)", Statement.RETURN_GENERATED_KEYS)) {
                for (String name : List.of("tea", "milk", "rice")) {
                    insert.setString(1, name);
                    insert.addBatch();
                }
                Tests.equal(new int[] {1, 1, 1}, insert.executeBatch());
                Tests.equal(List.of(1L, 2L, 3L), all(insert.getGeneratedKeys()));
                Tests.equal(new int[0], insert.executeBatch());
                insert.setString(1, "salt");
                insert.addBatch();
                insert.setString(1, "tea");
                insert.addBatch();
                BatchUpdateException refusal =
                        Tests.fails(BatchUpdateException.class, insert::executeBatch);
                Tests.equal(2067, refusal.getErrorCode());
            }
            Tests.equal(List.of(3L), ask(connection, "select count(*) from items"));
            SQLException refusal = Tests.fails(SQLIntegrityConstraintViolationException.class,
                    () -> run(connection, "insert into items(name) values ('tea')"));
            Tests.equal("23505", refusal.getSQLState());
        }
    }

    private static void failedBatchInTransaction() throws SQLException {
        // The member keeps the steps of a long transaction. Those of a short one are resent.
        for (int padding : new int[] {0, 5000}) {
            try (Connection connection = connect(); PreparedStatement insert =
                    connection.prepareStatement("insert into atomic values (?)")) {
                run(connection, "drop table if exists atomic; create table atomic(n unique)");
                connection.setAutoCommit(false);
                run(connection, "insert into atomic values (1" + " ".repeat(padding) + ")");
                for (int n : new int[] {2, 3, 1, 4}) {
                    insert.setInt(1, n);
                    insert.addBatch();
                }
                Tests.fails(BatchUpdateException.class, insert::executeBatch);
                Tests.equal(List.of(1L), ask(connection, "select n from atomic"));
                run(connection, "insert into atomic values (2)");
                Tests.fails(SQLException.class,
                        () -> run(connection, "delete from atomic; drop table missing"));
                connection.commit();
                Tests.equal(List.of(1L, 2L), ask(connection, "select n from atomic order by n"));
            }
        }
    }

    private static void names() throws SQLException {
        try (Connection connection = connect()) {
            run(connection, "create table named(name text, luck int)");
            PreparedStatement insert =
                    connection.prepareStatement("insert into named values (?, random())");
            RaftcsPreparedStatement own = insert.unwrap(RaftcsPreparedStatement.class);
            for (int i = 0; i < 2; i++) {
                for (String name : List.of("tea", "milk")) {
                    insert.setString(1, name);
                    insert.addBatch();
                }
                own.setCommandName("batch-1");
                Tests.equal(new int[] {1, 1}, insert.executeBatch());
            }
            Tests.equal(1, insert.executeUpdate()); // the key applied to one execution only
            Tests.equal(List.of(3L), ask(connection, "select count(*) from named"));
            connection.setAutoCommit(false);
            own.setCommandName("batch-2");
            Tests.equal(21, Tests.fails(SQLException.class, insert::executeUpdate).getErrorCode());
            connection.setAutoCommit(true);
            RaftcsPreparedStatement select = connection.prepareStatement("select 1")
                    .unwrap(RaftcsPreparedStatement.class);
            select.setCommandName("batch-2");
            Tests.equal(21, Tests.fails(SQLException.class, select::executeQuery).getErrorCode());
        }
    }

    private static void idempotencyKeyUnderWriteLock() throws Exception {
        try (Connection writer = connect();
                Connection holder =
                        DriverManager.getConnection(URL + "?transaction_mode=immediate")) {
            run(writer, "create table locked(n int)");
            RaftcsPreparedStatement insert =
                    writer.prepareStatement("insert into locked select count(*) from locked")
                            .unwrap(RaftcsPreparedStatement.class);
            holder.setAutoCommit(false);
            run(holder, "insert into locked values (0)");
            run(writer, "pragma busy_timeout = 0");
            insert.setCommandName("locked-1");
            Tests.equal(5, Tests.fails(SQLException.class, insert::executeUpdate).getErrorCode());
            run(writer, "pragma busy_timeout = 60000");
            insert.setCommandName("locked-1");
            FutureTask<Integer> waiting = new FutureTask<>(insert::executeUpdate);
            new Thread(waiting).start();
            Tests.fails(TimeoutException.class, () -> waiting.get(500, TimeUnit.MILLISECONDS));
            holder.commit();
            Tests.equal(1, waiting.get());
            insert.setCommandName("locked-1");
            Tests.equal(1, insert.executeUpdate());
            Tests.equal(List.of(0L, 1L), ask(writer, "select n from locked"));
        }
    }

    private static void transactions() throws SQLException {
        try (Connection connection = connect(); Connection other = connect()) {
            run(connection, "create table steps(n integer primary key)");
            Tests.fails(SQLException.class, connection::commit);
            connection.setAutoCommit(false);
            run(connection, "insert into steps values (1)");
            Savepoint mark = connection.setSavepoint("a \"mark\"");
            run(connection, "insert into steps values (2)");
            connection.rollback(mark);
            Tests.equal(List.of(), ask(other, "select n from steps"));
            connection.setAutoCommit(true); // this commits
            Tests.equal(List.of(1L), ask(other, "select n from steps"));

            connection.setAutoCommit(false);
            run(connection, "insert into steps values (3)");
            Tests.fails(SQLException.class,
                    () -> run(connection, "insert or rollback into steps values (1)"));
            // Without this error, the statement would commit on its own.
            Tests.equal("25P02", Tests.fails(SQLException.class,
                    () -> run(connection, "insert into steps values (4)")).getSQLState());
            Tests.fails(SQLException.class, connection::commit);
            Tests.equal(List.of(1L), ask(connection, "select n from steps"));
            connection.rollback();

            connection.setReadOnly(true);
            Tests.fails(SQLException.class, () -> run(connection, "delete from steps"));
            Tests.equal(List.of(1L), ask(connection, "select n from steps"));
        }
    }

    private static void secondCommit() throws SQLException {
        try (Connection connection = connect(); Connection other = connect()) {
            run(other, "create table owner(id integer primary key);"
                    + "create table pet(o references owner deferrable initially deferred)");
            connection.setAutoCommit(false);
            run(connection, "insert into pet values (1)");
            Tests.fails(SQLIntegrityConstraintViolationException.class, connection::commit);
            run(other, "insert into owner values (1)");
            connection.commit();
            run(connection, "insert into pet values (2)");
            Tests.fails(SQLIntegrityConstraintViolationException.class, connection::commit);
            run(connection, "insert into owner values (2)");
            Tests.fails(SQLException.class, connection::commit);
            Tests.fails(SQLException.class, connection::commit);
            connection.rollback();
            connection.commit();
            Tests.equal(List.of(1L), ask(other, "select o from pet"));
        }
    }

    private static void together() throws Exception {
        try (Connection connection = connect()) {
            run(connection, "create table sum(n integer); insert into sum values (0)");
            List<Thread> threads = IntStream.range(0, 4).mapToObj(i -> new Thread(() -> {
                try (Connection own = connect()) {
                    for (int each = 0; each < 10; each++) {
                        Transactions.run(own, JdbcTest::addOne);
                    }
                } catch (SQLException error) {
                    error.printStackTrace();
                }
            })).toList();
            threads.forEach(Thread::start);
            for (Thread thread : threads) {
                thread.join();
            }
            Tests.equal(List.of(40L), ask(connection, "select n from sum"));
        }
    }

    private static long addOne(Connection connection) throws SQLException {
        long sum = (long) ask(connection, "select n from sum").get(0) + 1;
        run(connection, "update sum set n = " + sum);
        return sum;
    }

    /** No server answers, so an interrupted call was not applied or has an unknown outcome. */
    private static void givingUp() throws Exception {
        String silent = "jdbc:raftcs:127.0.0.1:1/sql?timeout=60";
        try (Connection connection = DriverManager.getConnection(silent);
                Statement statement = connection.createStatement()) {
            statement.setQueryTimeout(1);
            Tests.fails(SQLTimeoutException.class, () -> statement.execute("select 1"));
            statement.setQueryTimeout(0);
            Thread.currentThread().interrupt();
            SQLException error =
                    Tests.fails(SQLException.class, () -> statement.execute("select 1"));
            Tests.isTrue(Thread.interrupted(), "the thread is still interrupted");
            Tests.equal("57014", error.getSQLState());
            Tests.isTrue(!(error instanceof OutcomeUnknownSqlException), "it was not sent");
            Thread canceller = new Thread(() -> {
                try {
                    Thread.sleep(100);
                    statement.cancel();
                } catch (InterruptedException | SQLException unexpected) {
                    unexpected.printStackTrace();
                }
            });
            canceller.start();
            Tests.fails(SQLException.class, () -> statement.execute("delete from t"));
            canceller.join();
        }
    }

    private static void metadata() throws SQLException {
        try (Client client = new Client();
                Connection connection = RaftcsDataSource.of(client, "sql").getConnection()) {
            run(connection, "create table parent(id integer primary key, a_b text not null);"
                    + " create table child(x int, y varchar(20) default 'z',"
                    + " p integer references parent on delete cascade, primary key (y, x));"
                    + " create view both as select * from parent, child");
            var data = connection.getMetaData();
            Tests.equal("SQLite", data.getDatabaseProductName());
            Tests.isTrue(data.getDatabaseMajorVersion() == 3, "the version is 3.x");
            Tests.equal(List.of(List.of("parent", "TABLE")),
                    all(data.getTables(null, null, "%rent", new String[] {"TABLE"}),
                            "TABLE_NAME", "TABLE_TYPE"));
            Tests.equal(List.of(List.of("both")),
                    all(data.getTables(null, null, "bot_", null), "TABLE_NAME"));
            Tests.equal(List.of(List.of("a_b", (long) Types.VARCHAR, "NO")),
                    all(data.getColumns(null, null, "parent", "a\\_%"),
                            "COLUMN_NAME", "DATA_TYPE", "IS_NULLABLE"));
            Tests.equal(List.of(List.of("x", 2L), List.of("y", 1L)),
                    all(data.getPrimaryKeys(null, null, "child"), "COLUMN_NAME", "KEY_SEQ"));
            List<Object> keys = List.of(List.of("parent", "id", "child", "p", 0L));
            String[] names = {
                "PKTABLE_NAME", "PKCOLUMN_NAME", "FKTABLE_NAME", "FKCOLUMN_NAME", "DELETE_RULE"};
            Tests.equal(keys, all(data.getImportedKeys(null, null, "child"), names));
            Tests.equal(keys, all(data.getExportedKeys(null, null, "parent"), names));
            Tests.equal(List.of(List.of("y", 0L), List.of("x", 0L)),
                    all(data.getIndexInfo(null, null, "child", true, true),
                            "COLUMN_NAME", "NON_UNIQUE"));
            Tests.equal(List.of(), all(data.getSchemas()));
            Tests.isTrue(all(data.getTypeInfo()).contains("TEXT"), "there is a type TEXT");
        }
    }

    public static void main(String[] arguments) {
        Tests.test("what a URL may say", JdbcTest::addresses);
        Tests.test("dates are stored as the URL says", JdbcTest::dateOptions);
        Tests.test("a number is no date without its unit", JdbcTest::numbersAsDates);
        Tests.test("a date is refused among numeric dates", JdbcTest::textDatesAmongNumbers);
        Tests.test("numbers are converted as by SQLite", JdbcTest::conversions);
        Tests.test("values keep what they are", JdbcTest::values);
        Tests.test("a batch takes effect together, and its keys are known",
                JdbcTest::batchesAndKeys);
        Tests.test("a failed batch leaves nothing in its transaction",
                JdbcTest::failedBatchInTransaction);
        Tests.test("a name is for one run outside of a transaction", JdbcTest::names);
        Tests.test("a statement waits for the write lock and keeps its idempotency key",
                JdbcTest::idempotencyKeyUnderWriteLock);
        Tests.test("nothing takes effect outside a transaction that is wanted",
                JdbcTest::transactions);
        Tests.test("a second commit commits or throws", JdbcTest::secondCommit);
        Tests.test("transactions that meet are repeated", JdbcTest::together);
        Tests.test("a statement can be given up", JdbcTest::givingUp);
        Tests.test("what tools ask for first", JdbcTest::metadata);
        Tests.test("a date is that of its calendar", JdbcTest::datesWithACalendar);
        Tests.test("ignored rows have no key, and RETURNING has a count",
                JdbcTest::ignoredAndReturnedRows);
        Tests.test("the row id 0 is a key", JdbcTest::rowZero);
        Tests.test("requested key columns may be text", JdbcTest::textKeys);
        Tests.end();
    }
}
