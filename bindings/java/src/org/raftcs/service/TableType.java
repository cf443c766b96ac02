package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.raftcs.internal.Native;

/** Offers a {@link TableService} to the library, whose workers call its methods. */
final class TableType {
    private static final Map<String, String> HOOKS =
            Map.of(
                    "onTimer", "timer",
                    "onSessionStart", "session_start",
                    "onSessionEnd", "session_end");

    // By handle. The native code has only weak references.
    private static final Map<Long, TableType> OFFERED = new ConcurrentHashMap<>();

    private record Entry(Method method, boolean isQuery, List<Shape> arguments) {}

    final Class<?> implementation;
    private final Supplier<? extends TableService> factory;
    private final int timeoutMs;
    private final List<String> texts = new ArrayList<>(); // as ServerNative.offer takes them
    private final Map<Field, Table.Layout> tables = new LinkedHashMap<>();
    private final List<Field> indexes = new ArrayList<>();
    private final List<String> indexDeclarations;
    private final TaskMethods tasks;
    private final List<Entry> entries = new ArrayList<>();
    private final Queue<TableService> idle = new ConcurrentLinkedQueue<>();
    private long sharedHandle;

    TableType(
            Class<?> api,
            Collection<Operation> operations,
            Supplier<? extends TableService> factory) {
        this.factory = factory;
        TableService first = factory.get();
        implementation = first.getClass();
        Wire.require(api.isInstance(first), implementation + " must implement " + api);
        timeoutMs = ServiceType.infoOf(api).timeoutMs();
        Wire.require(timeoutMs > 0, "timeoutMs must be above 0");
        texts.add(ServiceType.infoOf(api).value());
        texts.add(api.isAnnotationPresent(Doc.class) ? api.getAnnotation(Doc.class).value() : "");
        int warningsAt = texts.size();
        List<String> warnings = new ArrayList<>();
        for (Class<?> c = implementation; c != TableService.class; c = c.getSuperclass()) {
            for (Field field : c.getDeclaredFields()) {
                addField(field);
            }
        }
        indexDeclarations = bind(first);
        texts.addAll(indexDeclarations);
        Warnings.checkMethods(api, implementation, operations, warnings::add);
        operations.forEach(this::addMethod);
        tasks = new TaskMethods(implementation);
        tasks.all().forEach(this::addMethod);
        for (Method hook : TableService.class.getDeclaredMethods()) {
            if (HOOKS.containsKey(hook.getName()) && isOverridden(hook)) {
                texts.add(HOOKS.get(hook.getName()));
                entries.add(new Entry(hook, false, List.of(Shape.of(String.class))));
            }
        }
        texts.add(warningsAt, String.join("\n", warnings.stream().distinct().toList()));
        idle.add(first);
    }

    private void addMethod(Operation operation) {
        texts.add(operation.declaration);
        entries.add(new Entry(operation.method, !operation.isCommand, operation.arguments));
    }

    private boolean isOverridden(Method hook) {
        return !List.of(implementation.getMethods()).contains(hook);
    }

    private void addField(Field field) {
        String name = field.getName();
        Wire.require(
                Modifier.isFinal(field.getModifiers()) || field.isSynthetic(),
                "the field '" + name + "' must be final: a table service keeps its state in its"
                        + " tables. Anything else would be lost at a deployment or failover");
        if (Table.Index.class.isAssignableFrom(field.getType())) {
            indexes.add(field);
        }
        if (field.getType() != Table.class) {
            return;
        }
        Wire.require(
                field.getGenericType() instanceof ParameterizedType
                        && !Modifier.isStatic(field.getModifiers()),
                "the table '" + name + "' needs a key and a row type, and must not be static");
        var types = ((ParameterizedType) field.getGenericType()).getActualTypeArguments();
        try {
            Shape key = Shape.of(types[0]);
            Shape row = Shape.of(types[1]);
            texts.add(declareTable(field, key, row));
            tables.put(field, new Table.Layout(tables.size(), name, key, row, row.isMutable(),
                    field.isAnnotationPresent(SkipUnreadable.class)));
        } catch (IllegalArgumentException wrong) {
            throw new IllegalArgumentException("the table '" + name + "': " + wrong.getMessage());
        }
        field.setAccessible(true);
    }

    private static String declareTable(Field field, Shape key, Shape row) {
        Renamed renamed = field.getAnnotation(Renamed.class);
        return field.getName()
                + (renamed == null ? "" : " was " + String.join(" was ", renamed.value()))
                + ": " + Formats.declareKey(key, 0) + " -> " + Formats.declare(row, 0)
                + (field.isAnnotationPresent(SkipUnreadable.class) ? " skip_unreadable" : "");
    }

