package org.raftcs;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import org.raftcs.internal.Cleanups;
import org.raftcs.internal.Native;

/**
 * Dispatches the events of all clients in this process, with one queue of the library and one
 * thread. That thread never runs application code, which might block. It exits after the last
 * client, so that a server such as Tomcat can unload the application.
 */
final class Events {
    private static final Map<Long, Call<?>> CALLS = new ConcurrentHashMap<>();
    private static final Map<Long, Link> LINKS = new ConcurrentHashMap<>();
    private static final AtomicLong LAST_TAG = new AtomicLong();

    private static Events current; // null without a client; the class's lock guards it

    final long queue = Native.createQueue();
    private final Thread cleaner = Threads.daemon("raftcs-cleaner", Cleanups::run);
    private int clients; // guarded like current

    private Events() {
        if (queue < 0) {
            throw RaftcsException.refusal(Status.of((int) queue));
        }
    }

    /** Adds a client, which must call {@link #release} once when it expects no more events. */
    static synchronized Events acquire() {
        if (current == null) {
            Events started = new Events();
            Threads.daemon("raftcs-events", started::run).start();
            started.cleaner.start();
            current = started;
        }
        current.clients++;
        return current;
    }

    void release() {
        synchronized (Events.class) {
            if (--clients == 0) {
                current = null;
                cleaner.interrupt();
                Native.interruptQueue(queue);
            }
        }
    }

    private boolean hasClients() {
        synchronized (Events.class) {
            return clients > 0;
        }
    }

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

    private void run() {
        long[] rows = new long[Native.BATCH * Native.COLUMNS];
        byte[][] bytes = new byte[2 * Native.BATCH][];
        while (hasClients()) {
            int count = Native.take(queue, rows, bytes);
            for (int i = 0; i < count; i++) {
                try {
                    pass(Event.of(rows, bytes, i));
                } catch (RuntimeException | Error error) { // later events must still be handled
                    Thread thread = Thread.currentThread();
                    thread.getUncaughtExceptionHandler().uncaughtException(thread, error);
                }
            }
        }
        Native.destroyQueue(queue);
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
