package org.raftcs.service;

import java.lang.reflect.Constructor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.raftcs.internal.Packer.Pairs;

/** Checks parsed values against a type and converts them; throws IllegalArgumentException. */
final class Decoder {
    static final Decoder CALLS = new Decoder(null);

    /** As CALLS, with the value types of table services. It ignores unknown fields. */
    static final Decoder TYPED = new Decoder(null);

    private static final double EXACT_MAX = 0x1p53;

    private final Constants constants; // only for state

    Decoder(Constants constants) {
        this.constants = constants;
    }

    private boolean isState() {
        return constants != null;
    }

    Object value(Shape shape, Object parsed) {
        if (parsed == null && shape.raw() == Optional.class) {
            return Optional.empty();
        } else if (parsed == null && isState() && !shape.raw().isPrimitive()) {
            return null;
        } else if (this == TYPED && Formats.isNamed(shape.raw())) {
            return Formats.read(shape.raw(), parsed);
        } else if (this == TYPED && shape.raw().isRecord()
                && Tuple.class.isAssignableFrom(shape.raw())) {
            return key(shape, parsed);
        } else if (this == TYPED && shape.kind().equals("set")) {
            Collection<Object> set =
                    SortedSet.class.isAssignableFrom(shape.raw())
                            ? new TreeSet<>()
                            : new LinkedHashSet<>();
            for (Object item : Wire.as(List.class, parsed)) {
                set.add(key(shape.parts().get(0), item));
            }
            return set;
        }
        return switch (shape.kind()) {
            case "nil" -> null;
            case "bool" -> Wire.as(Boolean.class, parsed);
            case "int8" -> Byte.valueOf((byte) integer(parsed, 8));
            case "int16" -> Short.valueOf((short) integer(parsed, 16));
            case "int32" -> Integer.valueOf((int) integer(parsed, 32));
            case "int" -> Long.valueOf(integer(parsed, 64));
            case "float" -> real(parsed);
            case "float32" -> Formats.narrow(real(parsed));
            case "str" -> parsed instanceof List<?> utf16 && isState()
                    ? ByteBuffer.wrap(Wire.as(byte[].class, utf16.get(0))).asCharBuffer().toString()
                    : Wire.text(parsed);
            case "text" -> Shape.PARSERS.get(shape.raw()).apply(Wire.text(parsed));
            case "bytes" -> Wire.as(byte[].class, parsed);
            case "enum" -> constant(shape.raw(), Wire.text(parsed));
            case "optional" -> Optional.of(value(shape.parts().get(0), parsed));
            case "list" -> fill(new ArrayList<>(), shape, parsed);
            case "set" -> parsed instanceof Pairs sorted
                    ? fill(new TreeSet<>(), shape, sorted.items().get(1))
                    : fill(new LinkedHashSet<>(), shape, parsed);
            case "map" -> parsed instanceof List<?> sorted && isState()
                    ? entries(shape, sorted.get(0), true)
                    : entries(shape, parsed, SortedMap.class.isAssignableFrom(shape.raw()));
            default -> construct(shape.raw(), parsed);
        };
    }

