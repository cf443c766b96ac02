package org.raftcs.service;

import java.lang.reflect.Array;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.Period;
import java.time.YearMonth;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Predicate;
import org.raftcs.internal.Packer.Encoded;
import org.raftcs.internal.Packer.Pairs;

/** A supported Java type, taken apart. `parts` are the type arguments. */
record Shape(String kind, Class<?> raw, List<Shape> parts) {
    /** A field of a record or of a state machine. */
    record Member(String name, Shape shape, Field field, byte[] utf8, Encoded encodedName) {
        Member(Field field) {
            this(checkName(field.getName()), of(field), field);
            field.setAccessible(true);
        }

        Member(String name, Shape shape, Field field) {
            this(name, shape, field, Wire.utf8(name), new Encoded(Wire.encode(name)));
        }

        boolean isFinal() {
            return Modifier.isFinal(field.getModifiers());
        }

        /** Its value for a snapshot. */
        Object checked(Object owner) {
            Object value = get(owner);
            Wire.require(!shape.hasNullOptional(value), "an Optional is null");
            return value;
        }

        Object get(Object owner) {
            try {
                return field.get(owner);
            } catch (IllegalAccessException error) {
                throw new IllegalStateException(error);
            }
        }
    }

    /** The classes of the kind "text", which the state holds as their toString(). */
    static final Map<Class<?>, Function<String, Object>> PARSERS =
            Map.ofEntries(
                    Map.entry(BigDecimal.class, BigDecimal::new),
                    Map.entry(BigInteger.class, BigInteger::new),
                    Map.entry(Duration.class, Duration::parse),
                    Map.entry(Instant.class, Instant::parse),
                    Map.entry(LocalDate.class, LocalDate::parse),
                    Map.entry(LocalDateTime.class, LocalDateTime::parse),
                    Map.entry(LocalTime.class, LocalTime::parse),
                    Map.entry(OffsetDateTime.class, OffsetDateTime::parse),
                    Map.entry(Period.class, Period::parse),
                    Map.entry(UUID.class, UUID::fromString),
                    Map.entry(YearMonth.class, YearMonth::parse),
                    Map.entry(ZonedDateTime.class, ZonedDateTime::parse));

    private static final Map<Class<?>, String> KINDS = new HashMap<>();

    static {
        register("nil", void.class);
        register("bool", boolean.class, Boolean.class);
        register("int8", byte.class, Byte.class);
        register("int16", short.class, Short.class);
        register("int32", int.class, Integer.class);
        register("int", long.class, Long.class);
        register("float", double.class, Double.class);
        register("float32", float.class, Float.class);
        register("str", String.class);
        register("bytes", byte[].class);
        register("list", List.class, ArrayList.class);
        register("optional", Optional.class);
        register("map", Map.class, LinkedHashMap.class, SortedMap.class, TreeMap.class);
        register("set", Set.class, LinkedHashSet.class, SortedSet.class, TreeSet.class);
        PARSERS.keySet().forEach(type -> register("text", type));
    }

    private static final ClassValue<List<Member>> MEMBERS =
            new ClassValue<>() {
                @Override
                protected List<Member> computeValue(Class<?> type) {
                    return findMembers(type);
                }
            };

    private static final ClassValue<Constructor<?>> CONSTRUCTORS =
            new ClassValue<>() {
                @Override
                protected Constructor<?> computeValue(Class<?> type) {
                    return findConstructor(type);
                }
            };

    private static void register(String kind, Class<?>... types) {
        for (Class<?> type : types) {
            KINDS.put(type, kind);
        }
    }

    static String checkName(String name) {
        Wire.require(name.matches("[A-Za-z_]\\w*"), "'" + name + "' is not a valid name");
        return name;
    }

    private static Shape of(Field field) {
        try {
            return of(field.getGenericType());
        } catch (IllegalArgumentException refusal) {
            throw new IllegalArgumentException(
                    "the field '" + field.getName() + "': " + refusal.getMessage());
        }
    }

    static Shape of(Type type) {
        List<Shape> parts = new ArrayList<>();
        Type base = type;
        if (type instanceof ParameterizedType generic) {
            base = generic.getRawType();
            for (Type argument : generic.getActualTypeArguments()) {
                parts.add(of(argument));
            }
        }
        if (base instanceof Class<?> raw && raw.getTypeParameters().length == parts.size()) {
            String kind = raw.isRecord() ? "record" : raw.isEnum() ? "enum" : KINDS.get(raw);
            if (kind != null && !(raw == Optional.class && parts.get(0).raw == raw)) {
                return new Shape(kind, raw, parts);
            }
        }
        throw new IllegalArgumentException(
                type + " is not supported: use numbers, String, byte[], List, Map, Optional and"
                        + " records");
    }

    /** In declared order for a record, and by name for a state machine. */
    static List<Member> membersOf(Class<?> type) {
        return MEMBERS.get(type);
    }

