package org.raftcs.service;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * The base of a class that implements a {@link Service} interface. Its state is its fields, except
 * static and transient ones. The node calls only the hooks that are overridden.
 */
public abstract class StateMachine {
    Context currentContext;

    protected StateMachine() {}

    /** Available during commands, timers and session hooks. */
    protected final Context context() {
        if (currentContext == null) {
            throw new IllegalStateException("only commands and hooks have a context");
        }
        return currentContext;
    }

    /** A timer of {@link Context#after} is due. */
    public void onTimer(String name) {}

    /** The session {@code context().session()} starts. */
    public void onSessionStart() {}

    /** The session {@code context().session()} ends. */
    public void onSessionEnd() {}

    /** A new cluster starts from old data, at this log index. */
    public void onIndexJump(long index) {}

    /** Replaces the automatic snapshot of the fields. Equal states must give equal bytes. */
    public void writeSnapshot(OutputStream out) throws IOException {}

    /** Reads what {@link #writeSnapshot} wrote. */
    public void readSnapshot(InputStream in, int snapshotVersion) throws IOException {
        throw new IOException("this snapshot needs a readSnapshot method");
    }
}
