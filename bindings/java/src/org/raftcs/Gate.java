package org.raftcs;

import java.util.ArrayDeque;
import java.util.Queue;

/** Limits a client's operations in flight to what the library accepts, and queues the others. */
final class Gate {
    private final Queue<Call<?>> waiting = new ArrayDeque<>();
    private long free;

    Gate(long most) {
        free = most;
    }

    /** Returns false if the call was queued. A later {@link #leave} then returns it. */
    synchronized boolean enter(Call<?> call) {
        boolean isFree = tryEnter();
        if (!isFree) {
            waiting.add(call);
        }
        return isFree;
    }

    synchronized boolean tryEnter() {
        if (free == 0) {
            return false;
        }
        free--;
        return true;
    }

    /** Frees the slot of a finished operation. Returns the call that takes it over, or null. */
    synchronized Call<?> leave() {
        Call<?> next = waiting.poll();
        if (next == null) {
            free++;
        }
        return next;
    }
}