    /** Reads a record as a tuple: from an array, or from the fields _0, _1 and so on. */
    Object key(Shape shape, Object parsed) {
        if (!shape.raw().isRecord()) {
            return value(shape, parsed);
        }
        List<Shape.Member> members = Shape.membersOf(shape.raw());
        List<?> items = parsed instanceof List<?> list ? list : null;
        Map<String, Object> fields = items == null ? byName(parsed) : Map.of();
        int count = items == null ? fields.size() : items.size();
        Wire.require(count == members.size(), "a tuple has the wrong length");
        List<Object> named = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            named.add(Wire.utf8(members.get(i).name()));
            named.add(items == null ? fields.get("_" + i) : items.get(i));
        }
        return construct(shape.raw(), new Pairs(named));
    }

    private static long integer(Object parsed, int bits) {
        long value =
                parsed instanceof Double real && real % 1 == 0 && Math.abs(real) <= EXACT_MAX
                        ? real.longValue()
                        : Wire.as(Long.class, parsed);
        Wire.require(value << 64 - bits >> 64 - bits == value, "an integer is out of range");
        return value;
    }

    private Double real(Object parsed) {
        double value = Wire.as(Number.class, parsed).doubleValue();
        Wire.require(isState() || Double.isFinite(value), "a double is not finite");
        return value;
    }

    private static Object constant(Class<?> type, String name) {
        for (Object constant : type.getEnumConstants()) {
            if (((Enum<?>) constant).name().equals(name)) {
                return constant;
            }
        }
        throw new IllegalArgumentException(type + " has no constant " + name);
    }

    private Object fill(Collection<Object> all, Shape shape, Object parsed) {
        for (Object item : Wire.as(List.class, parsed)) {
            all.add(value(shape.parts().get(0), item));
        }
        return all;
    }

    private Object entries(Shape shape, Object parsed, boolean isSorted) {
        List<?> items = Wire.as(Pairs.class, parsed).items();
        Map<Object, Object> map = isSorted ? new TreeMap<>() : new LinkedHashMap<>();
        for (int i = 0; i < items.size(); i += 2) {
            Object key = value(shape.parts().get(0), items.get(i));
            map.put(key, value(shape.parts().get(1), items.get(i + 1)));
        }
        return map;
    }

    /** A parsed map whose keys are strings. */
    static Map<String, Object> byName(Object parsed) {
        List<?> items = Wire.as(Pairs.class, parsed).items();
        Map<String, Object> named = new HashMap<>();
        for (int i = 0; i < items.size(); i += 2) {
            named.put(Wire.text(items.get(i)), items.get(i + 1));
        }
        return named;
    }

    static void refuseUnknown(Map<String, Object> fields, Class<?> type) {
        for (String name : fields.keySet()) {
            throw new IllegalArgumentException("this build has no field '" + name + "' in " + type);
        }
    }

    private Object construct(Class<?> type, Object parsed) {
        Map<String, Object> given = byName(parsed);
        List<Object> values = new ArrayList<>();
        List<Class<?>> types = new ArrayList<>();
        for (Shape.Member member : Shape.membersOf(type)) {
            Shape shape = member.shape();
            boolean isOmitted = isState() && !given.containsKey(member.name());
            values.add(isOmitted ? shape.zero() : value(shape, given.remove(member.name())));
            types.add(shape.raw());
        }
        if (isState() ? !given.containsKey(Encoder.RECORD_MARK) : this != TYPED) {
            refuseUnknown(given, type); // a later build may have added fields to a stored default
        }
        try {
            Constructor<?> canonical = type.getDeclaredConstructor(types.toArray(Class<?>[]::new));
            canonical.setAccessible(true);
            Object made = canonical.newInstance(values.toArray());
            return isState() ? constants.resolve(unchanged(made, values, parsed)) : made;
        } catch (ReflectiveOperationException error) {
            if (error.getCause() instanceof Error fatal) {
                throw fatal; // may differ between replicas, so it must not become a refusal
            } else if (this == TYPED && error.getCause() instanceof Refused refused) {
                throw refused;
            }
            throw new IllegalArgumentException(type + " rejects its values", error);
        }
    }

    /** A record's constructor runs again in a restore, and must keep the stored values. */
    private static Object unchanged(Object made, List<Object> values, Object parsed) {
        List<Shape.Member> members = Shape.membersOf(made.getClass());
        for (int i = 0; i < members.size(); i++) {
            Shape.Member member = members.get(i);
            boolean isScalar = member.shape().parts().isEmpty() && !member.shape().raw().isRecord();
            if (isScalar && !Objects.deepEquals(member.get(made), values.get(i))) {
                Wire.require(
                        !byName(parsed).containsKey(member.name()),
                        "a constructor changes the stored value of " + member.field());
            }
        }
        return made;
    }
}
