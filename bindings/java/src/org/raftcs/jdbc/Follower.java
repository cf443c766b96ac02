package org.raftcs.jdbc;

import java.lang.ref.Cleaner;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reader;
import org.raftcs.Reply;
import org.raftcs.Request;
import org.raftcs.Status;
import org.raftcs.internal.Cleanups;
import org.raftcs.internal.Native;
import org.raftcs.internal.Packer;

/**
 * The changes of tables as others commit them, each once and in order:
 *
 * <pre>{@code
 * try (Follower changes = Follower.of(connection, "stock")) {
 *     while (true) {
 *         RowChange change = changes.next();
 *         System.out.println(change.kind() + " " + change.row());
 *     }
 * }
 * }</pre>
 *
 * <p>It has a session of its own, which ends with the last connection of the same data source. The
 * library knows where a follower is among the changes, and says what is to be sent; here it is
 * sent. One thread at a time reads, and any may close it.
 */
public final class Follower implements AutoCloseable {
    private static final int COMMAND = 1;
    private static final int NEWS = 3;
    private static final int CHANGES = 4;
    private static final int FAILED = 5;
    private static final long FROM_NOW_ON = -1;

    private final Client client;
    private final String service;
    private final long handle;
    private final Cleaner.Cleanable life;
    private final Queue<RowChange> ready = new ArrayDeque<>();
    private Reader<Request> requests;
    private CompletableFuture<Optional<Request>> news; // the next one, while it is waited for
    private boolean hasBegun;
    private boolean isClosed;

    private Follower(Protocol protocol, long since, String... tables) throws SQLException {
        service = protocol.service();
        long made = Native.sqlFollow(Native.text(service), Packer.pack((Object[]) tables), since);
        if (made < 0) {
            throw failure(Status.of((int) made), "");
        }
        handle = made;
        life = Cleanups.register(this, () -> Native.sqlFollowEnd(made));
        client = protocol.client().companion();
        requests = new Reader<>(client.requests());
    }

    /** The changes of these tables, or without names of all, from now on. */
    public static Follower of(Connection connection, String... tables) throws SQLException {
        return since(connection, FROM_NOW_ON, tables);
    }

    /** Each change after the one with this version. */
    public static Follower since(Connection connection, long version, String... tables)
            throws SQLException {
        RaftcsConnection own = connection.unwrap(RaftcsConnection.class);
        Follower made = new Follower(own.protocol(), version, tables);
        try {
            made.begin(own.options());
        } catch (SQLException error) {
            made.close();
            throw error;
        }
        return made;
    }

    private synchronized void begin(CallOptions options) throws SQLException {
        while (!hasBegun) {
            Optional<RaftcsException> failure = step(options, Long.MAX_VALUE);
            if (failure.isPresent()) {
                throw failure(failure.get().status(), failure.get().sentence());
            }
        }
    }

    /** Waits for the next change. */
    public RowChange next() throws SQLException {
        return next(Long.MAX_VALUE).orElseThrow();
    }

    /** Waits for the next change; nothing if none has come in time. */
    public Optional<RowChange> next(Duration timeout) throws SQLException {
        return next(timeout.toNanos());
    }

    private synchronized Optional<RowChange> next(long patience) throws SQLException {
        long begin = System.nanoTime();
        while (ready.isEmpty()) {
            long left = patience == Long.MAX_VALUE ? patience
                    : patience - (System.nanoTime() - begin);
            if (left <= 0) {
                return Optional.empty();
            }
            step(patience == Long.MAX_VALUE ? CallOptions.DEFAULTS.withoutTimeout()
                    : CallOptions.DEFAULTS.withTimeout(Duration.ofNanos(left)), left);
        }
        return Optional.of(ready.remove());
    }

    /** Does what the library says next; how its message has failed, if it has. */
    private Optional<RaftcsException> step(CallOptions options, long left) throws SQLException {
        if (isClosed) {
            throw Errors.closed("follower");
        }
        long[] row = new long[4]; // next, wait_ms, has_begun, code
        byte[][] bytes = new byte[2][];
        int status = Native.sqlFollowNext(handle, row, bytes);
        if (status != Status.OK.code()) {
            throw failure(Status.of(status), "");
        }
        boolean isBeginning = !hasBegun;
        hasBegun = row[2] != 0;
        int next = (int) row[0];
        if (next == CHANGES) {
            ready.addAll(RowChange.of(bytes[0]));
        } else if (next == FAILED) {
            String text = new String(bytes[1], StandardCharsets.UTF_8);
            throw row[3] > 0 ? Errors.refusal((int) row[3], text)
                    : failure(Status.of((int) row[3]), text);
        } else if (isBeginning && hasBegun) {
            return Optional.empty(); // whoever has begun need not wait for this one: it comes again
        } else if (next == NEWS) {
            listen(Math.min(TimeUnit.MILLISECONDS.toNanos(row[1]), left));
        } else {
            return send(next == COMMAND, bytes[0], row[1], options);
        }
        return Optional.empty();
    }

    /** Waits for the word of the service that there is something to read. */
    private void listen(long nanos) throws SQLException {
        news = news == null ? requests.nextAsync() : news;
        try {
            if (news.get(nanos, TimeUnit.NANOSECONDS).isEmpty()) {
                throw Errors.closed("follower");
            }
            Native.sqlFollowHeard(handle);
            news = null;
        } catch (TimeoutException error) {
            // It is kept: what comes while something else is done is heard, too.
        } catch (ExecutionException error) { // the session was lost
            news = null;
            requests = new Reader<>(client.requests());
            reopen();
        } catch (InterruptedException error) {
            throw interrupted();
        }
    }

    private Optional<RaftcsException> send(
            boolean isCommand, byte[] message, long waitMs, CallOptions options)
            throws SQLException {
        try {
            Thread.sleep(waitMs);
            Reply reply =
                    (isCommand
                                    ? client.submit(service, message, options)
                                    : client.query(service, message, options))
                            .get();
            answer(Status.OK, reply.appCode(), reply.data(), "");
            return Optional.empty();
        } catch (InterruptedException error) {
            throw interrupted();
        } catch (ExecutionException error) {
            RaftcsException cause = (RaftcsException) error.getCause();
            if (cause.status() == Status.SESSION_EXPIRED) {
                reopen();
                return Optional.empty();
            }
            answer(cause.status(), 0, new byte[0], cause.sentence());
            return Optional.of(cause);
        }
    }

    private void answer(Status status, int appCode, byte[] data, String text) {
        Native.sqlFollowAnswer(
                handle, status.code(), Outcome.NOT_APPLIED.ordinal(), appCode, data,
                (text + '\0').getBytes(StandardCharsets.UTF_8));
    }

    /** The service tells a session, and this one has ended. */
    private void reopen() throws SQLException {
        Native.sqlFollowLost(handle);
        try {
            client.reopen();
        } catch (RaftcsException error) {
            throw Errors.of(error);
        }
    }

    private static SQLException interrupted() {
        Thread.currentThread().interrupt();
        return failure(Status.CANCELLED, "the thread was interrupted");
    }

    /** What only asks changes nothing. */
    private static SQLException failure(Status status, String text) {
        return Errors.of(RaftcsException.of(status, Outcome.NOT_APPLIED, text));
    }

    /** Ends it, and what another thread waits for. */
    @Override
    public void close() {
        client.closeAsync(); // nobody waits: there may be no server to hear of it
        synchronized (this) {
            isClosed = true;
            life.clean();
        }
    }
}
