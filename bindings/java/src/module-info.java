/** A client of raftcs, replicated state machines as a service, and a JDBC driver. */
module org.raftcs {
    requires transitive java.sql;

    exports org.raftcs;
    exports org.raftcs.jdbc;
    exports org.raftcs.service;

    provides java.sql.Driver with
            org.raftcs.jdbc.RaftcsDriver;
}
