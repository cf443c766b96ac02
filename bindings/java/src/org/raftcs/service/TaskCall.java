package org.raftcs.service;

import java.io.Serializable;
import java.lang.invoke.SerializedLambda;
import java.lang.reflect.Field;
import java.lang.reflect.Method;

/** A {@link TableTask} with its arguments, such as {@code TaskCall.of(this::release, seat)}. */
public final class TaskCall {
    /** A reference to a task with no arguments. */
    public interface Method0 extends Serializable {
        void run() throws Exception;
    }

    /** A reference to a task with one argument. */
    public interface Method1<A> extends Serializable {
        void run(A a) throws Exception;
    }

    /** A reference to a task with two arguments. */
    public interface Method2<A, B> extends Serializable {
        void run(A a, B b) throws Exception;
    }

    /** A reference to a task with three arguments. */
    public interface Method3<A, B, C> extends Serializable {
        void run(A a, B b, C c) throws Exception;
    }

    /** A reference to a task with four arguments. */
    public interface Method4<A, B, C, D> extends Serializable {
        void run(A a, B b, C c, D d) throws Exception;
    }

    private static final String NEEDS_REFERENCE =
            "cannot schedule this function, because a timer stores only a task's name and"
                    + " arguments. Pass a reference such as this::release, directly and with all"
                    + " of its arguments, or use TaskCall.byName";
    private static final String NEEDS_NAME =
            "cannot schedule this function, because its compiled form does not name a method of"
                    + " the service. Use TaskCall.byName(\"release\", arguments...)";

    final String task;
    final Object[] arguments;

    private TaskCall(String task, Object[] arguments) {
        this.task = task;
        this.arguments = arguments;
    }

    /** A call with no arguments. */
    public static TaskCall of(Method0 task) {
        return byName(nameOf(task));
    }

    /** A call with one argument. */
    public static <A> TaskCall of(Method1<A> task, A a) {
        return byName(nameOf(task), a);
    }

    /** A call with two arguments. */
    public static <A, B> TaskCall of(Method2<A, B> task, A a, B b) {
        return byName(nameOf(task), a, b);
    }

    /** A call with three arguments. */
    public static <A, B, C> TaskCall of(Method3<A, B, C> task, A a, B b, C c) {
        return byName(nameOf(task), a, b, c);
    }

    /** A call with four arguments. */
    public static <A, B, C, D> TaskCall of(Method4<A, B, C, D> task, A a, B b, C c, D d) {
        return byName(nameOf(task), a, b, c, d);
    }

    /** A call with any number of arguments, which is checked only when it is scheduled. */
    public static TaskCall byName(String task, Object... arguments) {
        return new TaskCall(task, arguments.clone());
    }

    /** Only the serialized form of a method reference names its method. */
    private static String nameOf(Serializable reference) {
        try {
            Method describe = reference.getClass().getDeclaredMethod("writeReplace");
            describe.setAccessible(true);
            if (describe.invoke(reference) instanceof SerializedLambda target
                    && target.getCapturedArgCount() == 1
                    && target.getCapturedArg(0) instanceof TableService
                    && !target.getImplMethodName().contains("$")) { // as in a lambda's body
                return target.getImplMethodName();
            }
            throw new IllegalArgumentException(NEEDS_REFERENCE);
        } catch (NoSuchMethodException ordinaryClass) {
            return nameInKotlinAdapter(reference);
        } catch (ReflectiveOperationException error) {
            throw new IllegalArgumentException(NEEDS_REFERENCE, error);
        }
    }

    /** Older Kotlin compilers wrap a kotlin.jvm.internal.FunctionReference in an adapter class. */
    private static String nameInKotlinAdapter(Object adapter) {
        try {
            if (adapter.getClass().getName().contains("$sam$")) {
                Field field = adapter.getClass().getDeclaredField("function");
                field.setAccessible(true);
                Object function = field.get(adapter);
                if (call(function, "getBoundReceiver") instanceof TableService service
                        && call(call(function, "getOwner"), "getJClass") instanceof Class<?> owner
                        && owner.isInstance(service) // unlike that of an extension function
                        && call(function, "getSignature") instanceof String signature) {
                    return signature.substring(0, signature.indexOf('(')); // respects @JvmName
                }
            }
            throw new IllegalArgumentException(NEEDS_NAME);
        } catch (ReflectiveOperationException error) {
            throw new IllegalArgumentException(NEEDS_NAME, error);
        }
    }

    private static Object call(Object target, String getter) throws ReflectiveOperationException {
        Method method = target.getClass().getMethod(getter);
        method.setAccessible(true);
        return method.invoke(target);
    }
}
