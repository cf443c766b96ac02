package org.raftcs;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.raftcs.internal.Native;

/**
 * Dispatches the events of all clients in this process, with one queue of the library and one
 * thread. That thread never runs application code, which might block.
 */
final class Events {
    private static final Map<Long, Call<?>> CALLS = new ConcurrentHashMap<>();
    private static final Map<Long, Link> LINKS = new ConcurrentHashMap<>();
    private static final AtomicLong LAST_TAG = new AtomicLong();

    static final long QUEUE = Native.createQueue();

    static {
        if (QUEUE < 0) {
            throw RaftcsException.refusal(Status.of((int) QUEUE));
        }
        Thread thread = new Thread(Events::run, "raftcs-events");
        thread.setDaemon(true);
        thread.start();
    }

    private Events() {}

    static long newTag() {
        return LAST_TAG.incrementAndGet();
    }

    /** Call it before the operation starts, because its events may arrive at once. */
    static void expect(long tag, Call<?> call) {
        CALLS.put(tag, call);
    }

    static void expect(long tag, Link link) {
        LINKS.put(tag, link);
    }

    static void forget(long tag) {
        CALLS.remove(tag);
        LINKS.remove(tag);
    }

    private static void run() {
        long[] rows = new long[Native.BATCH * Native.COLUMNS];
        byte[][] bytes = new byte[2 * Native.BATCH][];
        while (true) {
            int count = Native.take(QUEUE, rows, bytes);
            for (int i = 0; i < count; i++) {
                try {
                    pass(Event.of(rows, bytes, i));
                } catch (RuntimeException | Error error) { // later events must still be handled
                    Thread thread = Thread.currentThread();
                    thread.getUncaughtExceptionHandler().uncaughtException(thread, error);
                }
            }
        }
    }

    private static void pass(Event event) {
        if (event.isReply()) {
            CALLS.remove(event.tag()).settle(event); // each has one event
            return;
        }
        Link link = LINKS.get(event.tag());
        if (link == null) {
            return;
        }
        link.onEvent(event);
        if (event.kind() == Event.CLOSED) {
            LINKS.remove(event.tag());
        }
    }
}
