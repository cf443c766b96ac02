package org.raftcs.service;

/**
 * The base of a class that implements a {@link Service} interface and keeps its state in fields of
 * the type {@link Table}. Each command is a transaction: an exception discards its effects, and
 * fails only that call. Methods need not be deterministic, and may run several times for one call.
 *
 * <p>All fields must be final. Each thread that runs methods has an instance of its own. The node
 * calls only the hooks that are overridden.
 */
public abstract class TableService {
    volatile TableContext currentContext;

    protected TableService() {}

    /** The call in progress. Only the thread that runs the method may use it. */
    protected final TableContext context() {
        return TableContext.of(this);
    }

    /** A timer of {@link TableContext#after} or {@link TableContext#at} is due. */
    public void onTimer(String name) throws Exception {}

    /** The session {@code context().session()} is about to run its first command. */
    public void onSessionStart() throws Exception {}

    /** The session {@code context().session()} has closed or expired. */
    public void onSessionEnd() throws Exception {}
}
