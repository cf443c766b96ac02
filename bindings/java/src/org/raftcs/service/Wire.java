package org.raftcs.service;

import java.io.ByteArrayOutputStream;
import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * All of MessagePack, in the shortest forms. Parsed values are null, Boolean, Long, BigInteger,
 * Double, byte[] (for str and bin), List and Pairs. Bad input is an IllegalArgumentException.
 */
final class Wire {
    static final int CALL_DEPTH_MAX = 32;
    static final int STATE_DEPTH_MAX = 200;

    /** A map: keys and values alternate. */
    record Pairs(List<?> items) {
        static Pairs of(Object... items) {
            return new Pairs(Arrays.asList(items));
        }
    }

    /** Bytes that are MessagePack already. */
    record Encoded(byte[] bytes) {}

    /** Valid MessagePack that matches no type. */
    private record Extension(byte[] data) {}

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
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        require(text.equals(new String(bytes, StandardCharsets.UTF_8)), "a lone surrogate");
        return bytes;
    }

    static String text(Object parsed) {
        byte[] bytes = as(byte[].class, parsed);
        String text = new String(bytes, StandardCharsets.UTF_8);
        require(Arrays.equals(bytes, text.getBytes(StandardCharsets.UTF_8)), "invalid UTF-8");
        return text;
    }

    /** Exactly one value. */
    static Object parse(byte[] data, int depthMax) {
        ByteBuffer in = ByteBuffer.wrap(data);
        Object value = read(in, depthMax);
        require(!in.hasRemaining(), "bytes follow the MessagePack value");
        return value;
    }

    private static long number(ByteBuffer in, int size) {
        require(size <= in.remaining(), "truncated MessagePack");
        long value = 0;
        for (int i = 0; i < size; i++) {
            value = value << 8 | in.get() & 255;
        }
        return value;
    }

    private static byte[] take(ByteBuffer in, long size) {
        require(size <= in.remaining(), "truncated MessagePack");
        byte[] data = new byte[(int) size];
        in.get(data);
        return data;
    }

    private static List<Object> items(ByteBuffer in, long count, int depth) {
        require(depth > 0, "MessagePack is nested too deeply");
        List<Object> items = new ArrayList<>();
        while (items.size() < count) {
            items.add(read(in, depth - 1));
        }
        return items;
    }

    private static Object read(ByteBuffer in, int depth) {
        int code = (int) number(in, 1);
        return switch (code >> 4) {
            case 0x8 -> new Pairs(items(in, 2 * (code & 15), depth));
            case 0x9 -> items(in, code & 15, depth);
            case 0xa, 0xb -> take(in, code & 31);
            case 0xc, 0xd -> readLongForm(in, code, depth);
            default -> Long.valueOf((byte) code);
        };
    }

    private static Object readLongForm(ByteBuffer in, int code, int depth) {
        return switch (code) {
            case 0xc0 -> null;
            case 0xc2, 0xc3 -> code == 0xc3;
            case 0xc4, 0xc5, 0xc6 -> take(in, number(in, 1 << code - 0xc4));
            case 0xc7, 0xc8, 0xc9 -> new Extension(take(in, 1 + number(in, 1 << code - 0xc7)));
            case 0xca -> Double.valueOf(Float.intBitsToFloat((int) number(in, 4)));
            case 0xcb -> Double.longBitsToDouble(number(in, 8));
            case 0xcc, 0xcd, 0xce, 0xcf -> {
                long value = number(in, 1 << code - 0xcc);
                yield value >= 0 ? value : new BigInteger(Long.toUnsignedString(value));
            }
            case 0xd0, 0xd1, 0xd2, 0xd3 -> {
                int unused = 64 - (8 << code - 0xd0);
                yield number(in, 1 << code - 0xd0) << unused >> unused;
            }
            case 0xd4, 0xd5, 0xd6, 0xd7, 0xd8 -> new Extension(take(in, 1 + (1 << code - 0xd4)));
            case 0xd9, 0xda, 0xdb -> take(in, number(in, 1 << code - 0xd9));
            case 0xdc, 0xdd -> items(in, number(in, 2 << code - 0xdc), depth);
            case 0xde, 0xdf -> new Pairs(items(in, 2 * number(in, 2 << code - 0xde), depth));
            default -> throw new IllegalArgumentException("malformed MessagePack");
        };
    }

    /** The 64 bits as a natural number. */
    static Encoded unsigned(long bits) {
        return new Encoded(ByteBuffer.allocate(9).put((byte) 0xcf).putLong(bits).array());
    }

    /** Takes strings and the smaller integers too. */
    static byte[] encode(Object value) {
        return encode(value, STATE_DEPTH_MAX);
    }

    /** A snapshot's header adds two levels. */
    static byte[] encodeField(Object value) {
        return encode(value, STATE_DEPTH_MAX - 2);
    }

    private static byte[] encode(Object value, int depthMax) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        write(out, value, depthMax);
        return out.toByteArray();
    }

    /** `code` is that of a number of one byte; the codes of larger ones follow it. */
    private static void sized(ByteArrayOutputStream out, int code, long number, int powerMin) {
        long magnitude = number < 0 ? ~number << 1 : number;
        int power = powerMin;
        while (power < 3 && magnitude >>> (8 << power) != 0) {
            power++;
        }
        out.write(code + power);
        for (int shift = (8 << power) - 8; shift >= 0; shift -= 8) {
            out.write((int) (number >> shift));
        }
    }

    private static void write(ByteArrayOutputStream out, Object value, int depth) {
        if (value == null) {
            out.write(0xc0);
        } else if (value instanceof Boolean flag) {
            out.write(flag ? 0xc3 : 0xc2);
        } else if (value instanceof Double real) {
            sized(out, 0xcb - 3, Double.doubleToLongBits(real), 3);
        } else if (value instanceof Number small && small.longValue() >= -32
                && small.longValue() < 128) {
            out.write(small.intValue());
        } else if (value instanceof Number whole) {
            sized(out, whole.longValue() < 0 ? 0xd0 : 0xcc, whole.longValue(), 0);
        } else if (value instanceof String text) {
            writeText(out, utf8(text));
        } else if (value instanceof byte[] data) {
            sized(out, 0xc4, data.length, 0);
            out.writeBytes(data);
        } else if (value instanceof Encoded encoded) {
            out.writeBytes(encoded.bytes());
        } else if (value instanceof Pairs pairs) {
            writeItems(out, true, pairs.items(), depth);
        } else {
            writeItems(out, false, (List<?>) value, depth);
        }
    }

    private static void writeText(ByteArrayOutputStream out, byte[] text) {
        if (text.length < 32) {
            out.write(0xa0 | text.length);
        } else {
            sized(out, 0xd9, text.length, 0);
        }
        out.writeBytes(text);
    }

    private static void writeItems(
            ByteArrayOutputStream out, boolean isMap, List<?> items, int depth) {
        require(depth > 0, "the value is nested too deeply");
        int count = isMap ? items.size() / 2 : items.size();
        if (count < 16) {
            out.write((isMap ? 0x80 : 0x90) | count);
        } else {
            sized(out, (isMap ? 0xde : 0xdc) - 1, count, 1);
        }
        for (Object item : items) {
            write(out, item, depth - 1);
        }
    }
}
