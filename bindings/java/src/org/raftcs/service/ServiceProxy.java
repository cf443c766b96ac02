package org.raftcs.service;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.lang.reflect.UndeclaredThrowableException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongConsumer;
import org.raftcs.Client;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Reply;
import org.raftcs.Status;

/** Turns the calls of a service's interface into commands and queries. */
final class ServiceProxy<T> implements InvocationHandler {
    private final Class<T> api;
    private final Map<String, Operation> operations;
    private final Map<Operation, Endpoint> endpoints;
    private final long minIndex;
    private final boolean repeats;
    private final LongConsumer onLogIndex;

    private ServiceProxy(Class<T> api, Function<String, Endpoint> endpointFor) {
        this.api = api;
        operations = Operation.withDefaultsOf(api);
        endpoints = new HashMap<>();
        for (Operation each : operations.values()) {
            endpoints.put(each, endpointFor.apply(each.declaration));
        }
        minIndex = 0;
        repeats = false;
        onLogIndex = index -> {};
    }

    /** A program may derive a proxy for each call, so this does not inspect the interface again. */
    private ServiceProxy(
            ServiceProxy<T> base, long minIndex, boolean repeats, LongConsumer onLogIndex) {
        api = base.api;
        operations = base.operations;
        endpoints = base.endpoints;
        this.minIndex = minIndex;
        this.repeats = repeats;
        this.onLogIndex = onLogIndex;
    }

    /** {@code endpointFor} takes the declaration of a method. */
    static <T> T create(Class<T> api, Function<String, Endpoint> endpointFor) {
        ServiceProxy<T> handler = new ServiceProxy<>(api, endpointFor);
        return handler.newProxy(handler);
    }

    @SuppressWarnings("unchecked")
    static <T> ServiceProxy<T> of(T proxy) {
        if (Proxy.isProxyClass(proxy.getClass())
                && Proxy.getInvocationHandler(proxy) instanceof ServiceProxy<?> handler) {
            return (ServiceProxy<T>) handler;
        }
        throw new IllegalArgumentException(proxy.getClass().getName() + " is not the proxy of a"
                + " service. Pass the result of Services.proxy or Harness.proxy");
    }

    /** An interface may declare checked exceptions, although its proxy throws none. */
    static <T, R> R run(Services.Invocation<T, R> function, T proxy) {
        try {
            return function.call(proxy);
        } catch (RuntimeException unchecked) {
            throw unchecked;
        } catch (Exception checked) {
            if (checked instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw new UndeclaredThrowableException(checked);
        }
    }

    T newProxy(InvocationHandler handler) {
        Class<?>[] interfaces = {api};
        return api.cast(Proxy.newProxyInstance(api.getClassLoader(), interfaces, handler));
    }

    T withMinIndex(long index) {
        return newProxy(new ServiceProxy<>(this, index, repeats, onLogIndex));
    }

    T withRepeat() {
        return newProxy(new ServiceProxy<>(this, minIndex, true, onLogIndex));
    }

    T reportingLogIndexes(LongConsumer observer) {
        return newProxy(new ServiceProxy<>(this, minIndex, repeats, onLogIndex.andThen(observer)));
    }

    <R> Client.Watch<R> watch(Services.Invocation<T, R> query) {
        WatchedCall<T, R> call = new WatchedCall<>(this, query);
        Endpoint endpoint = endpoints.get(call.operation());
        return (repeats ? endpoint.withRepeat() : endpoint)
                .watch(call.payload(), minIndex, call::resultOf);
    }

    /** Null for a method that runs in the client, which an annotated one never does. */
    Operation operationOf(Method method) {
        Operation found = operations.get(method.getName());
        boolean isLocal = found == null
                || method.getDeclaringClass() == Object.class
                || method.isDefault() && !found.method.equals(method);
        if (isLocal && Operation.isAnnotated(method) && !method.isBridge()) {
            throw Operation.whyInvalid(method);
        }
        return isLocal ? null : found;
    }

    @Override
    public Object invoke(Object proxy, Method method, Object[] given) throws Throwable {
        Object[] values = given == null ? new Object[0] : given;
        if (method.getDeclaringClass() == Object.class) { // only equals has an argument
            return values.length == 1 ? proxy == values[0] : method.invoke(this);
        }
        Operation operation = operationOf(method);
        if (operation == null) {
            return InvocationHandler.invokeDefault(proxy, method, values);
        }
        byte[] call = operation.encodeCall(values);
        Reply reply = endpoints.get(operation).send(operation.isCommand, call, minIndex);
        onLogIndex.accept(reply.index());
        return resultOf(operation, reply);
    }

    static Object resultOf(Operation operation, Reply reply) {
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
}
