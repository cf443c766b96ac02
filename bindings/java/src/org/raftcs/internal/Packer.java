package org.raftcs.internal;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/** Writes the part of MessagePack that the services of raftcs need. */
public final class Packer {
    private ByteBuffer out = ByteBuffer.allocate(128);

    /** Values as one array. */
    public static byte[] pack(Object... items) {
        Packer packer = new Packer();
        packer.value(Arrays.asList(items));
        return packer.toBytes();
    }

    /** So many values follow. */
    public Packer array(int length) {
        if (length < 16) {
            return code(0x90 | length);
        }
        room(5).put((byte) 0xdd).putInt(length);
        return this;
    }

    /** Null, a truth value, a number, text, bytes, or a list or map of such. */
    public Packer value(Object value) {
        if (value == null) {
            return code(0xc0);
        }
        if (value instanceof Boolean is) {
            return code(is ? 0xc3 : 0xc2);
        }
        if (value instanceof byte[] bytes) {
            return bytes(0xc4, bytes);
        }
        if (value instanceof String text) {
            return bytes(0xd9, text.getBytes(StandardCharsets.UTF_8));
        }
        if (value instanceof Double || value instanceof Float) {
            room(9).put((byte) 0xcb).putDouble(((Number) value).doubleValue());
            return this;
        }
        if (value instanceof Number number) {
            return integer(number.longValue());
        }
        if (value instanceof List<?> list) {
            array(list.size());
            list.forEach(this::value);
            return this;
        }
        if (value instanceof Map<?, ?> map) {
            room(5).put((byte) 0xdf).putInt(map.size());
            map.forEach((name, each) -> value(name).value(each));
            return this;
        }
        throw new IllegalArgumentException("MessagePack cannot encode: " + value.getClass());
    }

    public byte[] toBytes() {
        return Arrays.copyOf(out.array(), out.position());
    }

    private Packer integer(long value) {
        if (value >= -32 && value < 128) {
            return code((int) value);
        }
        room(9).put((byte) 0xd3).putLong(value);
        return this;
    }

    /** {@code code} is that of a length of one byte; those of two and of four bytes follow it. */
    private Packer bytes(int code, byte[] bytes) {
        room(5 + bytes.length);
        if (bytes.length < 1 << 8) {
            out.put((byte) code).put((byte) bytes.length);
        } else if (bytes.length < 1 << 16) {
            out.put((byte) (code + 1)).putShort((short) bytes.length);
        } else {
            out.put((byte) (code + 2)).putInt(bytes.length);
        }
        out.put(bytes);
        return this;
    }

    private Packer code(int code) {
        room(1).put((byte) code);
        return this;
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
