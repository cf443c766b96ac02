package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/** Finds declarations of a table service that may lose data, and logs warnings outside a node. */
final class Warnings {
    private static final Pattern UNMODIFIABLE =
            Pattern.compile("Immutable|Collections\\$(Unmodifiable|Empty|Singleton)");
    private static final Pattern ACCUMULATOR =
            Pattern.compile("^java\\..*\\.(atomic\\.|StringBuilder|StringBuffer|BitSet)");
    private static final Set<String> LOGGED = ConcurrentHashMap.newKeySet();

    private Warnings() {}

    static void logOnce(String text) {
        if (LOGGED.add(text)) {
            System.getLogger("org.raftcs").log(System.Logger.Level.WARNING, text);
        }
    }

    static String runsInClient(Method method) {
        return "the method '" + method.getName() + "' runs in the client, outside a transaction";
    }

    /** A default method is a helper for clients, unless it is annotated or overridden. */
    static void checkMethods(
            Class<?> api, Class<?> code, Collection<Operation> operations, Consumer<String> warn) {
        List<Method> inherited = List.of(code.getMethods());
        for (Method method : api.getMethods()) {
            boolean isOverridden = method.isDefault() && !inherited.contains(method);
            if ((isOverridden || isAnnotatedIn(api, method))
                    && !method.isBridge()
                    && operations.stream().noneMatch(each -> each.method.equals(method))) {
                warn.accept(runsInClient(method) + ". Make it abstract, with a name of its own and"
                        + " @Command or @Query");
            }
        }
    }

    /** A method does not inherit the annotations of the one that it overrides. */
    private static boolean isAnnotatedIn(Class<?> api, Method method) {
        for (Method each : api.getDeclaredMethods()) {
            if (Operation.isAnnotated(each)
                    && each.getName().equals(method.getName())
                    && Arrays.equals(each.getParameterTypes(), method.getParameterTypes())) {
                return true;
            }
        }
        return Arrays.stream(api.getInterfaces()).anyMatch(base -> isAnnotatedIn(base, method));
    }

    /** Warns if a TreeMap could order the keys differently. */
    static void checkKey(Table.Layout table, Consumer<String> warn) {
        Class<?> key = table.key().raw();
        String start = "table '" + table.name() + "' is ordered by ";
        if (key.isRecord() && Comparable.class.isAssignableFrom(key)) {
            warn.accept(start + "the fields of its key, not by compareTo. Declare the fields in the"
                    + " order that scans need");
        } else if (key.isEnum()) {
            List<String> names =
                    Arrays.stream(key.getEnumConstants()).map(c -> ((Enum<?>) c).name()).toList();
            if (!names.equals(names.stream().sorted().toList())) {
                warn.accept(start + "the names of its enum constants. If scans need the declared"
                        + " order, use an integer key");
            }
        }
    }

    static void checkField(Field field, TableService service, Consumer<String> warn) {
        if (holdsState(field, service, Collections.newSetFromMap(new IdentityHashMap<>()))) {
            warn.accept(mutableField(field.getDeclaringClass(), field.getName()));
        }
    }

    static String mutableField(Class<?> owner, String name) {
        return "the field '" + name + "' of " + owner.getName() + " is mutable, but its changes are"
                + " neither replicated nor rolled back. Keep state in a Table, and constants in"
                + " List.of or Map.of";
    }

    /** Searches the service's own classes, but not those of libraries, such as loggers. */
    private static boolean holdsState(Field field, Object owner, Set<Object> seen) {
        if (field.isSynthetic() || !field.trySetAccessible()) {
            return false;
        } else if (!Modifier.isFinal(field.getModifiers())) {
            return true;
        }
        Object value = new Shape.Member(field.getName(), null, field).get(owner);
        if (value == null || value instanceof Table || !seen.add(value)) {
            return false;
        }
        Class<?> type = value.getClass();
        if (value instanceof Collection || value instanceof Map) {
            return !UNMODIFIABLE.matcher(type.getName()).find();
        } else if (type.isArray()) { // Java has no other form for a constant array
            return !Modifier.isStatic(field.getModifiers());
        } else if (!type.getPackageName().equals(field.getDeclaringClass().getPackageName())) {
            return ACCUMULATOR.matcher(type.getName()).find();
        }
        return Arrays.stream(type.getDeclaredFields()).anyMatch(f -> holdsState(f, value, seen));
    }
}
