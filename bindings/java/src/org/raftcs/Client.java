package org.raftcs;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.raftcs.internal.Cleanups;
import org.raftcs.internal.LiveQuery;
import org.raftcs.internal.Native;

/**
 * A durable session with a cluster. Its commands take effect exactly once, and it survives changes
 * of the leader, lost connections and restarts of servers.
 *
 * <pre>{@code
 * try (Client client = new Client("127.0.0.1:7001")) {
 *     Reply reply = client.submit("counter", command).join();
 * }
 * }</pre>
 *
 * <p>It is thread-safe. Calls wait until the session is open. Their futures fail with a
 * {@link RaftcsException}. Cancelling a future cancels its operation.
 *
 * <p>Close a client, or its session lives until it expires. An unreachable client is closed by the
 * garbage collector, unless it holds a lock or an ephemeral key.
 */
public final class Client implements AutoCloseable {
    // Statuses after which connecting continues. The second set may come from a single server.
    private static final Set<Status> GOES_ON =
            Set.of(Status.TIMED_OUT, Status.BUSY, Status.NO_LEADER, Status.UNREACHABLE,
                    Status.RESOURCE_LIMIT);
    private static final Set<Status> OF_ONE_SERVER =
            Set.of(Status.WRONG_CLUSTER, Status.VERSION_MISMATCH);

    private final ClientOptions options;
    private final Link link;

    /** The state of the connection. */
    public enum State {
        /** It is closed, or its session was lost. */
        DISCONNECTED,
        /** It opens a session. */
        CONNECTING,
        /** It is reconnecting to resume its session. */
        RECONNECTING,
        /** It has a session. */
        CONNECTED
    }

    /**
     * The current state and counters of a client.
     *
     * @param leader the leader's node id, or 0 if it is unknown
     * @param outstanding the number of operations in flight
     * @param latencyUs the smoothed latency of commands, or -1 before the first
     * @param reconnects how often the client has reconnected
     * @param sessionTimeoutMs how long the session outlives its client
     * @param sessionsLost how many sessions the client had before this one
     */
    public record Info(
            State state,
            long leader,
            long outstanding,
            long latencyUs,
            long reconnects,
            long sessionTimeoutMs,
            long sessionsLost) {}

    /**
     * A live query: its current result, and then each different one. A slow reader skips to the
     * newest. An error does not end it, so ask for the next result. Only one wait may be pending.
     *
     * <p>A loop over it ends when the watch or its client is closed. It throws other errors, and a
     * {@code CancellationException} at an interrupt; another loop then continues.
     */
    public interface Watch<T> extends Iterable<T>, AutoCloseable {
        /** Waits for the next result. It throws what a call of the query throws. */
        T next() throws InterruptedException;

        /** Fails with {@link Status#TIMED_OUT} after a time, which must allow for a round trip. */
        T next(Duration timeout) throws InterruptedException;

        /** As {@link #next()}. Cancelling this future, or its orTimeout(), loses no result. */
        CompletableFuture<T> nextAsync();

        /** As {@link #next(Duration)}. */
        CompletableFuture<T> nextAsync(Duration timeout);

        /**
         * Makes a pending wait and all later ones fail with {@link Status#CANCELLED}. Any thread
         * may call it. The garbage collector closes an unreachable watch without a pending wait.
         */
        @Override
        void close();
    }

    /**
     * Starts to connect.
     *
     * @param endpoints the addresses of some or all servers; without any, those of the variable
     *     {@code RAFTCS_ENDPOINTS}
     */
    public Client(String... endpoints) {
        this(ClientOptions.of(endpoints));
    }

    /**
     * Starts to connect.
     *
     * @throws RaftcsException if a setting is wrong
     */
    public Client(ClientOptions options) {
        this.options = options;
        link = new Link(options);
        Link own = link;
        Cleanups.register(this, () -> own.close(false));
    }

