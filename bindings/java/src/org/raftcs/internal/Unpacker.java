package org.raftcs.internal;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import org.raftcs.internal.Packer.Pairs;

/** The binding's only reader of MessagePack. Bad input is an IllegalArgumentException. */
public final class Unpacker {
    /** Valid MessagePack that matches no type. */
    private record Extension(byte[] data) {}

    private final ByteBuffer in;
    private boolean isTyped; // selects the types of parse() instead of those of value()

    public Unpacker(byte[] bytes) {
        in = ByteBuffer.wrap(bytes);
    }

    /** Returns the items of an array, or none if the bytes are empty or hold another value. */
    public static List<Object> items(byte[] bytes) {
        if (bytes.length > 0 && new Unpacker(bytes).value() instanceof List<?> items) {
            return new ArrayList<>(items);
        }
        return List.of();
    }

    /**
     * Reads exactly one value of a typed service: null, Boolean, Long, BigInteger, Double, byte[]
     * (for str and bin), List or Pairs.
     */
    public static Object parse(byte[] bytes, int depthMax) {
        Unpacker unpacker = new Unpacker(bytes);
        Object value = unpacker.parseNext(depthMax);
        if (unpacker.in.hasRemaining()) {
            throw new IllegalArgumentException("bytes follow the MessagePack value");
        }
        return value;
    }

    /** As {@link #parse}, for the next of several values. */
    public Object parseNext(int depthMax) {
        isTyped = true;
        return read(depthMax);
    }

    /** The number of bytes read so far. */
    public int position() {
        return in.position();
    }

    /** Reads the header of an array and returns the number of its items, which come next. */
    public int array() {
        int code = (int) number(1);
        if (code >> 4 == 0x9) {
            return code & 15;
        }
        return switch (code) {
            case 0xdc -> (int) number(2);
            case 0xdd -> available(number(4)); // each item has at least one byte
            default -> throw unknown(code);
        };
    }

    /** Reads null, a Boolean, Long, Double, String, byte[] or List, and refuses other types. */
    public Object value() {
        return read(Packer.DEPTH_MAX);
    }

    private Object read(int depth) {
        int code = (int) number(1);
        return switch (code >> 4) {
            case 0x8 -> readTypedOnly(code, depth);
            case 0x9 -> list(code & 15, depth);
            case 0xa, 0xb -> text(code & 31);
            case 0xc, 0xd -> readLongForm(code, depth);
            default -> Long.valueOf((byte) code);
        };
    }

    private Object readLongForm(int code, int depth) {
        return switch (code) {
            case 0xc0 -> null;
            case 0xc2, 0xc3 -> code == 0xc3;
            case 0xc4, 0xc5, 0xc6 -> bytes(number(1 << code - 0xc4));
            case 0xca -> Double.valueOf(Float.intBitsToFloat((int) number(4)));
            case 0xcb -> Double.longBitsToDouble(number(8));
            case 0xcc, 0xcd, 0xce, 0xcf -> {
                long value = number(1 << code - 0xcc);
                yield value >= 0 || !isTyped ? value : new BigInteger(Long.toUnsignedString(value));
            }
            case 0xd0, 0xd1, 0xd2, 0xd3 -> {
                int unused = 64 - (8 << code - 0xd0);
                yield number(1 << code - 0xd0) << unused >> unused;
            }
            case 0xd9, 0xda, 0xdb -> text(number(1 << code - 0xd9));
            case 0xdc, 0xdd -> list(number(2 << code - 0xdc), depth);
            default -> readTypedOnly(code, depth);
        };
    }

    private Object readTypedOnly(int code, int depth) {
        if (!isTyped) {
            throw unknown(code);
        }
        return switch (code) {
            case 0xc1 -> throw new IllegalArgumentException("malformed MessagePack");
            case 0xc7, 0xc8, 0xc9 -> new Extension(bytes(1 + number(1 << code - 0xc7)));
            case 0xd4, 0xd5, 0xd6, 0xd7, 0xd8 -> new Extension(bytes(1 + (1 << code - 0xd4)));
            case 0xde, 0xdf -> new Pairs(list(2 * number(2 << code - 0xde), depth));
            default -> new Pairs(list(2 * (code & 15), depth));
        };
    }

    /** The list grows with the input, so a false count allocates little. */
    private List<Object> list(long count, int depth) {
        if (depth == 0) {
            throw new IllegalArgumentException("MessagePack is nested too deeply");
        }
        List<Object> items = new ArrayList<>((int) Math.min(count, 1024));
        for (long i = 0; i < count; i++) {
            items.add(read(depth - 1));
        }
        return items;
    }

    private byte[] bytes(long size) {
        byte[] found = new byte[available(size)];
        in.get(found);
        return found;
    }

    private Object text(long size) {
        if (isTyped) {
            return bytes(size);
        }
        int begin = in.position();
        in.position(begin + available(size));
        return new String(in.array(), begin, (int) size, StandardCharsets.UTF_8);
    }

    private long number(int size) {
        return switch (available(size)) {
            case 1 -> in.get() & 0xffL;
            case 2 -> in.getShort() & 0xffffL;
            case 4 -> in.getInt() & 0xffffffffL;
            default -> in.getLong();
        };
    }

    private int available(long size) {
        if (size > in.remaining()) {
            throw new IllegalArgumentException("truncated MessagePack");
        }
        return (int) size;
    }

    private static IllegalArgumentException unknown(int code) {
        return new IllegalArgumentException("the reply has an unknown MessagePack code " + code);
    }
}
