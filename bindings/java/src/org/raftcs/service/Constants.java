package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/** The immutable records in static final fields, which code may compare with ==. */
final class Constants {
    private final Map<Class<?>, List<Object>> records = new HashMap<>();
    private final Set<Class<?>> searched = new HashSet<>();

    Constants(Class<?> service) {
        search(service);
    }

    /** The constant that equals a restored record, or else that record. */
    Object resolve(Object made) {
        search(made.getClass());
        for (Object constant : records.getOrDefault(made.getClass(), List.of())) {
            if (canReplace(constant, made)) {
                return constant;
            }
        }
        return made;
    }

    private void search(Class<?> type) {
        if (type == null || type.getClassLoader() == null || !searched.add(type)) {
            return;
        }
        for (Field field : type.getDeclaredFields()) {
            int modifiers = field.getModifiers();
            if (Modifier.isStatic(modifiers)
                    && Modifier.isFinal(modifiers)
                    && field.getType().isRecord()
                    && field.trySetAccessible()) {
                add(field);
            }
        }
        search(type.getSuperclass());
        search(type.getEnclosingClass());
        for (Class<?> implemented : type.getInterfaces()) {
            search(implemented);
        }
    }

    private void add(Field field) {
        try {
            Object constant = field.get(null);
            records.computeIfAbsent(field.getType(), type -> new ArrayList<>()).add(constant);
        } catch (IllegalAccessException error) {
            throw new IllegalStateException(error);
        }
    }

    /** Not by a record's equals(), which may skip fields. Mutable values must stay separate. */
    private static boolean canReplace(Object constant, Object made) {
        if (constant instanceof Record && made instanceof Record) {
            return Shape.membersOf(made.getClass()).stream()
                    .allMatch(member -> canReplace(member.get(constant), member.get(made)));
        } else if (constant instanceof Optional<?> a && made instanceof Optional<?> b) {
            return canReplace(a.orElse(null), b.orElse(null));
        }
        return !(made instanceof Iterable || made instanceof Map) && Objects.equals(constant, made);
    }
}
