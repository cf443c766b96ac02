package org.raftcs.service;

import java.lang.reflect.AnnotatedElement;
import java.math.BigDecimal;
import java.math.MathContext;
import java.time.DateTimeException;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** The value types of table services, and the declarations of docs/extend/table-interface.md. */
final class Formats {
    private static final Map<Class<?>, String> NAMES =
            Map.of(
                    Instant.class, "timestamp",
                    LocalDate.class, "date",
                    Duration.class, "duration",
                    UUID.class, "uuid",
                    BigDecimal.class, "decimal",
                    Json.class, "json");
    private static final DateTimeFormatter TIMESTAMP =
            new DateTimeFormatterBuilder().appendInstant(9).toFormatter();
    private static final int DECIMAL_DIGITS_MAX = 1000;
    private static final int FLOAT_DIGITS_MAX = 9;

    private Formats() {}

    /** The basic value of a scalar that has a format; otherwise null. */
    static Object write(Object value) {
        if (value instanceof Instant instant) {
            return TIMESTAMP.format(instant);
        } else if (value instanceof Duration span) {
            try {
                return span.toNanos();
            } catch (ArithmeticException overflow) {
                throw new IllegalArgumentException("a Duration exceeds 292 years: " + span);
            }
        } else if (value instanceof BigDecimal number) {
            boolean isShort = Math.abs((long) number.scale()) <= DECIMAL_DIGITS_MAX;
            return isShort ? number.toPlainString() : number.toString();
        } else if (value instanceof Float real) {
            Wire.require(Float.isFinite(real), "a float is not finite");
            return real.doubleValue();
        } else if (value instanceof Json json) {
            return json.text();
        }
        return value instanceof LocalDate || value instanceof UUID ? value.toString() : null;
    }

    static boolean isNamed(Class<?> type) {
        return NAMES.containsKey(type);
    }

    /** Requires a type that {@link #isNamed}. */
    static Object read(Class<?> type, Object parsed) {
        return type == Duration.class
                ? Duration.ofNanos(Wire.as(Long.class, parsed))
                : parse(type, Wire.text(parsed));
    }

    private static Object parse(Class<?> type, String text) {
        try {
            return type == Json.class ? new Json(text) : Shape.PARSERS.get(type).apply(text);
        } catch (DateTimeException error) {
            throw new IllegalArgumentException(error.getMessage());
        }
    }

    /** Accepts a 32-bit value, and a short decimal that identifies one. */
    static Float narrow(double value) {
        float narrow = (float) value;
        boolean isExact = narrow == value;
        for (int digits = 1; !isExact && digits <= FLOAT_DIGITS_MAX; digits++) {
            isExact = new BigDecimal(narrow, new MathContext(digits)).doubleValue() == value;
        }
        Wire.require(isExact, "a float would be rounded");
        return narrow;
    }

    private static String literal(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n") + '"';
    }

    /** The suffix that documents a field or a method. */
    static String doc(AnnotatedElement element) {
        Doc doc = element.getAnnotation(Doc.class);
        return doc == null ? "" : " @" + literal(doc.value());
    }

    static String declareKey(Shape shape, int depth) {
        if (!shape.raw().isRecord() || isNamed(shape.raw())) {
            return declare(shape, depth);
        }
        List<String> elements = new ArrayList<>();
        List<Shape.Member> members = Shape.membersOf(shape.raw());
        // The names let the library refuse a changed order. It takes only ASCII.
        boolean hasNames = members.stream().allMatch(m -> m.field().getName().matches("\\w+"));
        for (Shape.Member member : members) {
            String name = hasNames ? member.field().getName() + ": " : "";
            elements.add(name + declare(member.shape(), member.field(), depth + 1));
        }
        return "(" + String.join(", ", elements) + ")";
    }

    static String declare(Shape shape, AnnotatedElement element, int depth) {
        Length length = element.getAnnotation(Length.class);
        if (length == null) {
            return declare(shape, depth);
        }
        Wire.require(shape.raw() == byte[].class, "@Length needs a byte[]: " + element);
        return "bytes[" + length.value() + "]";
    }

    static String declare(Shape shape, int depth) {
        Class<?> raw = shape.raw();
        Wire.require(depth < Wire.CALL_DEPTH_MAX, "a service cannot use the recursive " + raw);
        if (isNamed(raw)) {
            return NAMES.get(raw);
        } else if (raw.isRecord() && Tuple.class.isAssignableFrom(raw)) {
            return declareKey(shape, depth);
        }
        List<String> parts = new ArrayList<>();
        switch (shape.kind()) {
            case "text" -> throw new IllegalArgumentException(
                    "a method or a table cannot use " + raw + ": use Instant, LocalDate, Duration"
                            + " or BigDecimal");
            case "record" -> {
                for (Shape.Member member : Shape.membersOf(raw)) {
                    parts.add(field(member.name(), member.shape(), member.field(), depth + 1));
                }
                return "{" + String.join(", ", parts) + "}";
            }
            case "enum" -> Arrays.stream(raw.getEnumConstants())
                    .forEach(constant -> parts.add(literal(((Enum<?>) constant).name())));
            case "set" -> parts.add(declareKey(shape.parts().get(0), depth + 1));
            default -> shape.parts().forEach(part -> parts.add(declare(part, depth + 1)));
        }
        return parts.isEmpty() ? shape.kind() : shape.kind() + parts;
    }

    /** Declares a field of a record, or an argument. */
    static String field(String name, Shape shape, AnnotatedElement element, int depth) {
        Renamed renamed = element.getAnnotation(Renamed.class);
        String former = renamed == null ? "" : " was " + String.join(" was ", renamed.value());
        String text = name + former + ": " + declare(shape, element, depth);
        Default given = element.getAnnotation(Default.class);
        try {
            if (given != null) {
                byte[] value = Wire.encode(Encoder.TYPED.value(defaultOf(shape, given.value())));
                text += " = #" + HexFormat.of().formatHex(value);
            }
        } catch (IllegalArgumentException wrong) {
            throw new IllegalArgumentException(
                    "the default of '" + name + "' is wrong: " + wrong.getMessage());
        }
        return text + doc(element);
    }

    /** The library checks the value against the type. */
    static Object defaultOf(Shape shape, String text) {
        if (isNamed(shape.raw())) {
            return parse(shape.raw(), text);
        }
        return switch (shape.kind()) {
            case "optional" -> defaultOf(shape.parts().get(0), text);
            case "str", "enum", "bytes" -> text;
            case "float", "float32" -> Double.valueOf(text);
            case "bool" -> text.matches("true|false") ? Boolean.valueOf(text) : text;
            case "list", "set", "map", "record" -> {
                Wire.require(text.isEmpty(), "that of a collection or a record must be \"\"");
                yield shape.kind().matches("list|set") ? List.of() : Map.of();
            }
            default -> Long.valueOf(text);
        };
    }
}
