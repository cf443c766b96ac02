package org.raftcs.internal;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * The binding's only writer of MessagePack. A value without an encoding is an
 * IllegalArgumentException.
 *
 * <p>No encoding may change. Typed services use the shortest forms, and replicas compare the bytes.
 * The kv, queue and SQL clients use longer forms, and a retry under an idempotency key must send
 * the same bytes as the first attempt, which an older program may have made.
 */
public final class Packer {
    /** The limit on nested arrays and maps. */
    public static final int DEPTH_MAX = 200;

    /** A map: keys and values alternate. */
    public record Pairs(List<?> items) {
        public static Pairs of(Object... items) {
            return new Pairs(Arrays.asList(items));
        }
    }

    /** Bytes that are MessagePack already. */
    public record Encoded(byte[] bytes) {}

    private ByteBuffer out = ByteBuffer.allocate(128);
    private boolean isTyped;

    /** Encodes the items as one array, for a client. */
    public static byte[] pack(Object... items) {
        return new Packer().value(Arrays.asList(items)).toBytes();
    }

    /** Encodes a value of a typed service. */
    public static byte[] encode(Object value, int depthMax) {
        Packer packer = new Packer();
        packer.isTyped = true;
        packer.write(value, depthMax);
        return packer.toBytes();
    }

    /** Encodes the 64 bits as an unsigned integer. */
    public static Encoded unsigned(long bits) {
        return new Encoded(ByteBuffer.allocate(9).put((byte) 0xcf).putLong(bits).array());
    }

    /** Unlike String.getBytes, this refuses a string that UTF-8 cannot hold. */
    public static byte[] utf8(String text) {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        boolean mayBeReplaced = false; // getBytes writes '?' for it
        for (byte each : bytes) {
            mayBeReplaced |= each == '?';
        }
        if (mayBeReplaced && !text.equals(new String(bytes, StandardCharsets.UTF_8))) {
            throw new IllegalArgumentException("a lone surrogate");
        }
        return bytes;
    }

    /** Writes the header of an array. The items follow. */
    public Packer array(int length) {
        count(length < 16, 0x90, 0xdc, length);
        return this;
    }

    /** Writes null, a Boolean, Number, String or byte[], or a List or Map of these. */
    public Packer value(Object value) {
        write(value, DEPTH_MAX);
        return this;
    }

    public byte[] toBytes() {
        return Arrays.copyOf(out.array(), out.position());
    }

    private void write(Object value, int depth) {
        if (value == null) {
            code(0xc0);
        } else if (value instanceof Boolean flag) {
            code(flag ? 0xc3 : 0xc2);
        } else if (value instanceof byte[] bytes) {
            sized(0xc4, bytes.length);
            room(bytes.length).put(bytes);
        } else if (value instanceof String text) {
            text(isTyped ? utf8(text) : text.getBytes(StandardCharsets.UTF_8));
        } else if (value instanceof Double || value instanceof Float) {
            double real = ((Number) value).doubleValue();
            room(9).put((byte) 0xcb).putDouble(isTyped && Double.isNaN(real) ? Double.NaN : real);
        } else if (value instanceof Number number) {
            integer(number.longValue());
        } else if (value instanceof Encoded encoded) {
            room(encoded.bytes().length).put(encoded.bytes());
        } else if (value instanceof Pairs pairs) {
            map(pairs.items().size() / 2);
            items(pairs.items(), depth);
        } else if (value instanceof List<?> list) {
            array(list.size());
            items(list, depth);
        } else if (value instanceof Map<?, ?> map) {
            map(map.size());
            map.forEach((name, each) -> items(Arrays.asList(name, each), depth));
        } else {
            throw new IllegalArgumentException("MessagePack cannot encode: " + value.getClass());
        }
    }

    private void items(List<?> items, int depth) {
        if (depth == 0) {
            throw new IllegalArgumentException("the value is nested too deeply");
        }
        for (Object item : items) {
            write(item, depth - 1);
        }
    }

    private void map(int length) {
        count(isTyped && length < 16, 0x80, 0xde, length);
    }

    private void count(boolean isShort, int shortCode, int code16, int count) {
        if (isShort) {
            code(shortCode | count);
        } else if (isTyped && count < 1 << 16) {
            room(3).put((byte) code16).putShort((short) count);
        } else {
            room(5).put((byte) (code16 + 1)).putInt(count);
        }
    }

    private void integer(long value) {
        if (value >= -32 && value < 128) {
            code((int) value);
        } else if (isTyped) {
            sized(value < 0 ? 0xd0 : 0xcc, value);
        } else {
            room(9).put((byte) 0xd3).putLong(value);
        }
    }

    private void text(byte[] text) {
        if (isTyped && text.length < 32) {
            code(0xa0 | text.length);
        } else {
            sized(0xd9, text.length);
        }
        room(text.length).put(text);
    }

    /** {@code code} is that of a number of one byte; the codes of larger ones follow it. */
    private void sized(int code, long number) {
        long magnitude = number < 0 ? ~number << 1 : number;
        if (magnitude >>> 8 == 0) {
            room(2).put((byte) code).put((byte) number);
        } else if (magnitude >>> 16 == 0) {
            room(3).put((byte) (code + 1)).putShort((short) number);
        } else if (magnitude >>> 32 == 0) {
            room(5).put((byte) (code + 2)).putInt((int) number);
        } else {
            room(9).put((byte) (code + 3)).putLong(number);
        }
    }

    private void code(int code) {
        room(1).put((byte) code);
    }

    private ByteBuffer room(int size) {
        if (out.remaining() < size) {
            int needed = Math.addExact(out.position(), size);
            int larger = (int) Math.min(2L * needed, Integer.MAX_VALUE - 8);
            out = ByteBuffer.allocate(Math.max(needed, larger)).put(out.flip());
        }
        return out;
    }
}
