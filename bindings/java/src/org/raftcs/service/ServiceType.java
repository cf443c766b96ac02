package org.raftcs.service;

import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Method;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import java.util.function.Supplier;
import java.util.zip.CRC32;
import org.raftcs.internal.Packer.Pairs;

/** A {@link Service} interface together with the class that implements it. */
public final class ServiceType {
    private static final Map<String, Integer> HOOKS =
            Map.of("onSessionStart", 1, "onSessionEnd", 2, "onTimer", 8, "onIndexJump", 16);
    private static final int HAS_DIGEST = 8;
    private static final int BEGINS_HIGHEST = 16;
    private static final int EARLY_REPLIES = 32;
    private static final int HAS_TABLES = 64;
    private static final int TYPED = 1024;
    private static final long DIGEST_KIND = 5L << 32;
    private static final long LAYOUT_MASK = 0x7fffff;
    private static final int LAYOUT_SHIFT = 40;

    final Service info;
    final Map<String, Operation> operations;
    final TableType tables; // null for a StateMachine
    final Supplier<? extends StateMachine> factory;
    final boolean hasTimers;
    final boolean hasOwnSnapshot;
    final Class<?> implementation;
    final List<String> stateWarnings;
    private final Set<String> overridden = new HashSet<>(HOOKS.keySet());

    private ServiceType(Class<?> api, Map<String, Operation> operations, TableType tables) {
        this.operations = operations;
        this.tables = tables;
        info = infoOf(api);
        implementation = tables.implementation;
        factory = null;
        hasTimers = false;
        hasOwnSnapshot = false;
        stateWarnings = List.of();
    }

    private ServiceType(Class<?> api, Supplier<? extends StateMachine> factory) {
        this.factory = factory;
        info = infoOf(api);
        operations = Operation.allOf(api);
        operations.values().forEach(Operation::description); // refuses the value types of tables
        tables = null;
        StateMachine initial = factory.get();
        implementation = initial.getClass();
        Wire.require(api.isInstance(initial), implementation + " must implement " + api);
        Wire.require(
                !TaskMethods.existIn(implementation),
                "a StateMachine has no tasks. Use context().after and onTimer, or a TableService");
        Collections.addAll(overridden, "writeSnapshot", "readSnapshot");
        for (Method method : implementation.getMethods()) {
            if (method.getDeclaringClass() == StateMachine.class) {
                overridden.remove(method.getName());
            }
        }
        hasTimers = overridden.contains("onTimer");
        hasOwnSnapshot = overridden.contains("writeSnapshot");
        if (hasOwnSnapshot) {
            Wire.require(overridden.contains("readSnapshot"), "writeSnapshot needs readSnapshot");
        } else {
            Shape.membersOf(implementation).forEach(m -> m.shape().checkState(new HashSet<>()));
            new StateCodec(initial).encode(initial, false);
        }
        stateWarnings = hasOwnSnapshot ? List.of() : Aliases.warnings(initial, factory);
    }

    /**
     * The factory returns a new instance in the initial state each time.
     *
     * @throws IllegalArgumentException if a method or field is not supported
     */
    public static ServiceType of(Class<?> api, Supplier<? extends StateMachine> factory) {
        return new ServiceType(api, factory);
    }

    /**
     * A table service. The factory returns a new instance each time.
     *
     * @throws IllegalArgumentException if a method, table or field is not supported
     */
    public static ServiceType ofTables(Class<?> api, Supplier<? extends TableService> factory) {
        Map<String, Operation> operations = Operation.withDefaultsOf(api);
        return new ServiceType(api, operations, new TableType(api, operations.values(), factory));
    }

    static long[] tableHandles(List<ServiceType> types) {
        return types.stream()
                .filter(type -> type.tables != null)
                .mapToLong(type -> type.tables.sharedHandle())
                .toArray();
    }

    static Service infoOf(Class<?> api) {
        Service info = api.getAnnotation(Service.class);
        Wire.require(info != null && api.isInterface(), api + " must be a @Service interface");
        return info;
    }

    static String defaultName(Service info) {
        return info.value().substring(info.value().lastIndexOf('.') + 1);
    }

    private List<Object> offer() {
        if (tables != null) {
            return List.of(info.value(), 0, HAS_TABLES, 1, 1, 1, 1, 0);
        }
        int calls = overridden.stream().mapToInt(name -> HOOKS.getOrDefault(name, 0)).sum();
        int flags = TYPED | BEGINS_HIGHEST | (info.compare() ? HAS_DIGEST : 0);
        flags |= info.earlyReplies() ? EARLY_REPLIES : 0;
        int version = info.version();
        StringJoiner subscriptions = new StringJoiner(" ");
        for (Operation operation : operations.values()) {
            version = Math.max(version, operation.since);
            if (operation.isSubscription) {
                subscriptions.add(operation.method.getName());
            }
        }
        int format = info.snapshotVersion();
        long layout = hasOwnSnapshot ? 0 : StateCodec.layoutHash(implementation) & LAYOUT_MASK | 1;
        long digestKind = (layout << LAYOUT_SHIFT) + DIGEST_KIND + format;
        return List.of(
                info.value(), calls, flags, 1, version, 1, format, digestKind, 0,
                subscriptions.toString());
    }

    /** A checksum of the class files, so the node notices a correction. */
    static String version(List<ServiceType> types) {
        CRC32 checksum = new CRC32();
        for (ServiceType type : types) {
            String file = "/" + type.implementation.getName().replace('.', '/') + ".class";
            try (InputStream code = type.implementation.getResourceAsStream(file)) {
                checksum.update(code == null ? new byte[0] : code.readAllBytes());
            } catch (IOException error) {
                throw new IllegalStateException("cannot read " + file, error);
            }
        }
        return Long.toHexString(checksum.getValue());
    }

    static byte[] hello(List<ServiceType> types) {
        return hello(types, version(types));
    }

    static byte[] hello(List<ServiceType> types, String version) {
        List<?> offers = types.stream().map(ServiceType::offer).toList();
        return Wire.encode(List.of("hello", 1, defaultName(types.get(0).info), version, offers));
    }

    Object describe(long version) {
        List<?> methods =
                operations.values().stream()
                        .filter(operation -> operation.since <= version)
                        .map(Operation::description)
                        .toList();
        return List.of(
                "raftcs.methods/1",
                Pairs.of("type", info.value(), "version", version, "methods", methods));
    }
}
