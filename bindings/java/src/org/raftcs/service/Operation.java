package org.raftcs.service;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;

/** A command or query of a service's interface. */
final class Operation {
    final Method method;
    final boolean isCommand;
    final int since;
    final List<Shape> arguments = new ArrayList<>();
    final Shape result;
    final String signature;
    final Object description;

    private Operation(Method method) {
        Command command = method.getAnnotation(Command.class);
        Query query = method.getAnnotation(Query.class);
        isCommand = command != null;
        Wire.require(isCommand == (query == null), method + " needs either @Command or @Query");
        String[] names = isCommand ? command.value() : query.value();
        Wire.require(
                Set.of(names).size() == method.getParameterCount(),
                method + " needs the name of each argument in its annotation");
        this.method = method;
        method.setAccessible(true);
        since = isCommand ? command.since() : query.since();
        result = Shape.of(method.getGenericReturnType());
        StringJoiner spelled = new StringJoiner(", ", method.getName() + "(", ")");
        List<Object> described = new ArrayList<>();
        for (int i = 0; i < names.length; i++) {
            Shape shape = Shape.of(method.getGenericParameterTypes()[i]);
            arguments.add(shape);
            described.add(shape.named(Shape.checkName(names[i]), 0));
            spelled.add(names[i] + ": " + shape.signature());
        }
        signature = spelled.toString();
        description =
                Wire.Pairs.of(
                        "name", Shape.checkName(method.getName()),
                        "kind", isCommand ? "command" : "query",
                        "arguments", described,
                        "result", result.describe(0));
    }

    /** Sorted by name. */
    static Map<String, Operation> allOf(Class<?> api) {
        Map<String, Operation> all = new TreeMap<>();
        for (Method method : api.getMethods()) {
            if (Modifier.isAbstract(method.getModifiers())) {
                Operation other = all.put(method.getName(), new Operation(method));
                Wire.require(other == null, "a service cannot overload " + method.getName());
            }
        }
        return all;
    }

    /** Null if they are wrong. */
    Object[] decodeArguments(List<?> given) {
        if (given.size() != arguments.size()) {
            return null;
        }
        Object[] values = new Object[given.size()];
        try {
            Arrays.setAll(values, i -> Decoder.CALLS.value(arguments.get(i), given.get(i)));
            return values;
        } catch (IllegalArgumentException wrong) {
            return null;
        }
    }
}