    /**
     * Waits until the session is open. After the timeout the exception says why it is not, and the
     * client keeps trying.
     */
    public CompletableFuture<Void> connected(Duration timeout) {
        CompletableFuture<Void> found = new CompletableFuture<>();
        link.lookOut(() -> look(found, false), found);
        Threads.onTimeout(found, timeout, () -> look(found, true));
        return found;
    }

    private void look(CompletableFuture<Void> found, boolean isLate) {
        Status status = Status.of((int) link.use(Native::progress));
        boolean goesOn =
                GOES_ON.contains(status)
                        || OF_ONE_SERVER.contains(status) && info().state() != State.DISCONNECTED;
        if (status == Status.OK) {
            found.complete(null);
        } else if (status == Status.SESSION_REJECTED) { // the trouble is of an earlier attempt
            found.completeExceptionally(RaftcsException.refusal(status));
        } else if (!goesOn || isLate) {
            found.completeExceptionally(
                    RaftcsException.of(status, Outcome.NOT_APPLIED, link.trouble()));
        }
    }

    // ---- calls

    /** Runs a command exactly once. A refusal by the state machine is a reply like others. */
    public CompletableFuture<Reply> submit(String service, byte[] command) {
        return submit(service, command, CallOptions.DEFAULTS);
    }

    /** As {@link #submit(String, byte[])}. */
    public CompletableFuture<Reply> submit(String service, byte[] command, CallOptions with) {
        return call(false, service, command, with, Function.identity());
    }

    /** Runs a linearizable read. It sees every command that completed before it began. */
    public CompletableFuture<Reply> query(String service, byte[] query) {
        return query(service, query, CallOptions.DEFAULTS);
    }

    /** As {@link #query(String, byte[])}. */
    public CompletableFuture<Reply> query(String service, byte[] query, CallOptions with) {
        return call(true, service, query, with, Function.identity());
    }

