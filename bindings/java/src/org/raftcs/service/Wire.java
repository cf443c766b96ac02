package org.raftcs.service;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.raftcs.internal.Packer;
import org.raftcs.internal.Unpacker;

/** The limits and checks of typed services' values. Bad input is an IllegalArgumentException. */
final class Wire {
    static final int CALL_DEPTH_MAX = 32;
    static final int STATE_DEPTH_MAX = Packer.DEPTH_MAX;

    private Wire() {}

    static void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalArgumentException(problem);
        }
    }

    static <T> T as(Class<T> type, Object value) {
        require(type.isInstance(value), "a value has the wrong type");
        return type.cast(value);
    }

    static byte[] utf8(String text) {
        return Packer.utf8(text);
    }

    static String text(Object parsed) {
        byte[] bytes = as(byte[].class, parsed);
        String text = new String(bytes, StandardCharsets.UTF_8);
        if (text.indexOf('\ufffd') >= 0) { // the replacement of each invalid sequence
            require(Arrays.equals(bytes, text.getBytes(StandardCharsets.UTF_8)), "invalid UTF-8");
        }
        return text;
    }

    static Object parse(byte[] data, int depthMax) {
        return Unpacker.parse(data, depthMax);
    }

    static byte[] encode(Object value) {
        return Packer.encode(value, STATE_DEPTH_MAX);
    }

    /** A snapshot's header adds two levels. */
    static byte[] encodeField(Object value) {
        return Packer.encode(value, STATE_DEPTH_MAX - 2);
    }
}
