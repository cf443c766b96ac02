package org.raftcs.service;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Finds methods that a service unexpectedly lacks, and logs warnings outside a node. */
final class Warnings {
    private static final Set<String> LOGGED = ConcurrentHashMap.newKeySet();

    private Warnings() {}

    static void logOnce(String text) {
        if (LOGGED.add(text)) {
            System.getLogger("org.raftcs").log(System.Logger.Level.WARNING, text);
        }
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
                warn.accept("the service does not offer the method '" + method.getName()
                        + "'. Make it abstract, with a name of its own and @Command or @Query");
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
}
