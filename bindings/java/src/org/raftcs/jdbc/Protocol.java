package org.raftcs.jdbc;

import java.lang.ref.Cleaner;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reply;
import org.raftcs.Status;
import org.raftcs.internal.Cleanups;
import org.raftcs.internal.Native;
import org.raftcs.internal.Stoppable;

/**
 * The talk of one connection with a service. The library knows the rules of transactions, and says
 * what is to be sent; here it is sent.
 *
 * <p>What must hold:
 *
 * <ol>
 *   <li>One call at a time: the library expects the answer to its last message before another call.
 *   <li>It gets one for each message, also if the client refuses to send it. What it sends after a
 *       message that has failed is for others, such as giving a lock back: the program's time limit
 *       is not for that.
 * </ol>
 */
final class Protocol {
    /** What a program has looked at. In a transaction, only that can be a conflict. */
    static final int SAW_END = 1;

    static final int SAW_LAST_ID = 2;
    static final int SAW_CHANGES = 4;
    static final int SAW_ENOUGH = 8;

    static final int MODE_ATOMIC = 0;
    static final int MODE_IMPLICIT = 3;

    private static final CallOptions FOR_OTHERS =
            CallOptions.DEFAULTS.withTimeout(Duration.ofSeconds(1));

    private final Client client;
    private final String service;
    private final boolean isStale;
    private final Cleaner.Cleanable life;
    private long handle;
    private long transaction; // that is open; 0: none
    private long begun; // so many
    private volatile Stoppable underWay;

    Protocol(Client client, String service, boolean isStale) throws SQLException {
        this.client = client;
        this.service = service;
        this.isStale = isStale;
        Native.text(service); // which refuses what no call would take
        long made = Native.sqlCreate(0);
        if (made < 0) {
            throw Errors.refusal((int) made, "no memory for a connection");
        }
        handle = made;
        life = Cleanups.register(this, () -> Native.sqlDestroy(made));
    }

    /** Another connection to the same service. */
    Protocol sibling() throws SQLException {
        return new Protocol(client, service, isStale);
    }

    Client client() {
        return client;
    }

    String service() {
        return service;
    }

    /** Runs statements, packed as raftcs_sql_protocol_run wants them. */
    Turn run(byte[] statements, CallOptions options) throws SQLException {
        return run(statements, MODE_ATOMIC, options);
    }

    /** The same with a raftcs_sql_mode. */
    synchronized Turn run(byte[] statements, int mode, CallOptions options) throws SQLException {
        checkOpen();
        Turn first =
                Turn.of(
                        Outcome.NOT_APPLIED,
                        (row, bytes) -> Native.sqlRun(handle, statements, mode, row, bytes, null));
        return talk(first, options);
    }

    /** The same for what changes something outside of a transaction, once under this name. */
    synchronized Turn runNamed(String name, byte[] statements, CallOptions options)
            throws SQLException {
        checkOpen();
        byte[][] same = new byte[1][];
        Turn first =
                Turn.of(
                        Outcome.NOT_APPLIED,
                        (row, bytes) ->
                                Native.sqlRun(handle, statements, MODE_ATOMIC, row, bytes, same));
        // Without it the text is refused, and nothing is sent.
        CallOptions named = same[0] == null ? options : options.withName(name).withSame(same[0]);
        return talk(first, options, named);
    }

    /** The next part of a large result. */
    synchronized Turn more(long result, CallOptions options) throws SQLException {
        checkOpen();
        Turn first =
                Turn.of(
                        Outcome.NOT_APPLIED,
                        (row, bytes) -> Native.sqlMore(handle, result, row, bytes));
        return talk(first, options);
    }

    /** The program has looked at so many rows of a result, and at what the flags say. */
    synchronized void saw(long result, long rows, int flags) {
        if (handle != 0) {
            Native.sqlSaw(handle, result, rows, flags);
        }
    }

    /** The number of the transaction that is open, or 0. */
    synchronized long transaction() {
        return transaction;
    }

    /** Ends what another thread waits for. */
    void stop() {
        Stoppable found = underWay;
        if (found != null) {
            found.stop();
        }
    }

    synchronized void close() {
        handle = 0;
        life.clean();
    }

    private void checkOpen() throws SQLException {
        if (handle == 0) {
            throw Errors.closed("connection");
        }
    }

    private Turn talk(Turn first, CallOptions options) throws SQLException {
        return talk(first, options, options);
    }

    /** Messages that wait for the write lock must not have the command's idempotency key. */
    private Turn talk(Turn first, CallOptions options, CallOptions named) throws SQLException {
        Turn turn = first;
        RaftcsException failure = null;
        boolean isInterrupted = false;
        while (turn.next() != Turn.DONE) {
            try {
                pause(turn.waitMs());
                CallOptions own = turn.takesName() ? named : options;
                Reply reply = send(turn, failure == null ? own : FOR_OTHERS);
                turn = answer(reply, turn.next() == Turn.COMMAND);
            } catch (RaftcsException error) {
                isInterrupted |= Thread.interrupted(); // which is not meant for what comes now
                failure = failure == null ? error : failure;
                turn = answer(error);
            }
        }
        if (isInterrupted) {
            Thread.currentThread().interrupt();
        }
        if (!turn.isInTransaction()) {
            transaction = 0;
        } else if (transaction == 0) {
            begun++;
            transaction = begun;
        }
        return checked(turn);
    }

    private static Turn checked(Turn turn) throws SQLException {
        if (turn.code() > 0) {
            throw Errors.refusal(turn.code(), turn.text());
        }
        if (turn.code() < 0) {
            Outcome outcome = Outcome.values()[turn.outcome()];
            throw Errors.of(RaftcsException.of(Status.of(turn.code()), outcome, turn.text()));
        }
        return turn;
    }

    private static void pause(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt(); // then the next message is stopped
        }
    }

    private Reply send(Turn turn, CallOptions options) {
        if (turn.next() == Turn.COMMAND) {
            return await(client.submit(service, turn.data(), options));
        }
        boolean mayBeBehind = isStale && !turn.isInTransaction();
        return await(
                client.query(
                        service, turn.data(), mayBeBehind ? options.withStaleReads() : options));
    }

    /** To interrupt the thread ends the operation; its event says then what became of it. */
    private Reply await(CompletableFuture<Reply> call) {
        underWay = (Stoppable) call;
        boolean isInterrupted = false;
        try {
            while (true) {
                try {
                    return call.get();
                } catch (InterruptedException error) {
                    isInterrupted = true;
                    underWay.stop();
                } catch (ExecutionException error) {
                    throw (RaftcsException) error.getCause();
                }
            }
        } finally {
            underWay = null;
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    private Turn answer(Reply reply, boolean isCommand) throws SQLException {
        Outcome outcome = isCommand ? Outcome.APPLIED : Outcome.NOT_APPLIED;
        return answer(Status.OK, outcome, reply.appCode(), reply.data(), "");
    }

    private Turn answer(RaftcsException error) throws SQLException {
        return answer(error.status(), error.outcome(), 0, new byte[0], error.sentence());
    }

    private Turn answer(Status status, Outcome outcome, int appCode, byte[] data, String text)
            throws SQLException {
        byte[] sentence = (text + '\0').getBytes(StandardCharsets.UTF_8);
        return Turn.of(
                outcome,
                (row, bytes) ->
                        Native.sqlAnswer(
                                handle, status.code(), outcome.ordinal(), appCode, data, sentence,
                                row, bytes));
    }
}
