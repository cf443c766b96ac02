package org.raftcs.service;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.security.DigestOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/** One replica's state, driven by the calls of docs/extend/plugin-protocol.md. */
final class Replica {
    static final long NS_PER_MS = 1_000_000;
    static final int PAYLOAD_BYTES_MAX = 16 << 20;
    private static final int REFUSAL_BYTES_MAX = 1 << 16;
    private static final int REFUSAL_CODE_MAX = 999_999;
    private static final int TIMERS_PER_CALL_MAX = 1000;
    private static final String STATE_MARKER = "raftcs.state/1";

    private record Answer(int code, byte[] data) {}

    final ServiceType type;
    final Channel channel;
    Timers timers = new Timers();
    private final StateCodec codec; // null if the service writes its own snapshot
    private StateMachine state;

    Replica(ServiceType type, Channel channel) {
        this.type = type;
        this.channel = channel;
        state = type.factory.get();
        codec = type.hasOwnSnapshot ? null : new StateCodec(type.factory.get());
        type.stateWarnings.forEach(channel::warn);
    }

    /** Returns the call's `done`. An exception fails the call. */
    Object[] handle(Message call) throws Exception {
        List<?> fields = call.fields();
        List<Object> replies = new ArrayList<>();
        long digest = 0;
        state.currentContext = null;
        switch (call.name()) {
            case "apply" -> apply(fields, replies);
            case "query" -> {
                Answer answer = dispatch(false, (Long) fields.get(0), (byte[]) fields.get(3));
                replies.add(List.of(0, answer.code, answer.data));
            }
            case "timer" -> fireTimers(enter(fields, 0L, 0L).currentContext.nowMs());
            case "session_started" -> enter(fields, fields.get(2), 0L).onSessionStart();
            case "session_ended" -> enter(fields, fields.get(2), 0L).onSessionEnd();
            case "leap" -> state.onIndexJump((Long) fields.get(1));
            case "snapshot" -> snapshot();
            case "restore" -> restore(channel.snapshotInput(), ((Long) fields.get(0)).intValue());
            case "digest" -> digest = digest();
            default -> {}
        }
        Timers.Timer next = timers.first();
        Long nextTimerNs = next == null ? null : next.deadlineMs() * NS_PER_MS;
        return new Object[] {"done", 0, replies, nextTimerNs, digest};
    }

    private StateMachine enter(List<?> fields, Object session, Object index) {
        state.currentContext = new Context(this, fields, (Long) session, (Long) index);
        return state;
    }

    private void apply(List<?> fields, List<Object> replies) throws ReflectiveOperationException {
        List<?> commands = (List<?>) fields.get(2);
        long replyBytes = 0;
        for (int i = 0; i < commands.size(); i++) {
            List<?> command = (List<?>) commands.get(i);
            enter(fields, command.get(1), command.get(0));
            Answer answer = dispatch(true, (Long) fields.get(0), (byte[]) command.get(2));
            replyBytes += answer.data.length;
            if (replyBytes <= PAYLOAD_BYTES_MAX) { // keeps `done` bounded
                replies.add(List.of(i, answer.code, answer.data));
            } else {
                channel.deliver("reply", i, answer.code, answer.data);
            }
        }
    }

    private void fireTimers(long nowMs) {
        for (int i = 0; i < TIMERS_PER_CALL_MAX; i++) {
            Timers.Timer first = timers.first();
            if (first == null || first.deadlineMs() > nowMs) {
                return;
            }
            timers.cancel(first.name());
            state.onTimer(first.name());
        }
    }

    /** Replicas compare the sentences of refusals, so they must never change. */
    private Answer dispatch(boolean isCommand, long version, byte[] payload)
            throws ReflectiveOperationException {
        Message call = Message.parse(payload);
        if (call.name().equals("$methods") && !isCommand && call.fields().isEmpty()) {
            return new Answer(0, Wire.encode(type.describe(version)));
        }
        Operation operation = type.operations.get(call.name());
        if (operation == null || operation.isCommand != isCommand || operation.since > version) {
            return refusal(Refused.NO_SUCH_METHOD, "no such method");
        }
        Object[] arguments = operation.decodeArguments(call.fields());
        if (arguments == null) {
            return refusal(
                    Refused.WRONG_ARGUMENTS, "wrong arguments: expected " + operation.signature);
        }
        try {
            Object result = operation.method.invoke(state, arguments);
            return answerWith(operation.result.raw() == void.class ? Optional.empty() : result);
        } catch (InvocationTargetException thrown) {
            if (!(thrown.getCause() instanceof Refused refused)) {
                throw thrown;
            }
            Wire.require(
                    refused.code() >= 1 && refused.code() <= REFUSAL_CODE_MAX,
                    call.name() + " needs a refusal code from 1 to 999999");
            return refusal(refused.code(), refused.getMessage());
        }
    }

    private static Answer refusal(int code, String sentence) {
        byte[] text = sentence.getBytes(StandardCharsets.UTF_8);
        int end = Math.min(text.length, REFUSAL_BYTES_MAX);
        while (end < text.length && (text[end] & 0xc0) == 0x80) { // inside a character
            end--;
        }
        return new Answer(code, Arrays.copyOf(text, end));
    }

    private static Answer answerWith(Object result) {
        try {
            byte[] data = Wire.encode(Encoder.CALLS.value(result));
            Wire.require(data.length <= PAYLOAD_BYTES_MAX, "the result is too large");
            return new Answer(0, data);
        } catch (IllegalArgumentException invalid) {
            return refusal(
                    Refused.BAD_RESULT,
                    "the method ran, but its result is too large or not of the declared type");
        }
    }

    private static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    private void write(OutputStream out, boolean isForDigest) throws IOException {
        Object fields = codec == null ? null : codec.encode(state, isForDigest);
        Object deadlinesMs = Encoder.CALLS.value(timers.byName());
        byte[] header = Wire.encode(Arrays.asList(STATE_MARKER, deadlinesMs, fields));
        out.write(littleEndian(new byte[8]).putLong(header.length).array());
        out.write(header);
        state.writeSnapshot(out);
        out.flush();
    }

    private void snapshot() throws IOException {
        write(channel.snapshotOutput(), false);
        if (codec != null) {
            codec.newWarnings().forEach(channel::warn);
        }
    }

    private long digest() throws IOException, NoSuchAlgorithmException {
        MessageDigest hash = MessageDigest.getInstance("SHA-256");
        write(new DigestOutputStream(OutputStream.nullOutputStream(), hash), true);
        return littleEndian(hash.digest()).getLong();
    }

    private void restore(InputStream in, int format) throws IOException, IllegalAccessException {
        int size = Math.toIntExact(littleEndian(in.readNBytes(8)).getLong());
        byte[] data = in.readNBytes(size);
        List<?> header = Wire.as(List.class, Wire.parse(data, Wire.STATE_DEPTH_MAX));
        Wire.require(
                data.length == size && Wire.text(header.get(0)).equals(STATE_MARKER),
                "the snapshot is corrupt, or no typed service wrote it");
        timers = new Timers();
        Decoder.byName(header.get(1)).forEach((name, atMs) -> timers.set(name, (Long) atMs));
        state = type.factory.get();
        if (header.get(2) == null) {
            state.readSnapshot(in, format);
        } else {
            StateCodec.restore(state, header.get(2), new Refill(state, type.factory));
        }
        Wire.require(in.read() < 0, "the snapshot is longer than what was read of it");
    }
}
