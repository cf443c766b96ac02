package org.raftcs.service;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** The methods of a class that have the annotation {@link TableTask}. */
final class TaskMethods {
    private final Map<String, Operation> byName = new TreeMap<>();

    TaskMethods(Class<?> implementation) {
        List<Method> methods = methodsOf(implementation).filter(m -> !m.isBridge()).toList();
        for (Method method : methods) {
            if (method.isAnnotationPresent(TableTask.class)) {
                check(method, methods);
                byName.putIfAbsent(method.getName(), Operation.ofTask(method));
            }
        }
    }

    /** A method comes before those that it overrides. */
    private static Stream<Method> methodsOf(Class<?> type) {
        Stream<Class<?>> bases = Stream.concat(
                Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()));
        return Stream.concat(
                declaredIn(type),
                bases.filter(base -> base != Object.class).flatMap(TaskMethods::methodsOf));
    }

    /** A service without tasks may have a private method that names an absent, optional class. */
    private static Stream<Method> declaredIn(Class<?> type) {
        try {
            return Stream.of(type.getDeclaredMethods());
        } catch (NoClassDefFoundError missing) {
            Warnings.logOnce("only public methods of " + type + " can be tasks, because another"
                    + " method needs " + missing.getMessage() + ". Add that to the class path");
            return Stream.of(type.getMethods());
        }
    }

    private static void check(Method task, List<Method> methods) {
        Wire.require(
                !task.getDeclaringClass().isInterface() && !Modifier.isStatic(task.getModifiers()),
                Operation.misplacedTask(task));
        for (Method other : methods) {
            Wire.require(
                    !other.getName().equals(task.getName())
                            || Arrays.equals(other.getParameterTypes(), task.getParameterTypes()),
                    "a service cannot overload the task " + task.getName());
        }
    }

    static boolean existIn(Class<?> implementation) {
        return methodsOf(implementation).anyMatch(m -> m.isAnnotationPresent(TableTask.class));
    }

    Collection<Operation> all() {
        return byName.values();
    }

    byte[] encode(TaskCall call) {
        Operation task = byName.get(call.task);
        Wire.require(task != null, "'" + call.task + "' is not a task. Give it @TableTask");
        Wire.require(
                call.arguments.length == task.arguments.size(),
                "wrong number of arguments for the task " + task.signature);
        return task.encodeCall(call.arguments);
    }
}
