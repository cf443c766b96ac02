package org.raftcs.service;

import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.MethodType;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.raftcs.service.ClassFile.Kind;
import org.raftcs.service.ClassFile.Step;

/** Follows calls through a program's own classes, without running or initializing them. */
final class CallGraph {
    private final Class<?> self;
    private final Map<Class<?>, Map<String, List<Step>>> classes = new HashMap<>();

    /** A call on a supertype of `self` is assumed to be a call on `self`. */
    CallGraph(Class<?> self) {
        this.self = self;
    }

    static Step callOf(Executable code) {
        Class<?> result = code instanceof Method method ? method.getReturnType() : void.class;
        return new Step(
                Kind.CALL,
                code.getDeclaringClass().getName().replace('.', '/'),
                code instanceof Method ? code.getName() : "<init>",
                MethodType.methodType(result, code.getParameterTypes()).descriptorString());
    }

    /** Object for a missing class, which is harmless as long as no call uses it. */
    Class<?> ownerOf(Step step) {
        try {
            return Class.forName(step.owner().replace('/', '.'), false, self.getClassLoader());
        } catch (ClassNotFoundException | LinkageError missing) {
            return Object.class;
        }
    }

    /** A jar may include libraries, such as loggers, so this compares domains: org.example. */
    boolean isOwn(Class<?> type) {
        return type.getClassLoader() != null
                && !type.isArray()
                && type.getPackage() != Table.class.getPackage()
                && (type.isAssignableFrom(self) || domainOf(type).equals(domainOf(self)));
    }

    private static List<String> domainOf(Class<?> type) {
        String[] parts = type.getPackageName().split("\\.");
        return Stream.of(parts).limit(parts[0].matches("com|org|net|dev|..") ? 2 : 1).toList();
    }

    private Map<String, List<Step>> methodsOf(Class<?> type) {
        return classes.computeIfAbsent(type, each -> {
            Map<String, List<Step>> methods = isOwn(each) ? read(each) : Map.of();
            methods.values().forEach(body -> body.removeIf(step -> step.kind().isOnlyOnStack()));
            return methods;
        });
    }

    static Map<String, List<Step>> read(Class<?> type) {
        String file = "/" + type.getName().replace('.', '/') + ".class";
        try (InputStream in = type.getResourceAsStream(file)) {
            Wire.require(in != null, "it has no class file");
            return new ClassFile(in.readAllBytes()).readMethods();
        } catch (IOException | RuntimeException error) {
            Warnings.logOnce("cannot check " + type + " against the row contract: " + error);
            return Map.of();
        }
    }

    /** Empty unless the program has the code of that call. */
    List<Step> bodyOf(Step call) {
        return bodyIn(ownerOf(call), call);
    }

    private List<Step> bodyIn(Class<?> type, Step call) {
        if (type == null || !isOwn(type)) {
            return List.of();
        }
        List<Step> body = methodsOf(type).get(call.name() + call.type());
        body = body != null ? body : bodyIn(type.getSuperclass(), call);
        for (Class<?> base : type.getInterfaces()) {
            body = body.isEmpty() ? bodyIn(base, call) : body;
        }
        return body;
    }

    /** The name of the call whose result a field starts with, or "". The field may be inherited. */
    String initializerOf(Class<?> type, String field) {
        if (type == null) {
            return "";
        }
        for (List<Step> body : methodsOf(type).values()) {
            for (int i = 1; i < body.size(); i++) {
                Step step = body.get(i);
                boolean isPut = step.kind() == Kind.PUT_STATIC || step.kind() == Kind.PUT_FIELD;
                if (isPut && step.name().equals(field)) {
                    return body.get(i - 1).name();
                }
            }
        }
        String name = initializerOf(type.getSuperclass(), field);
        for (Class<?> base : type.getInterfaces()) {
            name = name.isEmpty() ? initializerOf(base, field) : name;
        }
        return name;
    }

    /** The code that a step creates for others to call: a lambda, or a class such as a Runnable. */
    List<Step> callbacksOf(Step step) {
        if (!step.name().equals("<init>")) {
            return step.kind() == Kind.LAMBDA ? List.of(step) : List.of();
        }
        Class<?> type = ownerOf(step);
        boolean isPlain = type.getInterfaces().length == 0
                && (type.isRecord() || type.getSuperclass() == Object.class);
        if (isPlain || type.isAssignableFrom(self)) {
            return List.of();
        }
        return methodsOf(type).entrySet().stream()
                .filter(method -> !method.getKey().startsWith("<"))
                .flatMap(method -> method.getValue().stream())
                .toList();
    }

    /** These steps and all that they may lead to, except the fields that constructors assign. */
    Set<Step> reach(Collection<Step> roots) {
        Set<Step> reached = new LinkedHashSet<>();
        List<Step> queue = new ArrayList<>(roots);
        for (int i = 0; i < queue.size(); i++) {
            Step step = queue.get(i);
            if (!reached.add(step) || !step.type().startsWith("(")) {
                continue;
            }
            boolean isConstructor = step.name().equals("<init>");
            bodyOf(step).stream()
                    .filter(each -> !isConstructor || each.kind() != Kind.PUT_FIELD)
                    .forEach(queue::add);
            queue.addAll(callbacksOf(step));
            if (!isConstructor && ownerOf(step).isAssignableFrom(self)) {
                queue.addAll(bodyIn(self, step));
            }
        }
        return reached;
    }
}
