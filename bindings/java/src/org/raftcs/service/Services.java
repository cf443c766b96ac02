package org.raftcs.service;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.LongAccumulator;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.Request;
import org.raftcs.internal.Native;
import org.raftcs.internal.Packer.Pairs;

/** Calls typed services, and runs them as a plugin. */
public final class Services {
    /** A function that calls a service through its argument. */
    @FunctionalInterface
    public interface Invocation<T, R> {
        R call(T service) throws Exception;
    }

    /** An {@link Invocation} without a result. */
    @FunctionalInterface
    public interface VoidInvocation<T> {
        void call(T service) throws Exception;
    }

    /** The result of a call and its log index, which is 0 in a {@link Harness}. */
    public record LoggedResult<R>(R value, long index) {}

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
        return ServiceProxy.create(
                api,
                declaration -> {
                    // Only records and defaults can be adapted to the deployed code.
                    boolean adapts = declaration.contains("{") || declaration.contains("=");
                    CallOptions with = adapts ? options.withDeclaration(declaration) : options;
                    return new Endpoint.OfClient(client, service, with);
                });
    }

    /**
     * Watches a query of a table service, with the options of the proxy:
     *
     * <pre>{@code Services.watch(jobs, j -> j.nextUp(10))}</pre>
     *
     * <p>The function must call one query of its argument, and should have no side effects. It runs
     * now up to that call, which fixes the query's arguments, and again for each result.
     */
    public static <T, R> Client.Watch<R> watch(T proxy, Invocation<T, R> query) {
        return ServiceProxy.of(proxy).watch(query);
    }

    /** Runs the function once, and adds the highest log index of its calls to its result. */
    public static <T, R> LoggedResult<R> withLogIndex(T proxy, Invocation<T, R> calls) {
        LongAccumulator index = new LongAccumulator(Math::max, -1);
        T reporting = ServiceProxy.of(proxy).reportingLogIndexes(index::accumulate);
        R value = ServiceProxy.run(calls, reporting);
        Wire.require(index.get() >= 0, "there is no log index, because the function has run without"
                + " a reply through its argument. Call the argument, as in j -> j.remove(1)");
        return new LoggedResult<>(value, index.get());
    }

    /** As {@link #withLogIndex}, for a method without a result. */
    public static <T> long logIndexOf(T proxy, VoidInvocation<T> calls) {
        Invocation<T, Void> function = service -> {
            calls.call(service);
            return null;
        };
        return withLogIndex(proxy, function).index();
    }

    /** A copy of a proxy whose queries and watches use {@link CallOptions#withMinIndex}. */
    public static <T> T withMinIndex(T proxy, long index) {
        Wire.require(index >= 0, "a minimum index must not be negative");
        return ServiceProxy.of(proxy).withMinIndex(index);
    }

    /** A copy of a proxy whose watches use {@link CallOptions#withRepeat}, also in a harness. */
    public static <T> T withRepeat(T proxy) {
        return ServiceProxy.of(proxy).withRepeat();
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
