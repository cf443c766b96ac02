// Databases.java: the SQL verbs, implemented with JDBC.
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.raftcs.Status;
import org.raftcs.jdbc.Follower;
import org.raftcs.jdbc.OutcomeUnknownSqlException;
import org.raftcs.jdbc.RaftcsDataSource;
import org.raftcs.jdbc.RaftcsPreparedStatement;
import org.raftcs.jdbc.RowChange;
import org.raftcs.jdbc.Transactions;

final class Databases {
    /** A connection, and its last statement. */
    private static final class Database {
        final Connection connection;
        PreparedStatement last;
        String nextName; // the next command's idempotency key, or null
        Follower changes;

        Database(Connection connection) {
            this.connection = connection;
        }
    }

    private final Map<String, Database> open = new HashMap<>();

    Databases(Runner runner) {
        runner.act("sqlopen", words -> open.put(words.get(0), new Database(RaftcsDataSource.of(
                runner.client, words.size() > 1 ? words.get(1) : "sql").getConnection())));
        add(runner, "sql", Databases::run);
        add(runner, "sqlfirst", Databases::first);
        runner.verbs.put("sqlnamed", words -> {
            Database database = open.get(words.get(1));
            database.nextName = words.get(0);
            return runner.verbs.get("sql").run(words.subList(1, words.size()));
        });
        add(runner, "sqlcount", Databases::count);
        add(runner, "sqlid", (database, words) -> lastId(database));
        add(runner, "sqltogether", (database, words) -> {
            try (Statement statement = database.connection.createStatement()) {
                statement.executeUpdate(String.join(" ", words).replace('|', ';'));
            }
            return "ok";
        });
        add(runner, "sqlbegin", (database, words) -> {
            database.connection.setAutoCommit(false);
            return "ok";
        });
        add(runner, "sqlcommit", (database, words) -> {
            try {
                database.connection.commit();
            } finally {
                database.connection.setAutoCommit(true);
            }
            return "ok";
        });
        add(runner, "sqlrollback", (database, words) -> {
            database.connection.rollback();
            database.connection.setAutoCommit(true);
            return "ok";
        });
        add(runner, "sqladd", Databases::add);
        add(runner, "sqlfollow", (database, words) -> {
            String[] tables = words.subList(1, words.size()).toArray(String[]::new);
            database.changes = words.get(0).equals("-") ? Follower.of(database.connection, tables)
                    : Follower.since(database.connection, Long.parseLong(words.get(0)), tables);
            return "ok";
        });
        add(runner, "sqltold", (database, words) -> told(database.changes.next()));
        add(runner, "sqltoldall", Databases::toldAll);
        add(runner, "sqlunfollow", (database, words) -> {
            database.changes.close();
            return "ok";
        });
    }

    private interface Act {
        String run(Database database, List<String> words) throws SQLException;
    }

    private void add(Runner runner, String verb, Act act) {
        runner.verbs.put(verb, words -> {
            try {
                return act.run(open.get(words.get(0)), words.subList(1, words.size()));
            } catch (SQLException error) {
                return failure(error);
            }
        });
    }

    private static String failure(SQLException error) {
        if (error.getErrorCode() > 0) {
            return "refused " + error.getErrorCode();
        }
        boolean isUnknown = error instanceof OutcomeUnknownSqlException;
        return "error " + Status.of(error.getErrorCode())
                + (isUnknown ? " unknown" : " not_applied");
    }

    private static String run(Database database, List<String> words) throws SQLException {
        int at = words.indexOf(";");
        List<String> texts = at < 0 ? words : words.subList(0, at);
        String sql = String.join(" ", texts.stream().map(Words::text).toList());
        database.last = database.connection.prepareStatement(sql);
        for (int i = at + 1; at >= 0 && i < words.size(); i++) {
            bind(database.last, i - at, words.get(i));
        }
        if (database.nextName != null) {
            database.last.unwrap(RaftcsPreparedStatement.class).setCommandName(database.nextName);
            database.nextName = null;
        }
        if (!database.last.execute()) {
            return "changes " + database.last.getUpdateCount();
        }
        List<String> rows = new ArrayList<>();
        try (ResultSet result = database.last.getResultSet()) {
            while (result.next()) {
                rows.add(row(result));
            }
        }
        return rows.isEmpty() ? "none" : String.join(" ", rows);
    }

