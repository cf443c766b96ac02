package org.raftcs.service;

import java.io.BufferedOutputStream;
import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.raftcs.RaftcsException;
import org.raftcs.Status;

/** The loop that serves one instance, in a plugin process or an embedded node. */
final class Channel implements Runnable {
    private static final int LOG_WARNING = 3;
    private static final int PART_BYTES = 1 << 20;

    private final long handle;
    private final List<ServiceType> types;
    private Replica replica;

    Channel(long handle, List<ServiceType> types) {
        this.handle = handle;
        this.types = types;
    }

    @Override
    public void run() {
        try {
            while (true) {
                send(handle(Message.parse(ServerNative.receive(handle))));
            }
        } catch (RaftcsException error) {
            if (error.status() != Status.CLOSED) {
                throw error;
            }
        } finally {
            ServerNative.destroyChannel(handle);
        }
    }

    private Object[] handle(Message call) {
        try {
            for (ServiceType type : types) {
                if (replica == null && type.info.value().equals(Wire.text(call.fields().get(0)))) {
                    replica = new Replica(type, this);
                }
            }
            return replica.handle(call);
        } catch (Exception | Error error) {
            Throwable cause = error instanceof InvocationTargetException ? error.getCause() : error;
            StringWriter trace = new StringWriter();
            cause.printStackTrace(new PrintWriter(trace));
            warn(trace.toString());
            byte[] reason = cause.toString().getBytes(StandardCharsets.UTF_8);
            return new Object[] {"done", Status.PLUGIN_FAILED.code(), null, null, 0, reason};
        }
    }

    void warn(String text) {
        send("log", LOG_WARNING, text.getBytes(StandardCharsets.UTF_8));
    }

    private void send(Object... message) {
        ServerNative.send(handle, Wire.encode(Arrays.asList(message)));
    }

    /** Returns the first field of the node's answer. */
    Object ask(Object... question) {
        send(question);
        return Message.parse(ServerNative.receive(handle)).fields().get(0);
    }

    void deliver(Object... question) {
        Object status = ask(question);
        if (!status.equals(0L)) {
            Status why = Status.of(((Number) status).intValue());
            throw new IllegalStateException(
                    "the node refused '" + question[0] + "': " + why + ": " + why.text());
        }
    }

    OutputStream snapshotOutput() {
        OutputStream parts =
                new OutputStream() {
                    @Override
                    public void write(int one) {
                        deliver("write", new byte[] {(byte) one});
                    }

                    @Override
                    public void write(byte[] data, int offset, int length) {
                        for (int at = offset, end = offset + length; at < end; ) {
                            int size = Math.min(end - at, PART_BYTES);
                            deliver("write", Arrays.copyOfRange(data, at, at + size));
                            at += size;
                        }
                    }
                };
        return new BufferedOutputStream(parts, PART_BYTES);
    }

    InputStream snapshotInput() {
        return new InputStream() {
            private ByteArrayInputStream part = new ByteArrayInputStream(new byte[0]);

            private ByteArrayInputStream filled() {
                if (part.available() == 0) {
                    part = new ByteArrayInputStream((byte[]) ask("read"));
                }
                return part;
            }

            @Override
            public int read() {
                return filled().read();
            }

            @Override
            public int read(byte[] out, int offset, int length) {
                return length == 0 ? 0 : filled().read(out, offset, length);
            }
        };
    }
}
