package org.raftcs.internal;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/**
 * Reads what the services of raftcs answer in MessagePack: null, {@code Boolean}, {@code Long},
 * {@code Double}, {@code String}, {@code byte[]} and {@code List}.
 *
 * <p>Bytes that are no such thing end with an {@link IllegalArgumentException}.
 */
public final class Unpacker {
    private final ByteBuffer in;

    public Unpacker(byte[] bytes) {
        in = ByteBuffer.wrap(bytes);
    }

    /** The items of an array; none if there are no bytes. */
    public static List<Object> items(byte[] bytes) {
        if (bytes.length > 0 && new Unpacker(bytes).value() instanceof List<?> items) {
            return new ArrayList<>(items);
        }
        return List.of();
    }

    /** How many values follow. */
    public int array() {
        int code = code();
        if (code >> 4 == 0x9) {
            return code & 15;
        }
        return switch (code) {
            case 0xdc -> in.getShort() & 0xffff;
            case 0xdd -> length(in.getInt());
            default -> throw unknown(code);
        };
    }

    public Object value() {
        try {
            return next();
        } catch (BufferUnderflowException error) {
            throw new IllegalArgumentException("the reply is truncated", error);
        }
    }

    private Object next() {
        int code = code();
        if (code < 0x80 || code >= 0xe0) {
            return (long) (byte) code;
        }
        if (code >> 4 == 0x9 || code == 0xdc || code == 0xdd) {
            in.position(in.position() - 1);
            return list();
        }
        if (code >> 5 == 0x5) {
            return text(code & 31);
        }
        return switch (code) {
            case 0xc0 -> null;
            case 0xc2 -> false;
            case 0xc3 -> true;
            case 0xc4 -> bytes(in.get() & 0xff);
            case 0xc5 -> bytes(in.getShort() & 0xffff);
            case 0xc6 -> bytes(in.getInt());
            case 0xca -> (double) in.getFloat();
            case 0xcb -> in.getDouble();
            case 0xcc -> in.get() & 0xffL;
            case 0xcd -> in.getShort() & 0xffffL;
            case 0xce -> in.getInt() & 0xffffffffL;
            case 0xcf, 0xd3 -> in.getLong();
            case 0xd0 -> (long) in.get();
            case 0xd1 -> (long) in.getShort();
            case 0xd2 -> (long) in.getInt();
            case 0xd9 -> text(in.get() & 0xff);
            case 0xda -> text(in.getShort() & 0xffff);
            case 0xdb -> text(in.getInt());
            default -> throw unknown(code);
        };
    }

    private List<Object> list() {
        int length = array();
        List<Object> items = new ArrayList<>(length);
        for (int i = 0; i < length; i++) {
            items.add(next());
        }
        return items;
    }

    private byte[] bytes(int length) {
        byte[] found = new byte[length(length)];
        in.get(found);
        return found;
    }

    private String text(int length) {
        int begin = in.position();
        in.position(begin + length(length));
        return new String(in.array(), begin, length, StandardCharsets.UTF_8);
    }

    /** Each item has a byte at least, so a length that is wrong makes no large array. */
    private int length(int length) {
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        return length;
    }

    private int code() {
        return in.get() & 0xff;
    }

    private static IllegalArgumentException unknown(int code) {
        return new IllegalArgumentException("the reply has an unknown MessagePack code " + code);
    }
}
