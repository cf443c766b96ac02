package org.raftcs;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongUnaryOperator;
import java.util.stream.Stream;
import org.raftcs.internal.Native;

/**
 * A client's native handle and state, from its creation to its CLOSED event. It does not refer to
 * the {@link Client}, so that the garbage collector can find an unused one.
 */
final class Link {
    private final ClientOptions options;
    private final Events events;
    private final Gate gate;
    private final Semaphore watchPermits;
    private final Inbox inbox = new Inbox();
    private final CompletableFuture<Void> closed = new CompletableFuture<>();
    private final Set<Runnable> lookouts = ConcurrentHashMap.newKeySet();
    private final Set<Client> companions = ConcurrentHashMap.newKeySet();
    private final ReadWriteLock life = new ReentrantReadWriteLock(); // write-locked to destroy
    private final AtomicInteger holders = new AtomicInteger(1); // this link, and each queryHere
    private final long timeoutMs; // the default; -1: none
    private long handle;
    private volatile String trouble = ""; // why there is no session yet
    private volatile boolean isClosing;
    private volatile Client pinned;

    Link(ClientOptions options) {
        this.options = options;
        byte[][] settings = packed(options);
        events = Events.acquire();
        long tag = Events.newTag();
        Events.expect(tag, this);
        long[] made = new long[3];
        byte[][] why = new byte[1][];
        int status = Native.create(settings, events.queue, tag, made, why);
        if (status == Status.OK.code()) {
            status = Native.open(made[0], options.session().orElse(null));
        }
        if (status != Status.OK.code()) {
            Events.forget(tag);
            Native.destroy(made[0]);
            events.release();
            String sentence = why[0] == null ? "" : new String(why[0], UTF_8);
            throw RaftcsException.of(Status.of(status), Outcome.NOT_APPLIED, sentence);
        }
        gate = new Gate(made[1]);
        // A watch may wait for ever, so one slot stays free for the calls that the gate queues.
        watchPermits = new Semaphore((int) Math.min(Math.max(1, made[1] - 1), Integer.MAX_VALUE));
        timeoutMs = made[2];
        life.writeLock().lock();
        handle = made[0];
        life.writeLock().unlock();
    }

    private static byte[][] packed(ClientOptions options) {
        return options.settings().entrySet().stream()
                .flatMap(each -> Stream.of(each.getKey(), each.getValue()))
                .map(Native::text)
                .toArray(byte[][]::new);
    }

    // ---- calls

    /** Calls the library with the handle and returns the result, or CLOSED if it is destroyed. */
    long use(LongUnaryOperator call) {
        life.readLock().lock();
        try {
            return handle == 0 ? Status.CLOSED.code() : call.applyAsLong(handle);
        } finally {
            life.readLock().unlock();
        }
    }

    void check(LongUnaryOperator call) {
        int status = (int) use(call);
        if (status != Status.OK.code()) {
            throw RaftcsException.refusal(Status.of(status));
        }
    }

    /**
     * Runs a query on this thread, or returns null if it must be sent. It holds no lock meanwhile,
     * because the thread that closes this link handles the events of all clients.
     */
    Event queryHere(byte[] service, byte[] query, CallOptions with) {
        long[] row = new long[Native.COLUMNS];
        byte[][] bytes = new byte[2][];
        long held = use(this::hold);
        if (held == Status.CLOSED.code()) {
            return null;
        }
        try {
            boolean hasRun =
                    Native.queryHere(
                            held, service, query, with.timeoutMs(), with.consistency(),
                            with.maxAgeMs(), with.minIndex(), with.declaration(), row, bytes);
            return hasRun ? Event.of(row, bytes, 0) : null;
        } finally {
            release(held);
        }
    }

    private long hold(long held) {
        holders.incrementAndGet();
        return held;
    }

    private void release(long held) {
        if (holders.decrementAndGet() == 0) {
            Native.destroy(held); // waits for nothing after the CLOSED event
        }
    }

    /** The options with the timeout that is left after some time. */
    CallOptions after(long spentMs, CallOptions with) {
        long all = with.timeoutMs() != 0 ? with.timeoutMs() : timeoutMs;
        return all < 0 ? with : with.withTimeout(Duration.ofMillis(Math.max(1, all - spentMs)));
    }

    /** Begins an operation as soon as there is room for it. */
    void begin(Call<?> call, boolean mayWait) {
        boolean hasRoom = mayWait ? gate.enter(call) : gate.tryEnter();
        if (hasRoom && !call.begin()) {
            onEnd();
        } else if (!hasRoom && !mayWait) {
            call.refuse(Status.BUSY);
        }
    }

    /** Each waiting live query holds one permit. */
    Semaphore watchPermits() {
        return watchPermits;
    }

    /** Starts a queued operation after another has ended. */
    void onEnd() {
        Call<?> next = gate.leave();
        while (next != null && !next.begin()) {
            next = gate.leave();
        }
    }

    /** Runs work that may include application code on the executor. */
    void run(Runnable work) {
        try {
            options.executor().execute(work);
        } catch (RejectedExecutionException error) { // shut down, but futures must complete
            work.run();
        }
    }

    // ---- events

    void onEvent(Event event) {
        switch (event.kind()) {
            case Event.SERVER_REQUEST -> inbox.put(event);
            case Event.CLIENT_STATE -> trouble = event.text();
            case Event.SESSION_LOST -> inbox.lose(event.exception());
            case Event.CLOSED -> onClosed();
            default -> { } // newer libraries have more kinds
        }
        lookouts.forEach(this::run);
    }

    private void onClosed() {
        life.writeLock().lock();
        try {
            release(handle);
            handle = 0;
        } finally {
            life.writeLock().unlock();
        }
        events.release();
        pinned = null;
        inbox.end();
        run(() -> closed.complete(null));
    }

    /** Calls {@code look} after each change of state, until the future is done. */
    void lookOut(Runnable look, CompletableFuture<?> until) {
        lookouts.add(look);
        until.whenComplete((value, error) -> lookouts.remove(look));
        look.run();
    }

    String trouble() {
        return trouble;
    }

    Inbox inbox() {
        return inbox;
    }

    // ---- closing

    boolean isClosing() {
        return isClosing;
    }

    /** Keeps a client reachable until this link closes, even if the application drops it. */
    void pin(Client client) {
        if (!isClosing) {
            pinned = client;
        }
    }

    /** Opens a client that closes with this one at the latest. */
    Client companion() {
        Client made = new Client(options.companion());
        companions.add(made);
        made.link().closed.thenRun(() -> companions.remove(made));
        if (isClosing) {
            made.closeAsync();
            throw RaftcsException.refusal(Status.CLOSED);
        }
        return made;
    }

    /** Starts to close, without blocking. */
    CompletableFuture<Void> close(boolean keepSession) {
        isClosing = true;
        use(client -> Native.close(client, keepSession));
        CompletableFuture<?>[] others =
                companions.stream().map(Client::closeAsync).toArray(CompletableFuture<?>[]::new);
        return CompletableFuture.allOf(others).thenCombine(closed, (all, own) -> null);
    }
}
