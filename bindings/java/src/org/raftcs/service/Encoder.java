package org.raftcs.service;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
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

/** Turns Java values into those of {@link Wire}, in the one form that all replicas agree on. */
final class Encoder {
    static final Encoder CALLS = new Encoder(null);

    private final Set<Object> seen; // only for state: the mutable objects written so far

    private Encoder(Set<Object> seen) {
        this.seen = seen;
    }

    static Encoder forState() {
        return new Encoder(Collections.newSetFromMap(new IdentityHashMap<>()));
    }

    Object value(Object value) {
        if (seen != null) {
            checkRestorable(value);
        }
        if (value == null) {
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
            return set instanceof TreeSet ? Wire.Pairs.of("sorted", items(set)) : items(set);
        } else if (value instanceof Map<?, ?> map) {
            return map instanceof TreeMap && seen != null ? List.of(entries(map)) : entries(map);
        } else if (value instanceof Record) {
            return seen == null ? allFields(value) : changedFields(value, null);
        }
        Shape.of(value.getClass()); // throws unless it is a scalar
        return value;
    }

    private void checkRestorable(Object value) {
        boolean isKeyed = value instanceof Map || value instanceof Set;
        Wire.require(
                !isKeyed
                        || value.getClass() == LinkedHashMap.class
                        || value.getClass() == LinkedHashSet.class
                        || value instanceof TreeMap<?, ?> map && map.comparator() == null
                        || value instanceof TreeSet<?> set && set.comparator() == null,
                "a restore would change the order of a map or set: use LinkedHashMap,"
                        + " LinkedHashSet, or TreeMap and TreeSet in natural order");
        Wire.require(
                !(value instanceof List) || value.getClass() == ArrayList.class,
                "a restore would change the class of a list: use ArrayList");
        Wire.require(
                !(isKeyed || value instanceof List || value instanceof byte[]) || seen.add(value),
                "a collection or array occurs twice in the state, and a restore would make two"
                        + " copies: store a key or a copy");
    }

    private List<Object> items(Collection<?> all) {
        List<Object> items = new ArrayList<>();
        all.forEach(item -> items.add(value(item)));
        return items;
    }

    /** The order of Map.of and HashMap differs between replicas, so they are sorted. */
    private Wire.Pairs entries(Map<?, ?> map) {
        boolean isOrdered = map instanceof LinkedHashMap || map instanceof SortedMap;
        List<Object> items = new ArrayList<>();
        (isOrdered ? map : new TreeMap<Object, Object>(map))
                .forEach((key, item) -> Collections.addAll(items, value(key), value(item)));
        return new Wire.Pairs(items);
    }

    private Wire.Pairs allFields(Object owner) {
        List<Object> items = new ArrayList<>();
        for (Shape.Member member : Shape.membersOf(owner.getClass())) {
            Collections.addAll(items, member.name(), value(member.get(owner)));
        }
        return new Wire.Pairs(items);
    }

    /** The fields that differ from those of `initial`, or from zero if that is null. */
    Wire.Pairs changedFields(Object owner, Object initial) {
        List<Shape.Member> members = new ArrayList<>(Shape.membersOf(owner.getClass()));
        members.sort(Comparator.comparing(Shape.Member::name));
        List<Object> items = new ArrayList<>();
        for (Shape.Member member : members) {
            Wire.require(
                    member.get(owner) != null || member.shape().raw() != Optional.class,
                    "an Optional in the state is null");
            Object now = value(member.get(owner));
            Object before = initial == null ? member.shape().zero() : member.get(initial);
            if (!Arrays.equals(Wire.encode(now), Wire.encode(forState().value(before)))) {
                Collections.addAll(items, member.name(), now);
            }
        }
        return new Wire.Pairs(items);
    }
}
