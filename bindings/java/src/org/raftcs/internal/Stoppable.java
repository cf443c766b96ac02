package org.raftcs.internal;

/**
 * An operation that can be stopped so that its future still reports the outcome, which
 * {@code cancel()} would hide.
 */
public interface Stoppable {
    void stop();
}
