package org.raftcs.service;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reply;
import org.raftcs.Request;
import org.raftcs.Status;
import org.raftcs.internal.Native;
import org.raftcs.internal.Packer.Pairs;

/** Calls typed services, and runs them as a plugin. */
public final class Services {
    private Services() {}

    /** Runs this program as a plugin, which the script NAME.run starts with its arguments. */
    public static void serve(String[] arguments, ServiceType... types) {
        byte[] address = Native.text(arguments.length > 0 ? arguments[0] : "");
        List<ServiceType> all = List.of(types);
        PluginCode code = PluginCode.of(all);
        byte[] version = Native.text(code.version());
        long[] tables = ServiceType.tableHandles(all);
        if (!ServerNative.serveTables(address, tables, version, code.loadsFiles())) {
            byte[] hello = ServiceType.hello(all, code.version());
            new Channel(ServerNative.connect(address, hello), all).run();
        }
    }

    /**
     * A client of the default service. Its methods block, and throw {@link Refused} or {@link
     * org.raftcs.RaftcsException}. If a method ran but has no valid result, that has the status
     * MALFORMED and, for a command, the outcome APPLIED. Any thread may use the client.
     */
    public static <T> T proxy(Client client, Class<T> api) {
        String service = ServiceType.defaultName(ServiceType.infoOf(api));
        return proxy(client, api, service, CallOptions.DEFAULTS);
    }

    /** The same for any service, with options such as an idempotency key or stale reads. */
    public static <T> T proxy(Client client, Class<T> api, String service, CallOptions options) {
        return proxy(
                api,
                declaration -> {
                    // Only records and defaults can be adapted to the deployed code.
                    boolean adapts = declaration.contains("{") || declaration.contains("=");
                    CallOptions with = adapts ? options.withDeclaration(declaration) : options;
                    return (isCommand, payload) ->
                            isCommand
                                    ? client.submit(service, payload, with).join()
                                    : client.queryAndWait(service, payload, with);
                });
    }

    /** {@code senderFor} takes the declaration of a method, which may be empty. */
    static <T> T proxy(
            Class<T> api, Function<String, BiFunction<Boolean, byte[], Reply>> senderFor) {
        Map<String, Operation> operations = Operation.withDefaultsOf(api);
        BiFunction<Boolean, byte[], Reply> send = senderFor.apply("");
        Map<Operation, BiFunction<Boolean, byte[], Reply>> senders = new HashMap<>();
        operations.values().forEach(each -> senders.put(each, senderFor.apply(each.declaration)));
        Set<String> offered = ConcurrentHashMap.newKeySet();
        Object identity = new Object();
        InvocationHandler handler =
                (proxy, method, given) -> {
                    Object[] values = given == null ? new Object[0] : given;
                    if (method.getDeclaringClass() == Object.class) { // only equals has an argument
                        return values.length == 1 ? proxy == values[0] : method.invoke(identity);
                    }
                    Operation operation = operations.get(method.getName());
                    if (method.isDefault() && !isOffered(method, operation, offered, send)) {
                        if (Operation.isAnnotated(method) && !method.isBridge()) {
                            Warnings.logOnce(Warnings.runsInClient(method)
                                    + ", because the service does not offer it. Make it abstract");
                        }
                        return InvocationHandler.invokeDefault(proxy, method, values);
                    }
                    byte[] call = operation.encodeCall(values);
                    Reply reply = senders.get(operation).apply(operation.isCommand, call);
                    return resultOf(operation, reply);
                };
        Class<?>[] interfaces = {api};
        return api.cast(Proxy.newProxyInstance(api.getClassLoader(), interfaces, handler));
    }

    /**
     * A StateMachine and a service of release 0.5 lack default methods. This reads the description,
     * because a trial call would use up the caller's idempotency key.
     */
    private static boolean isOffered(
            Method method, Operation operation, Set<String> offered,
            BiFunction<Boolean, byte[], Reply> send) {
        if (operation == null || !operation.method.equals(method)) {
            return false;
        } else if (!offered.contains(method.getName())) {
            Reply reply = send.apply(false, Wire.encode(List.of("$methods")));
            List<?> parts = Wire.as(List.class, Wire.parse(reply.data(), Wire.STATE_DEPTH_MAX));
            for (Object each : Wire.as(List.class, Decoder.byName(parts.get(1)).get("methods"))) {
                offered.add(Wire.text(Decoder.byName(each).get("name")));
            }
        }
        return offered.contains(method.getName());
    }

    private static Object resultOf(Operation operation, Reply reply) {
        if (reply.appCode() == Refused.BAD_RESULT) {
            throw badResult(operation);
        } else if (reply.appCode() != 0) {
            throw new Refused(reply.appCode(), new String(reply.data(), StandardCharsets.UTF_8));
        }
        try {
            Object parsed = Wire.parse(reply.data(), Wire.STATE_DEPTH_MAX);
            return Decoder.TYPED.value(operation.result, parsed);
        } catch (IllegalArgumentException | Refused error) {
            throw badResult(operation);
        }
    }

    private static RaftcsException badResult(Operation operation) {
        return RaftcsException.of(
                Status.MALFORMED,
                operation.isCommand ? Outcome.APPLIED : Outcome.NONE,
                (operation.isCommand ? "the command was applied" : "the query ran")
                        + ", but its result is too large or not of the declared type");
    }

    /** The values of a push as the fields of a record, or empty if it has another name. */
    public static <T extends Record> Optional<T> readPush(
            Request request, String name, Class<T> values) {
        Message push = Message.parse(request.data());
        if (!push.name().equals(name)) {
            return Optional.empty();
        }
        List<Shape.Member> members = Shape.membersOf(values);
        List<Object> named = new ArrayList<>();
        for (int i = 0; i < Math.min(members.size(), push.fields().size()); i++) {
            Collections.addAll(named, Wire.utf8(members.get(i).name()), push.fields().get(i));
        }
        Object decoded = Decoder.TYPED.value(Shape.of(values), new Pairs(named));
        return Optional.of(values.cast(decoded));
    }
}
