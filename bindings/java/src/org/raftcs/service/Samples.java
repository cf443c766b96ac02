package org.raftcs.service;

import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import org.raftcs.internal.Packer.Pairs;

/** Makes up stored values that the usual normalizations change. */
final class Samples {
    private static final List<String> TEXTS =
            List.of("a", "Ab", " a  b ", "", "Ann+b@Example.com", "+1 (555) 123-4567");
    // Small, because a constructor may allocate that many items.
    private static final List<Long> NUMBERS = List.of(1L, 0L, -1L, 127L);
    private static final Map<Class<?>, List<?>> FORMATTED =
            Map.of(
                    Instant.class, List.of("2026-01-31T08:30:00Z", "2026-01-31T08:30:01.234Z"),
                    LocalDate.class, List.of("2026-01-31"),
                    Duration.class, List.of(0L, 1_234_000_000L),
                    UUID.class, List.of("0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71"),
                    BigDecimal.class, List.of("1", "1.23456", "-1"),
                    Json.class, List.of("1", "{}"));

    private final Random random = new Random(0); // all members must reach the same result

    /** A parsed value, with each record as an array. */
    Object next(Shape shape) {
        return Wire.parse(Wire.encode(value(shape)), Wire.CALL_DEPTH_MAX);
    }

    private <T> T oneOf(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }

    private Object field(Shape.Member member) {
        Length length = member.field().getAnnotation(Length.class);
        return length == null ? value(member.shape()) : new byte[length.value()];
    }

    private Object value(Shape shape) {
        if (FORMATTED.containsKey(shape.raw())) {
            return oneOf(FORMATTED.get(shape.raw()));
        }
        List<Object> parts =
                random.nextBoolean() ? List.of() : shape.parts().stream().map(this::value).toList();
        return switch (shape.kind()) {
            case "record" -> Shape.membersOf(shape.raw()).stream().map(this::field).toList();
            case "optional" -> parts.isEmpty() ? null : parts.get(0);
            case "list", "set" -> parts;
            case "map" -> new Pairs(parts);
            case "enum" -> ((Enum<?>) oneOf(List.of(shape.raw().getEnumConstants()))).name();
            case "bool" -> random.nextBoolean();
            case "str" -> oneOf(TEXTS);
            case "bytes" -> oneOf(TEXTS).getBytes(StandardCharsets.UTF_8);
            default -> oneOf(NUMBERS);
        };
    }
}
