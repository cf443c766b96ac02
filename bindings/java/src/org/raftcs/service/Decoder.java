package org.raftcs.service;

import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.raftcs.internal.Packer.Pairs;

/** Checks parsed values against a type and converts them; throws IllegalArgumentException. */
final class Decoder {
    static final Decoder CALLS = new Decoder(null);

    /** As CALLS, with the value types of table services. It ignores unknown fields. */
    static final Decoder TYPED = new Decoder(null);

    /** As TYPED, with each record as an array of its fields. */
    static final Decoder BY_POSITION = new Decoder(null);

    private static final double EXACT_MAX = 0x1p53;

    /** A set that was read. Unlike a LinkedHashSet of the user, it promises no insertion order. */
    @SuppressWarnings("serial")
    private static final class StoredSet extends LinkedHashSet<Object> {}

    private final Constants constants; // only for state
    private final Consumer<String> warn; // only for stored rows
    long skippedItems; // of stored sets, because they equal another item

    Decoder(Constants constants) {
        this(constants, null);
    }

    private Decoder(Constants constants, Consumer<String> warn) {
        this.constants = constants;
        this.warn = warn;
    }

    /** As BY_POSITION, and warns if a constructor replaces a stored value. */
    static Decoder forRows(Consumer<String> warn) {
        return new Decoder(null, warn);
    }

    private boolean isTyped() {
        return this != CALLS && !isState();
    }

    private boolean isState() {
        return constants != null;
    }

    Object value(Shape shape, Object parsed) {
        if (parsed instanceof Long && (shape.raw() == long.class || shape.raw() == Long.class)) {
            return parsed;
        } else if (parsed == null && shape.raw() == Optional.class) {
            return Optional.empty();
        } else if (parsed == null && isState() && !shape.raw().isPrimitive()) {
            return null;
        } else if (isTyped() && Formats.isNamed(shape.raw())) {
            return Formats.read(shape.raw(), parsed);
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
            case "set" -> set(shape, parsed);
            case "map" -> parsed instanceof List<?> sorted && isState()
                    ? entries(shape, sorted.get(0), true)
                    : entries(shape, parsed, shape.isSorted());
            default -> isByPosition(shape) ? key(shape, parsed) : fromNames(shape.raw(), parsed);
        };
    }

    private boolean isByPosition(Shape shape) {
        return this == TYPED ? Tuple.class.isAssignableFrom(shape.raw()) : isTyped();
    }

    private Object set(Shape shape, Object parsed) {
        if (!isTyped()) {
            return parsed instanceof Pairs sorted
                    ? fill(new TreeSet<>(), shape, sorted.items().get(1))
                    : fill(new LinkedHashSet<>(), shape, parsed);
        }
        Collection<Object> set = shape.isSorted() ? new TreeSet<>() : new StoredSet();
        for (Object item : Wire.as(List.class, parsed)) {
            if (!set.add(key(shape.parts().get(0), item)) && warn != null) {
                skippedItems++;
                warn.accept("two stored items of a set are equal as " + shape.parts().get(0).raw()
                        + ", so only one is read. Compare all fields");
            }
        }
        return set;
    }

    /** Reads a record as a tuple: from an array, or from the fields _0, _1 and so on. */
    Object key(Shape shape, Object parsed) {
        if (!shape.kind().equals("record")) {
            return value(shape, parsed);
        }
        List<Shape.Member> members = Shape.membersOf(shape.raw());
        List<?> items = parsed instanceof List<?> list ? list : null;
        Map<String, Object> fields = items == null ? byName(parsed) : Map.of();
        int count = items == null ? fields.size() : items.size();
        Wire.require(count == members.size(), "a tuple has the wrong length");
        Object[] values = new Object[count];
        for (int i = 0; i < count; i++) {
            Object item = items == null ? fields.get("_" + i) : items.get(i);
            values[i] = value(members.get(i).shape(), item);
        }
        Object made = construct(shape.raw(), values);
        for (int i = 0; warn != null && i < count; i++) {
            Shape.Member member = members.get(i);
            if (!values[i].equals(member.get(made)) && !member.shape().isMutable()) {
                warn.accept("the constructor of " + shape.raw().getSimpleName()
                        + " replaces the stored field '" + member.name() + "' at each read, and"
                        + " that value is not stored. Use @Default, or set the field in a command");
            }
        }
        return made;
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
        if (isTyped() && !(parsed instanceof Double)) {
            boolean isExact = new BigDecimal(value).equals(new BigDecimal(parsed.toString()));
            Wire.require(isExact, "a double would round an integer");
        }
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

    private static boolean areInOrder(List<Shape.Member> members, List<?> items) {
        boolean areEqual = items.size() == 2 * members.size();
        for (int i = 0; areEqual && i < members.size(); i++) {
            areEqual = items.get(2 * i) instanceof byte[] name
                    && Arrays.equals(name, members.get(i).utf8());
        }
        return areEqual;
    }

    private Object fromNames(Class<?> type, Object parsed) {
        List<Shape.Member> members = Shape.membersOf(type);
        List<?> items = Wire.as(Pairs.class, parsed).items();
        if (!isState() && areInOrder(members, items)) { // as nearly always, which needs no map
            Object[] values = new Object[members.size()];
            Arrays.setAll(values, i -> value(members.get(i).shape(), items.get(2 * i + 1)));
            return construct(type, values);
        }
        Map<String, Object> given = byName(parsed);
        List<Object> values = new ArrayList<>();
        for (Shape.Member member : members) {
            Shape shape = member.shape();
            boolean isOmitted = isState() && !given.containsKey(member.name());
            values.add(isOmitted ? shape.zero() : value(shape, given.remove(member.name())));
        }
        if (isState() ? !given.containsKey(Encoder.RECORD_MARK) : this != TYPED) {
            refuseUnknown(given, type); // a later build may have added fields to a stored default
        }
        Object made = construct(type, values.toArray());
        return isState() ? constants.resolve(unchanged(made, values, parsed)) : made;
    }

    Object construct(Class<?> type, Object[] values) {
        try {
            return Shape.constructorOf(type).newInstance(values);
        } catch (ReflectiveOperationException error) {
            if (error.getCause() instanceof Error fatal) {
                throw fatal; // may differ between replicas, so it must not become a refusal
            } else if (isTyped() && error.getCause() instanceof Refused refused) {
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
