package org.raftcs.service;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.raftcs.internal.Packer.Pairs;

/** A command or query of a service's interface. */
final class Operation {
    final Method method;
    final boolean isCommand;
    final boolean isSubscription;
    final int since;
    final List<Shape> arguments = new ArrayList<>();
    final Shape result;
    final String signature;
    final String declaration; // for a table service
    private final String[] names;
    private final List<Integer> sortedArguments = new ArrayList<>(); // may hold a comparator

    private Operation(Method method) {
        Command command = method.getAnnotation(Command.class);
        Query query = method.getAnnotation(Query.class);
        isCommand = command != null;
        Wire.require(isCommand == (query == null), method + " needs either @Command or @Query");
        names = isCommand ? command.value() : query.value();
        Wire.require(
                Set.of(names).size() == method.getParameterCount(),
                method + " needs the name of each argument in its annotation");
        this.method = method;
        method.setAccessible(true);
        since = isCommand ? command.since() : query.since();
        isSubscription = isCommand && command.subscription();
        result = Shape.of(method.getGenericReturnType());
        StringJoiner spelled = new StringJoiner(", ", method.getName() + "(", ")");
        StringJoiner declared = new StringJoiner(", ", method.getName() + "(", ")");
        Shape.checkName(method.getName());
        for (int i = 0; i < names.length; i++) {
            Shape shape = Shape.of(method.getGenericParameterTypes()[i]);
            arguments.add(shape);
            Shape.checkName(names[i]);
            declared.add(Formats.field(names[i], shape, method.getParameters()[i], 0));
            spelled.add(names[i] + ": " + shape.signature());
            if (shape.contains(Shape::isSorted)) {
                sortedArguments.add(i);
            }
        }
        signature = spelled.toString();
        declaration =
                (isSubscription ? "subscription " : isCommand ? "command " : "query ")
                        + declared + " -> " + Formats.declare(result, method, 0)
                        + Formats.doc(method);
    }

    /** For a deterministic service. */
    Object description() {
        List<Object> described = new ArrayList<>();
        for (int i = 0; i < names.length; i++) {
            described.add(arguments.get(i).named(names[i], 0));
        }
        return Pairs.of(
                "name", method.getName(),
                "kind", isCommand ? "command" : "query",
                "arguments", described,
                "result", result.describe(0));
    }

    /** A null for an argument with a default becomes nil, so that the service applies its own. */
    byte[] encodeCall(Object[] given) {
        Object[] values = given.clone();
        for (int i = 0; i < values.length; i++) {
            if (values[i] == null && method.getParameters()[i].isAnnotationPresent(Default.class)) {
                values[i] = Optional.empty();
                if (arguments.get(i).raw() == Optional.class) {
                    Warnings.logOnce("null for the argument '" + names[i] + "' of "
                            + method.getName() + " means Optional.empty(), not its @Default. Pass"
                            + " an Optional");
                }
            }
        }
        byte[] call = Message.encode(Encoder.TYPED, method.getName(), values);
        for (int i : sortedArguments) {
            if (given[i] != null) {
                checkOrder(i, given[i]);
            }
        }
        return call;
    }

    /** It only warns, because the client cannot tell whether the service stores the argument. */
    private void checkOrder(int i, Object given) {
        Consumer<String> warn =
                text -> Warnings.logOnce(
                        "the argument '" + names[i] + "' of " + method.getName() + ": " + text);
        try {
            byte[] encoded = Wire.encode(Encoder.BY_POSITION.value(given));
            ReadBack.check(arguments.get(i), given, encoded, warn);
        } catch (IllegalArgumentException | ClassCastException lossy) {
            warn.accept(lossy.getMessage());
        }
    }

    static boolean isAnnotated(Method method) {
        return method.isAnnotationPresent(Command.class) || method.isAnnotationPresent(Query.class);
    }

    /**
     * As allOf, with the annotated default methods. Only a table service offers them: a new method
     * would change how a StateMachine replays its log. An invalid one stays a method of the client.
     */
    static Map<String, Operation> withDefaultsOf(Class<?> api) {
        Map<String, Operation> all = allOf(api);
        List<Method> annotated =
                Arrays.stream(api.getMethods())
                        .filter(method -> isAnnotated(method) && !method.isBridge())
                        .toList();
        List<String> names = annotated.stream().map(Method::getName).toList();
        for (Method method : annotated) {
            if (method.isDefault() && Collections.frequency(names, method.getName()) == 1) {
                try {
                    all.put(method.getName(), new Operation(method));
                } catch (IllegalArgumentException invalid) {
                    Warnings.logOnce(Warnings.runsInClient(method) + ": " + invalid.getMessage());
                }
            }
        }
        return all;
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
