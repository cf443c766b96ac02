package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.raftcs.internal.Packer.Encoded;
import org.raftcs.internal.Packer.Pairs;

/** Turns Java values into those that Packer writes, in the form that all replicas agree on. */
final class Encoder {
    static final Encoder CALLS = new Encoder(null, false);

    /** As CALLS, with the value types of table services. */
    static final Encoder TYPED = new Encoder(null, false);

    /** As TYPED, with each record as an array of its fields. Only a method may send that. */
    static final Encoder BY_POSITION = new Encoder(null, false);

    /** The first key of a record in a stored default. */
    static final String RECORD_MARK = "$record";

    private final Set<Object> seen; // only for state: the mutable objects written so far
    private final boolean isWhole; // a stored default: its records have all their fields

    private Encoder(Set<Object> seen, boolean isWhole) {
        this.seen = seen;
        this.isWhole = isWhole;
    }

    static Encoder forState(boolean isWhole) {
        return new Encoder(Collections.newSetFromMap(new IdentityHashMap<>()), isWhole);
    }

    /** A field of a state machine. A restore gives a map the order of its initial value. */
    Object field(Object value, boolean startsInAccessOrder) {
        if (!startsInAccessOrder || !(value instanceof LinkedHashMap)) {
            return value(value);
        }
        Wire.require(isInAccessOrder(value), "a map that starts in access order must stay in it");
        checkNotSeen(value);
        return entries((Map<?, ?>) value);
    }

    /** LinkedHashMap does not report its order, so this tries it on an emptied clone. */
    static boolean isInAccessOrder(Object value) {
        if (!(value instanceof LinkedHashMap<?, ?> map) || map.getClass() != LinkedHashMap.class) {
            return false;
        }
        @SuppressWarnings("unchecked")
        Map<Object, Object> trial = (Map<Object, Object>) map.clone();
        trial.clear();
        trial.put(0, 0);
        trial.put(1, 1);
        trial.get(0);
        return trial.keySet().iterator().next().equals(1);
    }

    private boolean isTyped() {
        return this == TYPED || this == BY_POSITION;
    }

    Object value(Object value) {
        if (seen != null) {
            checkRestorable(value);
        } else if (value instanceof Long || value instanceof String || value instanceof Integer) {
            return value;
        }
        Object formatted = isTyped() ? formatted(value) : null;
        if (formatted != null) {
            return formatted;
        } else if (value == null) {
            Wire.require(seen != null, "a value is null: use Optional");
            return null;
        } else if (value instanceof Double real) {
            Wire.require(seen != null || Double.isFinite(real), "a double is not finite");
            return real;
        } else if (value instanceof Optional<?> optional) {
            return optional.map(this::value).orElse(null);
        } else if (value instanceof Enum<?> constant) {
            return constant.name();
        } else if (value instanceof List<?> list) {
            return items(list);
        } else if (value instanceof Set<?> set && seen != null) {
            return set instanceof TreeSet ? Pairs.of("sorted", items(set)) : items(set);
        } else if (value instanceof Map<?, ?> map) {
            return map instanceof TreeMap && seen != null ? List.of(entries(map)) : entries(map);
        } else if (value instanceof Record) {
            return seen == null ? allFields(value) : stateFields(value);
        } else if (value instanceof String text && seen != null) {
            return text(text);
        } else if (Shape.of(value.getClass()).kind().equals("text")) { // throws unless a scalar
            Wire.require(seen != null, "only the state can hold a " + value.getClass().getName());
            return value.toString();
        }
        Wire.require(!(value instanceof Float), "only a table service can use a float");
        return value;
    }

    /** Null unless the value has a format. */
    private Object formatted(Object value) {
        if (value instanceof Record && value instanceof Tuple) {
            return items(elementsOf(value));
        } else if (value instanceof Set<?> set) { // sorted, so that equal sets give equal bytes
            Wire.require(
                    set.stream().map(item -> ByteBuffer.wrap(key(item))).distinct().count()
                            == set.size(),
                    "two items of a set have the same value; keep one of them");
            return set.stream()
                    .map(item -> item instanceof Record ? elementsOf(item) : item)
                    .map(item -> Wire.encode(value(item)))
                    .sorted(Arrays::compare)
                    .map(Encoded::new)
                    .toList();
        }
        return Formats.write(value);
    }

    /**
     * Encodes a key, or the leading elements of one. Equal keys get equal bytes, so decimals lose
     * their trailing zeros as in the library.
     */
    static byte[] key(Object... given) {
        boolean isTuple = given.length == 1 && given[0] instanceof Record;
        List<Object> elements = new ArrayList<>();
        for (Object each : isTuple ? elementsOf(given[0]) : Arrays.asList(given)) {
            elements.add(TYPED.value(each instanceof BigDecimal d ? d.stripTrailingZeros() : each));
        }
        return Wire.encode(isTuple || given.length != 1 ? elements : elements.get(0));
    }

