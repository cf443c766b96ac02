package org.raftcs.service;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.time.Duration;
import java.time.format.DateTimeParseException;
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

/** A command or query of a service's interface, or a task of its class. */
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

    private static Operation of(Method method) {
        Wire.require(!method.isAnnotationPresent(TableTask.class), misplacedTask(method));
        Command command = method.getAnnotation(Command.class);
        Query query = method.getAnnotation(Query.class);
        Wire.require(command == null ^ query == null, method + " needs either @Command or @Query");
        if (command == null) {
            return new Operation(method, "query", query.value(), query.since(), "");
        }
        String kind = command.subscription() ? "subscription" : "command";
        return new Operation(method, kind, command.value(), command.since(), "");
    }

    static Operation ofTask(Method method) {
        TableTask task = method.getAnnotation(TableTask.class);
        try {
            String period = task.every().isEmpty()
                    ? ""
                    : " every " + TableContext.roundUpToMs(Duration.parse(task.every()));
            return new Operation(method, "task", task.value(), 1, period);
        } catch (DateTimeParseException wrong) {
            throw new IllegalArgumentException("the period of the task '" + method.getName()
                    + "' is not a Duration. Write it like \"PT30S\", \"PT1H\" or \"P1D\"", wrong);
        }
    }

    static String misplacedTask(Method method) {
        return "the task '" + method.getName() + "' cannot be static or in an interface. Make it an"
                + " instance method of a class that extends TableService";
    }

    private Operation(Method method, String kind, String[] names, int since, String period) {
        Wire.require(
                Set.of(names).size() == method.getParameterCount(),
                method + " needs the name of each argument in its annotation");
        this.method = method;
        method.setAccessible(true);
        this.names = names;
        this.since = since;
        isCommand = !kind.equals("query");
        isSubscription = kind.equals("subscription");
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
                kind + " " + declared + " -> " + Formats.declare(result, method, 0) + period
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
     * would change how a StateMachine replays its log. An invalid one fails only when it is called,
     * so that deployed code still loads.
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
                    all.put(method.getName(), of(method));
                } catch (IllegalArgumentException invalid) {
                    continue; // see whyInvalid
                }
            }
        }
        return all;
    }

    /** Requires an annotated default method that withDefaultsOf has omitted. */
    static IllegalArgumentException whyInvalid(Method method) {
        String reason = "a service cannot overload it. Give it a name of its own";
        try {
            of(method);
        } catch (IllegalArgumentException invalid) {
            reason = invalid.getMessage();
        }
        return new IllegalArgumentException(
                "the method '" + method.getName() + "' cannot run in the service: " + reason);
    }

    /** Sorted by name. */
    static Map<String, Operation> allOf(Class<?> api) {
        Map<String, Operation> all = new TreeMap<>();
        for (Method method : api.getMethods()) {
            if (Modifier.isAbstract(method.getModifiers())) {
                Operation other = all.put(method.getName(), of(method));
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