    /** The canonical constructor of a record. */
    static Constructor<?> constructorOf(Class<?> type) {
        return CONSTRUCTORS.get(type);
    }

    private static Constructor<?> findConstructor(Class<?> type) {
        Class<?>[] types = membersOf(type).stream().map(m -> m.shape.raw).toArray(Class<?>[]::new);
        try {
            Constructor<?> canonical = type.getDeclaredConstructor(types);
            canonical.setAccessible(true);
            return canonical;
        } catch (NoSuchMethodException error) {
            throw new IllegalStateException(error);
        }
    }

    static List<Member> sortedMembersOf(Class<?> type) {
        return membersOf(type).stream().sorted(Comparator.comparing(Member::name)).toList();
    }

    private static List<Member> findMembers(Class<?> type) {
        Map<String, Member> found = new TreeMap<>();
        Class<?> top = type.isRecord() ? Record.class : StateMachine.class;
        for (Class<?> each = type; each != top; each = each.getSuperclass()) {
            for (Field field : each.getDeclaredFields()) {
                if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0) {
                    Member hidden = found.put(field.getName(), new Member(field));
                    Wire.require(hidden == null, "another field has the name of " + field);
                }
            }
        }
        if (!type.isRecord()) {
            return List.copyOf(found.values());
        }
        return Arrays.stream(type.getRecordComponents()).map(c -> found.get(c.getName())).toList();
    }

    /** Throws if a field at any depth has an unsupported type. */
    void checkState(Set<Class<?>> checked) {
        Wire.require(!kind.equals("float32"), "only a table can hold a float: use double");
        parts.forEach(part -> part.checkState(checked));
        if (raw.isRecord() && checked.add(raw)) {
            membersOf(raw).forEach(member -> member.shape.checkState(checked));
        }
    }

    /** Throws if a method cannot use the type. */
    Object describe(int depth) {
        boolean hasBadKey = kind.equals("map") && !parts.get(0).kind.matches("str|int.*");
        Wire.require(
                depth < Wire.CALL_DEPTH_MAX && !hasBadKey && !kind.matches("set|enum|text|float32"),
                "a method of a StateMachine cannot use floats, sets, enums, dates, big numbers,"
                        + " UUIDs, recursive records, or map keys other than strings and integers");
        Wire.require(
                raw != Json.class && !Tuple.class.isAssignableFrom(raw),
                "only a table service can use Json and tuples");
        List<Object> description = new ArrayList<>(List.of(kind));
        parts.forEach(part -> description.add(part.describe(depth + 1)));
        if (raw.isRecord()) {
            description.add(
                    membersOf(raw).stream().map(m -> m.shape.named(m.name, depth + 1)).toList());
        }
        return description.size() == 1 ? kind : description;
    }

    Object named(String name, int depth) {
        return Pairs.of("name", name, "type", describe(depth));
    }

    String signature() {
        if (raw.isRecord()) {
            StringJoiner fields = new StringJoiner(", ", "{", "}");
            membersOf(raw).forEach(m -> fields.add(m.name + ": " + m.shape.signature()));
            return fields.toString();
        }
        return parts.isEmpty() ? kind : kind + parts.stream().map(Shape::signature).toList();
    }

    /** Whether this type or one inside it matches. Requires a type that is not recursive. */
    boolean contains(Predicate<Shape> test) {
        return test.test(this)
                || parts.stream().anyMatch(part -> part.contains(test))
                || raw.isRecord() && membersOf(raw).stream().anyMatch(m -> m.shape.contains(test));
    }

    boolean isSorted() {
        return SortedMap.class.isAssignableFrom(raw) || SortedSet.class.isAssignableFrom(raw);
    }

    /** Whether a value can change in place. Requires a type that is not recursive. */
    boolean isMutable() {
        return contains(shape -> shape.kind.matches("list|map|set|bytes"));
    }

    /** A restore would turn such a null into Optional.empty(). */
    private boolean hasNullOptional(Object value) {
        if (value == null || parts.stream().allMatch(Shape::isScalarOrRecord)) {
            return value == null && raw == Optional.class;
        }
        Shape last = parts.get(parts.size() - 1);
        if (value instanceof Map<?, ?> map) {
            return map.keySet().stream().anyMatch(parts.get(0)::hasNullOptional)
                    || map.values().stream().anyMatch(last::hasNullOptional);
        }
        return (value instanceof Optional<?> one ? one.stream() : ((Collection<?>) value).stream())
                .anyMatch(last::hasNullOptional);
    }

    private boolean isScalarOrRecord() {
        return parts.isEmpty();
    }

    /** The value of a record's field that a snapshot omits. */
    Object zero() {
        return raw == Optional.class ? Optional.empty() : Array.get(Array.newInstance(raw, 1), 0);
    }
}
