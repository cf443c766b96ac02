package org.raftcs.service;

import java.lang.reflect.InvocationHandler;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiFunction;
import org.raftcs.Reply;

/**
 * Finds the query that a function calls, and runs the function again with each result. So the
 * function never computes anything from a placeholder.
 */
final class WatchedCall<T, R> {
    private static final String ONE_QUERY =
            "the function of a watch must call exactly one query of its argument, and always the"
                    + " same, as in jobs -> jobs.nextUp(10). Combine several in a new query";

    /** Ends the first run at its call. It is an Error, so that the function does not catch it. */
    @SuppressWarnings("serial")
    private static final class Found extends Error {
        Found() {
            super(null, null, false, false);
        }
    }

    private final ServiceProxy<T> service;
    private final Services.Invocation<T, R> function;
    private Operation operation;
    private byte[] payload;

    WatchedCall(ServiceProxy<T> service, Services.Invocation<T, R> function) {
        this.service = service;
        this.function = function;
        try {
            run(this::remember);
        } catch (Found expected) {
            return;
        }
        Wire.require(payload != null, ONE_QUERY);
    }

    private Object remember(Operation called, Object[] arguments) {
        Wire.require(!called.isCommand, "cannot watch '" + called.method.getName()
                + "': it is a command. Watch a method with @Query");
        Wire.require(operation == null, ONE_QUERY);
        operation = called;
        payload = called.encodeCall(arguments);
        throw new Found();
    }

    Operation operation() {
        return operation;
    }

    byte[] payload() {
        return payload;
    }

    R resultOf(Reply reply) {
        AtomicInteger calls = new AtomicInteger();
        R result = run((called, arguments) -> {
            Wire.require(calls.incrementAndGet() == 1 && called == operation, ONE_QUERY);
            return ServiceProxy.resultOf(operation, reply);
        });
        Wire.require(calls.get() == 1, ONE_QUERY);
        return result;
    }

    private R run(BiFunction<Operation, Object[], Object> answer) {
        InvocationHandler handler = (proxy, method, given) -> {
            Operation called = service.operationOf(method);
            return called == null
                    ? service.invoke(proxy, method, given)
                    : answer.apply(called, given == null ? new Object[0] : given);
        };
        return ServiceProxy.run(function, service.newProxy(handler));
    }
}
