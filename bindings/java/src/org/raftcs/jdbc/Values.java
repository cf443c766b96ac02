package org.raftcs.jdbc;

import java.math.BigDecimal;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.sql.Date;
import java.sql.SQLDataException;
import java.sql.Time;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneOffset;
import java.time.ZonedDateTime;
import java.util.UUID;

/**
 * Values of SQLite, which are null, {@code Long}, {@code Double}, {@code String} and {@code
 * byte[]}, and what programs have instead. No conversion loses anything silently.
 */
final class Values {
    private Values() {}

    // ---- into the database

    static Object packed(Object value) throws SQLDataException {
        if (value == null || value instanceof String || value instanceof byte[]
                || value instanceof Boolean || value instanceof Double || value instanceof Float
                || value instanceof Long || value instanceof Integer || value instanceof Short
                || value instanceof Byte) {
            return value;
        } else if (value instanceof BigDecimal number) {
            return packed(number);
        } else if (value instanceof BigInteger number) {
            return packed(new BigDecimal(number));
        } else if (value instanceof Character || value instanceof UUID
                || value instanceof Enum<?> || value instanceof LocalDate
                || value instanceof LocalTime || value instanceof Date || value instanceof Time) {
            return value.toString();
        } else if (value instanceof LocalDateTime time) {
            return Times.text(time);
        } else if (value instanceof java.util.Date time) { // a Timestamp, too
            return Times.text(time.toInstant());
        } else if (value instanceof Instant time) {
            return Times.text(time);
        } else if (value instanceof OffsetDateTime time) {
            return Times.text(time.toInstant());
        } else if (value instanceof ZonedDateTime time) {
            return Times.text(time.toInstant());
        }
        throw new SQLDataException(
                "a parameter has the unsupported type " + value.getClass().getName()
                        + ": pass a number, a string, bytes or a time",
                "22005");
    }

    /** Exact, as text if it must be: a column for numbers makes a number of that if it can. */
    private static Object packed(BigDecimal number) {
        try {
            return number.longValueExact();
        } catch (ArithmeticException error) {
            double near = number.doubleValue();
            boolean isExact =
                    Double.isFinite(near) && BigDecimal.valueOf(near).compareTo(number) == 0;
            return isExact ? (Object) near : number.toPlainString();
        }
    }

    // ---- out of it

    static String text(Object value) {
        return value instanceof byte[] bytes
                ? new String(bytes, StandardCharsets.UTF_8)
                : value == null ? null : value.toString();
    }

    static byte[] bytes(Object value) {
        return value instanceof byte[] bytes
                ? bytes
                : value == null ? null : value.toString().getBytes(StandardCharsets.UTF_8);
    }

    static boolean truth(Object value) throws SQLDataException {
        if (value instanceof String text && text.matches("(?i)true|false")) {
            return Boolean.parseBoolean(text);
        }
        return value instanceof Double real ? real != 0 : decimal(value).signum() != 0;
    }

    /** Refused if it is not between the ends; a fraction is cut off, as JDBC has it. */
    static long whole(Object value, long least, long most) throws SQLDataException {
        long number;
        if (value instanceof Long whole) {
            number = whole;
        } else {
            // The text of a large double has only its first 17 digits.
            BigDecimal exact = value instanceof Double real && Double.isFinite(real)
                    ? new BigDecimal(real)
                    : decimal(value);
            if (exact.compareTo(BigDecimal.valueOf(least)) < 0
                    || exact.compareTo(BigDecimal.valueOf(most)) > 0) {
                throw tooLarge(value);
            }
            number = exact.longValue();
        }
        if (number < least || number > most) {
            throw tooLarge(value);
        }
        return number;
    }

    private static SQLDataException tooLarge(Object value) {
        return new SQLDataException("the number does not fit into this type: " + value, "22003");
    }

    static double real(Object value) throws SQLDataException {
        return value instanceof Double number ? number : decimal(value).doubleValue();
    }

    static BigDecimal decimal(Object value) throws SQLDataException {
        try {
            return value == null ? BigDecimal.ZERO : new BigDecimal(text(value).strip());
        } catch (NumberFormatException error) {
            throw new SQLDataException("not a number: " + text(value), "22018");
        }
    }

    /** What a program gets that asks for no type. */
    static Object object(Object value, Column.Kind kind, DateStorage dates) {
        try {
            return kind == Column.Kind.ANY ? value : dates.read(value, kind.javaClass, null);
        } catch (SQLDataException error) {
            return value; // a column of SQLite may have values of all types
        }
    }

    static <T> T as(Object value, Class<T> type) throws SQLDataException {
        return value == null ? null : type.cast(converted(value, type));
    }

    private static Object converted(Object value, Class<?> type) throws SQLDataException {
        if (type.isInstance(value)) {
            return value;
        } else if (type == String.class) {
            return text(value);
        } else if (type == byte[].class) {
            return bytes(value);
        } else if (type == Boolean.class) {
            return truth(value);
        } else if (type == UUID.class) {
            return UUID.fromString(text(value));
        } else if (Number.class.isAssignableFrom(type)) {
            return number(value, type);
        }
        return time(value, type);
    }

    private static Object number(Object value, Class<?> type) throws SQLDataException {
        if (type == Long.class) {
            return whole(value, Long.MIN_VALUE, Long.MAX_VALUE);
        } else if (type == Integer.class) {
            return (int) whole(value, Integer.MIN_VALUE, Integer.MAX_VALUE);
        } else if (type == Short.class) {
            return (short) whole(value, Short.MIN_VALUE, Short.MAX_VALUE);
        } else if (type == Byte.class) {
            return (byte) whole(value, Byte.MIN_VALUE, Byte.MAX_VALUE);
        } else if (type == Double.class) {
            return real(value);
        } else if (type == Float.class) {
            return (float) real(value);
        }
        return type == BigInteger.class ? decimal(value).toBigInteger() : decimal(value);
    }

    private static Object time(Object value, Class<?> type) throws SQLDataException {
        if (type == LocalDateTime.class) {
            return Times.local(value);
        } else if (type == LocalDate.class) {
            return Times.local(value).toLocalDate();
        } else if (type == LocalTime.class) {
            return Times.timeOfDay(value);
        } else if (type == Date.class) {
            return Date.valueOf(Times.local(value).toLocalDate());
        } else if (type == Time.class) {
            return Time.valueOf(Times.timeOfDay(value));
        }
        Instant instant = Times.instant(value, ZoneOffset.UTC);
        if (type == Instant.class) {
            return instant;
        } else if (type == OffsetDateTime.class) {
            return instant.atOffset(ZoneOffset.UTC);
        } else if (type == ZonedDateTime.class) {
            return instant.atZone(ZoneOffset.UTC);
        } else if (type.isAssignableFrom(Timestamp.class)) {
            return Timestamp.from(instant);
        }
        throw new SQLDataException("there is no conversion to " + type.getName(), "22005");
    }
}
