package org.raftcs;

import java.util.concurrent.Flow;
import java.util.function.Function;

/**
 * Delivers a client's pushes to one subscriber, converted by {@code read}, which returns null for a
 * push to skip.
 */
final class Requests<T> implements Source<T> {
    private final Client client;
    private final Function<Request, T> read;
    private Runnable wake;
    private Request held; // The next subscriber may start while this one still works on it.

    private Requests(Client client, Function<Request, T> read) {
        this.client = client;
        this.read = read;
    }

    static <T> Flow.Publisher<T> of(Client client, Function<Request, T> read) {
        return subscriber ->
                Delivery.begin(subscriber, new Requests<>(client, read), client.link()::run);
    }

    @Override
    public void open(Runnable signal) {
        if (!client.link().inbox().open(signal)) {
            throw new IllegalStateException(
                    "another subscriber reads the requests of this client: cancel that one first");
        }
        wake = signal;
    }

    @Override
    public T poll() {
        release();
        for (Request push = client.pollPush(); push != null; push = client.pollPush()) {
            T item = read.apply(push);
            if (item != null) {
                held = push;
                client.holdPush(push, true);
                return item;
            }
        }
        return null;
    }

    @Override
    public boolean isEnded() {
        return client.link().inbox().isEnded();
    }

    @Override
    public void onDelivered(T item) {
        release();
        client.finishPush();
    }

    @Override
    public void release() {
        if (held != null) {
            client.holdPush(held, false);
            held = null;
        }
    }

    @Override
    public void close() {
        client.link().inbox().leave(wake);
    }
}