    /** Binds i:5, r:1.5, t:text, b:bytes or -, with an optional name= prefix. */
    private static void bind(PreparedStatement statement, int i, String word) throws SQLException {
        int name = word.indexOf('=');
        String value = word.substring(name + 1);
        Object found = value.equals("-") ? null : switch (value.charAt(0)) {
            case 'i' -> Long.valueOf(value.substring(2));
            case 'r' -> Double.valueOf(value.substring(2));
            case 't' -> Words.text(value.substring(2));
            default -> Words.value(value.substring(2));
        };
        if (name < 0) {
            statement.setObject(i, found);
        } else {
            statement.unwrap(RaftcsPreparedStatement.class)
                    .setNamed(word.substring(0, name), found);
        }
    }

    private static String row(ResultSet result) throws SQLException {
        List<String> values = new ArrayList<>();
        for (int i = 1; i <= result.getMetaData().getColumnCount(); i++) {
            values.add(word(result.getObject(i)));
        }
        return String.join(",", values);
    }

    private static String word(Object value) {
        if (value == null) {
            return "-";
        } else if (value instanceof Long) {
            return "i:" + value;
        } else if (value instanceof Double) {
            return "r:" + value;
        } else if (value instanceof byte[] bytes) {
            return "b:" + Words.word(bytes);
        }
        return "t:" + Words.word(((String) value).getBytes(StandardCharsets.UTF_8));
    }

    private static String first(Database database, List<String> words) throws SQLException {
        try (Statement statement = database.connection.createStatement();
                ResultSet result = statement.executeQuery(String.join(" ", words))) {
            return result.next() ? row(result) : "none";
        }
    }

    private static String count(Database database, List<String> words) throws SQLException {
        long count = 0;
        long sum = 0;
        try (Statement statement = database.connection.createStatement();
                ResultSet result = statement.executeQuery(String.join(" ", words))) {
            for (; result.next(); count++) {
                sum += result.getLong(1);
            }
        }
        return count + " " + sum;
    }

    /** Returns the generated key in a transaction, and asks the connection outside one. */
    private static String lastId(Database database) throws SQLException {
        if (!database.connection.getAutoCommit()) {
            try (ResultSet keys = database.last.getGeneratedKeys()) {
                keys.next();
                return keys.getString(1);
            }
        }
        return first(database, List.of("select last_insert_rowid()")).substring(2);
    }

    private static String told(RowChange change) {
        String kind = change.kind().name().toLowerCase();
        if (change.kind() == RowChange.Kind.LOST) {
            return kind;
        }
        List<String> row = new ArrayList<>();
        change.row().forEach((name, value) -> row.add(name + "=" + word(value)));
        String end = change.version() == change.last() ? "end" : "more";
        return String.join(" ", kind, change.table(), String.join(",", row),
                String.valueOf(change.version()), end);
    }

    private static String toldAll(Database database, List<String> words) throws SQLException {
        long first = (long) database.changes.next().row().get("n");
        long last = first;
        for (int i = Integer.parseInt(words.get(0)); i > 1; i--) {
            long n = (long) database.changes.next().row().get("n");
            if (n != ++last) {
                return "not in order: " + n;
            }
        }
        return first + " " + last;
    }

    private static String add(Database database, List<String> words) throws SQLException {
        for (int i = 0; i < Integer.parseInt(words.get(0)); i++) {
            Transactions.run(database.connection, connection -> {
                try (Statement statement = connection.createStatement();
                        PreparedStatement update =
                                connection.prepareStatement("update counter set n = ?")) {
                    ResultSet result = statement.executeQuery("select n from counter");
                    result.next();
                    update.setLong(1, result.getLong(1) + 1);
                    return update.executeUpdate();
                }
            });
        }
        return "ok";
    }
}
