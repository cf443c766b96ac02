package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.Supplier;

/**
 * Moves restored content into the collections that the constructor has made, because a transient
 * field may hold a view of them, such as keySet(), and the JVM objects to setting a final field.
 * That is right only for collections that no command can replace: those in final fields, also
 * within records.
 */
final class Refill {
    private final Map<Object, Integer> references = new IdentityHashMap<>();

    /** A second instance reveals the static collections, which a restore must not change. */
    Refill(StateMachine fresh, Supplier<? extends StateMachine> factory) {
        if (Shape.membersOf(fresh.getClass()).stream().anyMatch(Shape.Member::isFinal)) {
            count(fresh);
            count(factory.get());
        }
    }

    static boolean hasTransientReference(Class<?> type) {
        for (Class<?> each = type; each != StateMachine.class; each = each.getSuperclass()) {
            for (Field field : each.getDeclaredFields()) {
                if (Modifier.isTransient(field.getModifiers()) && !field.getType().isPrimitive()) {
                    return true;
                }
            }
        }
        return false;
    }

    private void count(Object value) {
        references.merge(value, 1, Integer::sum);
        if (value instanceof Map<?, ?> map) {
            map.values().forEach(this::count);
        } else if (value instanceof Collection<?> items) {
            items.forEach(this::count);
        } else if (value instanceof Optional<?> optional) {
            optional.ifPresent(this::count);
        } else if (value instanceof Record || value instanceof StateMachine) {
            Shape.membersOf(value.getClass()).forEach(member -> count(member.get(value)));
        }
    }

    /** Returns `initial` with the content of `restored` if it can hold that, or else `restored`. */
    @SuppressWarnings("unchecked")
    Object merge(Object initial, Object restored) {
        if (!canHold(initial, restored)) {
            return restored;
        } else if (initial instanceof Map) {
            ((Map<?, ?>) initial).clear();
            ((Map<Object, Object>) initial).putAll((Map<?, ?>) restored);
        } else if (initial instanceof List) {
            fillList((List<Object>) initial, (List<Object>) restored);
        } else if (initial instanceof Set<?> set) {
            set.clear();
            ((Set<Object>) set).addAll((Set<?>) restored);
        } else if (initial instanceof byte[] bytes && bytes.length == ((byte[]) restored).length) {
            System.arraycopy(restored, 0, bytes, 0, bytes.length);
        } else if (initial instanceof Optional<?> optional) {
            Object stored = ((Optional<?>) restored).orElse(null);
            Object item = merge(optional.orElse(null), stored);
            return item == stored ? restored : Optional.of(item);
        } else {
            return initial instanceof Record ? mergeRecord(initial, restored) : restored;
        }
        return initial;
    }

    private boolean canHold(Object initial, Object restored) {
        return initial != null
                && restored != null
                && references.getOrDefault(initial, 0) == 1
                && Encoder.behavesAs(initial.getClass(), restored.getClass())
                && !(initial instanceof SortedMap<?, ?> map && map.comparator() != null)
                && !(initial instanceof SortedSet<?> set && set.comparator() != null);
    }

    private static void fillList(List<Object> list, List<Object> restored) {
        if (list.size() == restored.size()) {
            Collections.copy(list, restored); // a subList() survives only this
        } else {
            list.clear();
            list.addAll(restored);
        }
    }

    private Object mergeRecord(Object initial, Object restored) {
        List<Shape.Member> members = Shape.membersOf(initial.getClass());
        Object[] values = new Object[members.size()];
        boolean isRefilled = false;
        for (int i = 0; i < values.length; i++) {
            Object stored = members.get(i).get(restored);
            values[i] = merge(members.get(i).get(initial), stored);
            isRefilled |= values[i] != stored;
        }
        return isRefilled ? Decoder.CALLS.construct(initial.getClass(), values) : restored;
    }
}