    private static List<Object> elementsOf(Object tuple) {
        List<Object> elements = new ArrayList<>();
        Shape.membersOf(tuple.getClass()).forEach(member -> elements.add(member.get(tuple)));
        return elements;
    }

    /** UTF-8 cannot hold half of a surrogate pair. */
    private static Object text(String text) {
        if (text.codePoints().noneMatch(c -> Character.getType(c) == Character.SURROGATE)) {
            return text;
        }
        ByteBuffer utf16 = ByteBuffer.allocate(2 * text.length());
        utf16.asCharBuffer().put(text);
        return List.of(utf16.array());
    }

    /** Whether a class is `base`, or a subclass that only fills it. */
    static boolean behavesAs(Class<?> type, Class<?> base) {
        return type == base
                || type.getSuperclass() == base
                        && Arrays.stream(type.getDeclaredMethods()).allMatch(Method::isSynthetic)
                        && Arrays.stream(type.getDeclaredFields()).allMatch(Encoder::holdsNoState);
    }

    private static boolean holdsNoState(Field field) {
        return field.isSynthetic() || Modifier.isStatic(field.getModifiers());
    }

    private void checkRestorable(Object value) {
        boolean isKeyed = value instanceof Map || value instanceof Set;
        Wire.require(
                !isKeyed
                        || value.getClass() == LinkedHashMap.class && !isInAccessOrder(value)
                        || value.getClass() == LinkedHashSet.class
                        || value instanceof TreeMap<?, ?> map && map.comparator() == null
                        || value instanceof TreeSet<?> set && set.comparator() == null,
                "a restore would change the order of a map or set: use LinkedHashMap in"
                        + " insertion order, LinkedHashSet, or TreeMap and TreeSet in natural"
                        + " order");
        Wire.require(
                !(value instanceof TreeMap || value instanceof TreeSet)
                        || behavesAs(value.getClass(), TreeMap.class)
                        || behavesAs(value.getClass(), TreeSet.class),
                "a restore would change the class of a map or set: use no subclass");
        Wire.require(
                !(value instanceof List) || value.getClass() == ArrayList.class,
                "a restore would change the class of a list: use ArrayList");
        if (isKeyed || value instanceof List || value instanceof byte[]) {
            checkNotSeen(value);
        }
    }

    private void checkNotSeen(Object value) {
        Wire.require(
                seen.add(value),
                "a collection or array occurs twice in the state, and a restore would make two"
                        + " copies: store a key or a copy");
    }

    private List<Object> items(Collection<?> all) {
        List<Object> items = new ArrayList<>(all.size());
        all.forEach(item -> items.add(value(item)));
        return items;
    }

    /** The order of Map.of and HashMap differs between replicas, so they are sorted. */
    private Pairs entries(Map<?, ?> map) {
        boolean isOrdered = map instanceof LinkedHashMap || map instanceof SortedMap;
        List<Object> items = new ArrayList<>();
        Map<?, ?> ordered = isOrdered ? map : new TreeMap<Object, Object>(map);
        Wire.require(!isTyped() || ordered.size() == map.size(), "a map has two equal keys");
        ordered.forEach((key, item) -> Collections.addAll(items, value(key), value(item)));
        return new Pairs(items);
    }

    private Object allFields(Object owner) {
        List<Shape.Member> members = Shape.membersOf(owner.getClass());
        List<Object> items = new ArrayList<>(2 * members.size());
        for (Shape.Member member : members) {
            if (this != BY_POSITION) {
                items.add(member.encodedName());
            }
            try {
                items.add(value(member.get(owner)));
            } catch (IllegalArgumentException wrong) {
                String place = "field '" + member.name() + "': ";
                throw isTyped() ? new IllegalArgumentException(place + wrong.getMessage()) : wrong;
            }
        }
        return this == BY_POSITION ? items : new Pairs(items);
    }

    /** Omits zero values, so that a build can add a field to a record. */
    private Pairs stateFields(Object owner) {
        List<Object> items = new ArrayList<>();
        if (isWhole) {
            Collections.addAll(items, RECORD_MARK, null);
        }
        for (Shape.Member member : Shape.sortedMembersOf(owner.getClass())) {
            try {
                Object now = value(member.checked(owner));
                byte[] zero = Wire.encode(value(member.shape().zero()));
                if (isWhole || !Arrays.equals(Wire.encode(now), zero)) {
                    Collections.addAll(items, member.name(), now);
                }
            } catch (IllegalArgumentException refusal) {
                throw new IllegalArgumentException(member.name() + ": " + refusal.getMessage());
            }
        }
        return new Pairs(items);
    }
}