    private TableService bound(TableService service) {
        Wire.require(
                bind(service).equals(indexDeclarations),
                "two instances of the service declare different indexes. Use constant field names");
        return service;
    }

    /** Returns the declarations of the indexes, which only an instance knows. */
    private List<String> bind(TableService service) {
        for (Field field : tables.keySet()) {
            Object table = new Shape.Member(field.getName(), null, field).get(service);
            Wire.require(table != null, "the table '" + field.getName() + "' is null");
            ((Table<?, ?>) table).bind(service, tables.get(field));
        }
        List<String> declarations = new ArrayList<>();
        for (int i = 0; i < indexes.size(); i++) {
            declarations.add(TableIndex.bind(service, indexes.get(i), tables.size() + i));
        }
        return declarations;
    }

    /** A new raftcs_sm_type_t, which {@link #release} frees. */
    long offer() {
        Wire.require(texts.stream().noneMatch(t -> t.contains("\0")), "a @Doc contains a NUL");
        byte[] joined = Wire.utf8(String.join("\0", texts) + "\0");
        int tableCount = tables.size() + indexes.size();
        long handle = ServerNative.offer(this, joined, tableCount, entries.size(), timeoutMs);
        OFFERED.put(handle, this);
        return handle;
    }

    static void release(long handle) {
        OFFERED.remove(handle);
        ServerNative.release(handle);
    }

    /** For nodes. It is never freed, because an abandoned method may outlive its node. */
    synchronized long sharedHandle() {
        if (sharedHandle == 0) {
            sharedHandle = offer();
        }
        return sharedHandle;
    }

    /** Called from C. Returns the bits of TableContext.uses. */
    private int run(
            long txn,
            int method,
            long index,
            long session,
            long now,
            byte[] caller,
            byte[] user,
            byte[] sessionError,
            byte[] given) {
        Entry entry = entries.get(method);
        String name = ServerNative.text(caller);
        String userName = ServerNative.text(user);
        TableContext context = new TableContext(
                txn, tasks, entry.isQuery, index, session, now, name, userName, sessionError);
        TableService service = idle.poll();
        try {
            service = service != null ? service : bound(factory.get());
            service.currentContext = context;
            invoke(entry, service, (List<?>) Wire.parse(given, Wire.CALL_DEPTH_MAX));
        } catch (Throwable thrown) {
            boolean isWrapped = thrown instanceof InvocationTargetException;
            report(context, isWrapped ? thrown.getCause() : thrown);
        } finally {
            context.end();
            if (service != null) {
                service.currentContext = null;
                idle.add(service);
            }
        }
        return context.uses();
    }

    private static void invoke(Entry entry, TableService service, List<?> given)
            throws ReflectiveOperationException {
        Object[] arguments = new Object[given.size()];
        for (int i = 0; i < arguments.length; i++) {
            arguments[i] = Decoder.TYPED.value(entry.arguments.get(i), given.get(i));
        }
        Object result = entry.method.invoke(service, arguments);
        service.currentContext.writeBack();
        try {
            if (entry.method.getReturnType() != void.class) {
                byte[] reply = Wire.encode(Encoder.BY_POSITION.value(result));
                ServerNative.reply(service.currentContext.txn(), reply);
            }
        } catch (IllegalArgumentException wrong) {
            throw new IllegalArgumentException("its result: " + wrong.getMessage());
        }
    }

    private static void report(TableContext context, Throwable error) {
        long txn = context.txn();
        if (error instanceof Refused refused) {
            byte[] text = refused.getMessage().getBytes(StandardCharsets.UTF_8);
            ServerNative.refuse(txn, refused.code(), text);
            return;
        }
        if (error instanceof InterruptedException && isOnCaller()) {
            Thread.currentThread().interrupt(); // the caller must not lose its interrupt
        }
        String reason = error + placeOf(error);
        Throwable cause = error.getCause();
        if (cause instanceof InvocationTargetException) {
            cause = cause.getCause();
        }
        reason += cause == null ? "" : ", caused by " + cause + placeOf(cause);
        ServerNative.failCall(txn, reason.getBytes(StandardCharsets.UTF_8));
        context.noteTrace(error);
    }

    private static boolean isOnCaller() {
        return Stream.of(new Throwable().getStackTrace())
                .anyMatch(frame -> frame.getClassName().equals(Native.class.getName()));
    }

    /** The innermost line of the method that is outside the JDK and this package. */
    static String placeOf(Throwable error) {
        for (StackTraceElement frame : error.getStackTrace()) {
            String name = frame.getClassName();
            if (name.equals(TableType.class.getName())) {
                break;
            } else if (!name.matches("(java|jdk|sun|org\\.raftcs)\\..*")) {
                return " (" + frame.getFileName() + ":" + frame.getLineNumber() + ")";
            }
        }
        return "";
    }
}
