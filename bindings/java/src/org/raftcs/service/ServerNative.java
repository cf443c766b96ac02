package org.raftcs.service;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.LongConsumer;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.internal.Native;

/** The calls of server_calls.h, table_calls.h and watch_calls.h. The caller keeps handles alive. */
final class ServerNative {
    static {
        Native.text(""); // loads the libraries
    }

    private ServerNative() {}

    static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.UTF_8);
    }

    /** Called from C. */
    private static void fail(int status, int outcome, byte[] sentence) {
        throw RaftcsException.of(Status.of(status), Outcome.values()[outcome], text(sentence));
    }

    /** Passes settings to `use`, and returns those that then differ from the defaults. */
    static Map<String, String> withConfig(Map<String, String> settings, LongConsumer use) {
        List<byte[]> pairs = new ArrayList<>();
        settings.forEach(
                (name, value) -> Collections.addAll(pairs, Native.text(name), Native.text(value)));
        long config = createConfig(pairs.toArray(byte[][]::new));
        try {
            use.accept(config);
            Map<String, String> changed = new HashMap<>();
            byte[][] row = new byte[3][];
            for (int i = 0; settingAt(config, i, row); i++) {
                if (!Arrays.equals(row[1], row[2])) {
                    changed.put(text(row[0]), text(row[1]));
                }
            }
            return changed;
        } finally {
            destroyConfig(config);
        }
    }

    private static native long createConfig(byte[][] settings);

    private static native boolean settingAt(long config, int i, byte[][] out);

    private static native void destroyConfig(long config);

    static native long createQueue();

    static native byte[] nextEvent(long queue, long[] out);

    static native void destroyQueue(long queue);

    static native long create(long config, long queue);

    static native long registerProgram(long server, byte[] hello);

    static native void start(long server, long config);

    static native void watchLeadership(long server);

    static native byte[] admin(long server, byte[] verb, byte[] json);

    static native void join(long server, boolean asLearner, long timeoutMs);

    static native void reload(long server);

    static native void stop(long server);

    static native void destroy(long server);

    static native long accept(long program);

    static native void destroyProgram(long program);

    static native long connect(byte[] address, byte[] hello);

    static native byte[] receive(long channel);

    static native void send(long channel, byte[] message);

    static native void destroyChannel(long channel);

    static native long createCluster(int size);

    static native void configureNode(long cluster, int i, long config);

    static native void destroyCluster(long cluster);

    static native long offer(
            TableType runner, byte[] texts, int tableCount, int methodCount, int timeoutMs);

    static native void release(long type);

    static native void registerTables(long server, long type, byte[] version);

    static native boolean serveTables(
            byte[] address, long[] types, byte[] version, boolean loadsFiles);

    static native int get(long txn, int table, byte[] key, byte[][] out, long[] numbers);

    static native int put(long txn, int table, byte[] key, byte[] row, long origin);

    static native int erase(long txn, int table, byte[] key);

    static native int count(long txn, int table, long[] out);

    static native int fetch(
            long txn, int table, byte[] start, byte[] stop, byte[] prefix, boolean reverse,
            byte[] after, long scan, boolean isLookup, boolean hasRows, int rowsMax, byte[][] out,
            long[] numbers);

    static native int setTimer(long txn, byte[] name, boolean isTimeOfDay, long ms);

    static native int schedule(long txn, byte[] name, boolean isTimeOfDay, long ms, byte[] call);

    static native byte[] capabilities(long txn);

    static native int cancelTimer(long txn, byte[] name);

    static native int push(long txn, long session, byte[] data);

    static native int reply(long txn, byte[] value);

    static native int refuse(long txn, int code, byte[] text);

    static native int note(long txn, byte[] text);

    static native int failCall(long txn, byte[] reason);

    static native long deploy(long harness, long type);

    static native void closeHarness(long harness);

    static native void useSession(long harness, long session, byte[] caller);

    static native void useUser(long harness, byte[] user);

    static native void useCapabilities(long harness, byte[] capabilities);

    static native void endSession(long harness, long session);

    static native void advance(long harness, long ms);

    static native void setCallOptions(long harness, byte[] declaration, boolean repeats);

    static native byte[] call(long harness, boolean isQuery, byte[] payload, long[] out);

    static native byte[] watchNext(long harness, byte[] payload, long[] numbers);

    static native byte[] nextMessage(long harness, boolean[] out);

    static native byte[] nextPush(long harness, long[] out);
}
