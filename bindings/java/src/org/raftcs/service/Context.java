package org.raftcs.service;

import java.util.List;
import org.raftcs.internal.Packer;

/** What a command or hook can see and do besides changing the state. */
public final class Context {
    private static final long DEADLINE_MAX_MS = 9_000_000_000_000L;

    private final Replica replica;
    private final long version;
    private final long nowMs;
    private final long session;
    private final long index;

    /** A call's fields begin with the behaviour version and the time. */
    Context(Replica replica, List<?> fields, long session, long index) {
        this.replica = replica;
        this.version = (Long) fields.get(0);
        this.nowMs = (Long) fields.get(1) / Replica.NS_PER_MS;
        this.session = session;
        this.index = index;
    }

    /** The log index of the command; 0 in hooks. */
    public long index() {
        return index;
    }

    /** The session that sent the command, or that starts or ends; 0 in a timer. */
    public long session() {
        return session;
    }

    /** Cluster time, not the time of day. */
    public long nowMs() {
        return nowMs;
    }

    /** The behaviour version in force. */
    public long version() {
        return version;
    }

    /** Sets or replaces a timer, which calls {@link StateMachine#onTimer} once. */
    public void after(long delayMs, String name) {
        if (!replica.type.hasTimers) {
            throw new IllegalStateException("a timer needs an onTimer method");
        }
        replica.timers.set(name, nowMs + Math.min(Math.max(delayMs, 1), DEADLINE_MAX_MS - nowMs));
    }

    /** Removes a timer, if it exists. */
    public void cancel(String name) {
        replica.timers.cancel(name);
    }

    /** Sends values to a session. False if its window is full or the push exceeds 16 MiB. */
    public boolean push(long to, String name, Object... values) {
        byte[] payload = Message.encode(Encoder.CALLS, name, values);
        return payload.length <= Replica.PAYLOAD_BYTES_MAX
                && replica.channel.ask("push", Packer.unsigned(to), payload).equals(0L);
    }
}
