package org.raftcs;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.Flow;

/** The keys of a range for one subscriber, fetched on demand. */
final class Scan<K, V> implements Source<Entry<K, V>> {
    private final Kv<K, V> kv;
    private final byte[] end; // null: to the last key
    private final Queue<Entry<byte[], byte[]>> ready = new ArrayDeque<>();
    private byte[] next; // where the next page begins; null: there is none
    private RuntimeException failure;
    private Runnable wake;
    private volatile boolean isBusy; // while set, only the pending reply changes these fields

    private Scan(Kv<K, V> kv, byte[] first, byte[] end) {
        this.kv = kv;
        this.next = first;
        this.end = end;
    }

    static <K, V> Flow.Publisher<Entry<K, V>> of(Kv<K, V> kv, byte[] first, byte[] end) {
        return subscriber ->
                Delivery.begin(subscriber, new Scan<>(kv, first, end), kv.client().link()::run);
    }

    @Override
    public void open(Runnable signal) {
        wake = signal;
    }

    @Override
    public Entry<K, V> poll() {
        if (isBusy) {
            return null;
        }
        if (failure != null) {
            throw failure;
        }
        if (!ready.isEmpty()) {
            return kv.entryOf(ready.remove());
        }
        isBusy = true;
        kv.page(next, end, 0)
                .whenComplete(
                        (page, error) -> {
                            if (error == null) {
                                ready.addAll(page.entries());
                                next = page.next();
                            } else {
                                failure = Source.unchecked(error);
                            }
                            isBusy = false;
                            wake.run();
                        });
        return null;
    }

    @Override
    public boolean isEnded() {
        return !isBusy && failure == null && ready.isEmpty() && next == null;
    }

    @Override
    public void onDelivered(Entry<K, V> item) {}

    @Override
    public void close() {}
}