    /**
     * As {@code query(service, query, with).join()}. With the client of an embedded node, a query
     * of an embedded table service runs on this thread, which is much faster.
     */
    public Reply queryAndWait(String service, byte[] query, CallOptions with) {
        // An earlier interrupt is meant for the caller, and must not fail the method.
        if (!options.isLocal() || Thread.currentThread().isInterrupted()) {
            return query(service, query, with).join();
        }
        long began = System.nanoTime();
        Event answer = link.queryHere(Native.text(service), query, with);
        if (answer == null) { // it may have waited for a read index
            long spentMs = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - began);
            return query(service, query, link.after(spentMs, with)).join();
        } else if (answer.status() != Status.OK) {
            throw answer.exception();
        }
        return new Reply(answer.data(), answer.appCode(), answer.index());
    }

    /**
     * Watches an encoded query of a table service; {@code Services.watch} takes a typed one.
     *
     * @param with the consistency of the first result. Its timeout is how long the cluster may fail
     *     to answer before the watch reports {@link Status#UNREACHABLE}
     * @param read converts each reply, which may be a refusal
     */
    public <T> Watch<T> watch(
            String service, byte[] query, CallOptions with, Function<Reply, T> read) {
        Objects.requireNonNull(query, "the query is null");
        Objects.requireNonNull(read, "the function is null");
        return new LiveQuery<>(new WatchSteps(this, Native.text(service), query, with), read);
    }

    /**
     * Opens a client with the same settings and a separate session. It is not a queue worker, and
     * it closes with this client at the latest.
     */
    public Client companion() {
        return link.companion();
    }

    <T> CompletableFuture<T> call(
            boolean isQuery,
            String service,
            byte[] payload,
            CallOptions with,
            Function<Reply, T> read) {
        byte[] place = Native.text(service);
        byte[] name = isQuery || with.name() == null ? null : Native.text(with.name());
        Objects.requireNonNull(payload, "the payload is null");
        return begin(
                (handle, tag) ->
                        Native.start(
                                handle, isQuery, place, name, with.same(), tag, payload,
                                with.timeoutMs(), with.consistency(),
                                isQuery ? with.maxAgeMs() : 0, isQuery ? with.minIndex() : 0,
                                with.declaration()),
                with,
                read);
    }

    /**
     * Runs a verb of docs/extend/administration.md on the leader. It needs no session.
     *
     * @param arguments a JSON object, as in <code>{"name": "shop"}</code>
     * @return a JSON document
     */
    public CompletableFuture<String> admin(String verb, String arguments) {
        return admin("", verb, arguments, CallOptions.DEFAULTS);
    }

    /** Runs a verb on the server with this address, or on the leader if it is empty. */
    public CompletableFuture<String> admin(
            String endpoint, String verb, String arguments, CallOptions with) {
        byte[] place = endpoint.isEmpty() ? null : Native.text(endpoint);
        byte[] word = Native.text(verb);
        byte[] json = Native.text(arguments);
        return begin(
                (handle, tag) -> Native.admin(handle, place, tag, word, json, with.timeoutMs()),
                with,
                reply -> new String(reply.data(), StandardCharsets.UTF_8));
    }

    private <T> CompletableFuture<T> begin(
            Call.Start start, CallOptions with, Function<Reply, T> read) {
        Call<T> call = new Call<>(this, start, with, read);
        link.begin(call, with.mayWait());
        return call;
    }

    // ---- pushes

    /**
     * Publishes the services' pushes to this client, in order, to one subscriber at a time. A push
     * is acknowledged when {@code onNext} returns, or when a {@link Reader} asks for the next.
     * Unread pushes go to the next subscriber.
     *
     * <p>When the session is lost, the subscription ends with that error. After {@link #reopen},
     * subscribe again. When the client is closed, it ends without an error.
     */
    public Flow.Publisher<Request> requests() {
        return Requests.of(this, Function.identity());
    }

    /**
     * Acknowledges a push and all earlier ones. It is needed only with {@code client.push.ack} =
     * {@code manual}, where delivery stops after 1,024 unacknowledged pushes.
     */
    public void acknowledge(Request request) {
        if (link.inbox().isOfThisSession(request)) {
            link.use(handle -> Native.ack(handle, request.id()));
        }
    }

    /** Returns the next push or null, and tells the library that the previous one is finished. */
    Request pollPush() {
        finishPush();
        Request request = link.inbox().poll();
        if (request != null && link.inbox().isOfThisSession(request)) {
            link.use(handle -> Native.setCurrentPush(handle, request.id()));
        }
        return request;
    }

    void holdPush(Request request, boolean isHeld) {
        if (link.inbox().isOfThisSession(request)) {
            link.use(handle -> Native.holdPush(handle, request.id(), isHeld));
        }
    }

    void finishPush() {
        link.use(handle -> Native.setCurrentPush(handle, 0));
    }

    // ---- the session

    /**
     * Opens a new session after one was lost. With {@code client.expiry} = {@code renew} the client
     * does this automatically.
     */
    public void reopen() {
        link.check(handle -> Native.open(handle, null));
    }

    /**
     * Returns a token for {@link ClientOptions#withSession}. Keep it secret, because it grants the
     * session.
     *
     * <p>The token includes the commands whose replies the application has not observed, by waiting
     * for the future or adding a stage to it. A client that resumes the session submits these
     * again, in the same order, and gets the original replies: nothing runs twice.
     */
    public byte[] exportSession() {
        byte[][] session = new byte[1][];
        link.check(handle -> Native.exportSession(handle, session));
        return session[0];
    }

    /** State and counters at this moment. */
    public Info info() {
        long[] row = new long[7];
        link.use(handle -> Native.info(handle, row)); // closed: all 0
        State state = State.values()[(int) Math.max(0, row[0] - 1)];
        return new Info(state, row[1], row[2], row[3], row[4], row[5], row[6]);
    }

    /** Ends the session and the operations in flight, and waits for them. It is idempotent. */
    @Override
    public void close() {
        closeAsync().join();
    }

    /** As {@link #close}, without waiting. */
    public CompletableFuture<Void> closeAsync() {
        return link.close(false);
    }

    /** Closes the client but keeps the session for resumption: see {@link #exportSession}. */
    public CompletableFuture<Void> closeKeepingSession() {
        return link.close(true);
    }

    Link link() {
        return link;
    }
}
