package org.raftcs;

import java.util.ArrayDeque;
import java.util.Queue;

/**
 * Holds unread pushes. They are not acknowledged yet, so the server stops sending when there are
 * too many.
 */
final class Inbox {
    private final Queue<Object> items = new ArrayDeque<>(); // a Request, or why a session was lost
    private Runnable reader; // called when there is something to read
    private long session; // the number of lost sessions
    private boolean isEnded;

    void put(Event event) {
        synchronized (this) {
            items.add(new Request(event.id(), event.data(), session));
        }
        wake();
    }

    void lose(RaftcsException error) {
        synchronized (this) {
            session++;
            items.add(error);
        }
        wake();
    }

    /** Drops the unread pushes. A client that resumes the session receives them. */
    void end() {
        synchronized (this) {
            isEnded = true;
            items.clear();
        }
        wake();
    }

    /** The next request, or null; throws where a session was lost. */
    synchronized Request poll() {
        Object item = items.poll();
        if (item instanceof RaftcsException error) {
            throw error;
        }
        return (Request) item;
    }

    synchronized boolean isEnded() {
        return isEnded;
    }

    synchronized boolean isOfThisSession(Request request) {
        return request.session() == session;
    }

    /** Returns false if there is a reader already, because two would reorder the pushes. */
    synchronized boolean open(Runnable wake) {
        if (reader != null) {
            return false;
        }
        reader = wake;
        return true;
    }

    synchronized void leave(Runnable wake) {
        if (reader == wake) {
            reader = null;
        }
    }

    private void wake() {
        Runnable found;
        synchronized (this) {
            found = reader;
        }
        if (found != null) {
            found.run();
        }
    }
}
