package org.raftcs;

import java.lang.ref.Cleaner;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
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
 * <p>Any number of threads may use it. Calls made before the session is there wait for it. Their
 * futures fail with a {@link RaftcsException}. To cancel a future gives up its operation.
 *
 * <p>Close a client, or its session lives until it expires. One that the program has forgotten is
 * closed when the garbage collector finds it, unless it holds a lock or a bound key.
 */
public final class Client implements AutoCloseable {
    private static final Cleaner CLEANER = Cleaner.create();
    // Why there is no session yet; the second ones are what one server of several may say.
    private static final Set<Status> GOES_ON =
            Set.of(Status.TIMED_OUT, Status.BUSY, Status.NO_LEADER, Status.UNREACHABLE,
                    Status.RESOURCE_LIMIT);
    private static final Set<Status> OF_ONE_SERVER =
            Set.of(Status.WRONG_CLUSTER, Status.VERSION_MISMATCH);

    private final ClientOptions options;
    private final Link link;

    /** Is it connected? */
    public enum State {
        /** It is closed, or its session was lost. */
        DISCONNECTED,
        /** It opens a session. */
        CONNECTING,
        /** It looks for the cluster, to go on with its session. */
        RECONNECTING,
        /** It has a session. */
        CONNECTED
    }

    /**
     * What is known of a client at a moment.
     *
     * @param leader the number of the server that leads; 0: not known
     * @param outstanding operations that have not ended
     * @param latencyUs of commands, smoothed; -1: there was none yet
     * @param reconnects how often it has found the cluster again
     * @param sessionTimeoutMs how long the session lives without its client
     * @param sessionsLost how many sessions it had before this one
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
        CLEANER.register(this, () -> own.close(false));
    }

    /**
     * Waits for the session. If the time is over the exception says why, and the attempt goes on.
     */
    public CompletableFuture<Void> connected(Duration timeout) {
        CompletableFuture<Void> found = new CompletableFuture<>();
        link.lookOut(() -> look(found, false), found);
        CompletableFuture<Void> timer = new CompletableFuture<>();
        timer.completeOnTimeout(null, CallOptions.milliseconds(timeout), TimeUnit.MILLISECONDS)
                .thenRun(() -> look(found, true));
        found.whenComplete((value, error) -> timer.cancel(false));
        return found;
    }

    private void look(CompletableFuture<Void> found, boolean isLate) {
        Status status = Status.of((int) link.use(Native::progress));
        boolean goesOn =
                GOES_ON.contains(status)
                        || OF_ONE_SERVER.contains(status) && info().state() != State.DISCONNECTED;
        if (status == Status.OK) {
            found.complete(null);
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

    /** Asks without changing anything. It sees every command that ended before it began. */
    public CompletableFuture<Reply> query(String service, byte[] query) {
        return query(service, query, CallOptions.DEFAULTS);
    }

    /** As {@link #query(String, byte[])}. */
    public CompletableFuture<Reply> query(String service, byte[] query, CallOptions with) {
        return call(true, service, query, with, Function.identity());
    }

    /**
     * A client with the same settings and a session of its own, for what is not to share this
     * one's. It is no worker, and ends with this one at the latest.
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
                                with.timeoutMs(), with.isStale(),
                                isQuery ? with.maxAgeMs() : 0, isQuery ? with.minIndex() : 0),
                with,
                read);
    }

    /**
     * Asks the leading server to do or to tell something, as docs/extend/administration.md lists
     * it. It needs no session.
     *
     * @param arguments a JSON object, as in <code>{"name": "shop"}</code>
     * @return a JSON document
     */
    public CompletableFuture<String> admin(String verb, String arguments) {
        return admin("", verb, arguments, CallOptions.DEFAULTS);
    }

    /** The same at the server with this address; an empty one is that of the leader. */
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
        Call<T> call = new Call<>(this, start, read);
        link.begin(call, with.mayWait());
        return call;
    }

    // ---- what the servers ask

    /**
     * What the servers ask of this client, in order. It has one subscriber at a time. A request is
     * acknowledged when {@code onNext} has returned; those that nobody has read are for the next
     * subscriber.
     *
     * <p>When the session is lost, the subscription ends with that error. After {@link #reopen},
     * subscribe again. When the client is closed, it ends without an error.
     */
    public Flow.Publisher<Request> requests() {
        return Requests.of(this, Function.identity());
    }

    /**
     * Acknowledges a request and those before it. Only with the setting {@code client.push.ack} =
     * {@code manual}; then no more come after 1,024 that are not acknowledged.
     */
    public void acknowledge(Request request) {
        if (link.inbox().isOfThisSession(request)) {
            link.use(handle -> Native.ack(handle, request.id()));
        }
    }

    void acknowledgeRead(Request request) {
        if (!options.leavesAcksToProgram()) {
            acknowledge(request);
        }
    }

    // ---- the session

    /**
     * Opens a new session after one was lost. With {@code client.expiry} = {@code renew} that comes
     * by itself.
     */
    public void reopen() {
        link.check(handle -> Native.open(handle, null));
    }

    /**
     * The session as bytes for {@link ClientOptions#withSession}. Secret: who has them has the
     * session.
     *
     * <p>They name the commands whose answers the program has not looked at: nobody has waited for
     * the future, or added a function to it. Who goes on with the session submits these again, in
     * the same order, and gets the first answers: nothing runs twice.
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

    /** Ends the session and what is under way, and waits for that. Twice is harmless. */
    @Override
    public void close() {
        closeAsync().join();
    }

    /** As {@link #close}, without waiting. */
    public CompletableFuture<Void> closeAsync() {
        return link.close(false);
    }

    /** Leaves the session to who goes on with it: see {@link #exportSession}. */
    public CompletableFuture<Void> closeKeepingSession() {
        return link.close(true);
    }

    Link link() {
        return link;
    }
}
