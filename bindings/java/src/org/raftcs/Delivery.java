package org.raftcs;

import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;

/** A subscription that delivers a source's items to one subscriber on demand. */
final class Delivery<T> implements Flow.Subscription {
    private final Flow.Subscriber<? super T> subscriber;
    private final Source<T> source;
    private final Consumer<Runnable> executor;
    private final AtomicLong demand = new AtomicLong();
    // Above 0 while a thread is delivering. Initially that is the subscribing thread.
    private final AtomicInteger signals = new AtomicInteger(1);
    private final AtomicBoolean isOver = new AtomicBoolean();

    private Delivery(
            Flow.Subscriber<? super T> subscriber, Source<T> source, Consumer<Runnable> executor) {
        this.subscriber = subscriber;
        this.source = source;
        this.executor = executor;
    }

    static <T> void begin(
            Flow.Subscriber<? super T> subscriber, Source<T> source, Consumer<Runnable> executor) {
        Delivery<T> delivery = new Delivery<>(subscriber, source, executor);
        try {
            source.open(delivery::signal);
        } catch (RuntimeException error) {
            refuse(subscriber, error);
            return;
        }
        subscriber.onSubscribe(delivery);
        delivery.work();
    }

    /** Fails a subscriber immediately. */
    static void refuse(Flow.Subscriber<?> subscriber, Throwable error) {
        subscriber.onSubscribe(
                new Flow.Subscription() {
                    @Override
                    public void request(long count) {}

                    @Override
                    public void cancel() {}
                });
        subscriber.onError(error);
    }

    @Override
    public void request(long count) {
        if (count <= 0) {
            Throwable error = new IllegalArgumentException("request at least 1, not " + count);
            end(() -> subscriber.onError(error));
            return;
        }
        demand.accumulateAndGet(count, (all, more) -> all + more < 0 ? Long.MAX_VALUE : all + more);
        workHere();
    }

    private void workHere() {
        if (signals.getAndIncrement() == 0) {
            work(); // runs inline, so that requesting items one by one needs no other thread
        }
    }

    @Override
    public void cancel() {
        end(() -> { });
    }

    private void end(Runnable last) {
        if (isOver.compareAndSet(false, true)) {
            source.close();
            last.run();
            workHere();
        }
    }

    private void signal() {
        if (signals.getAndIncrement() == 0) {
            executor.accept(this::work);
        }
    }

    private void work() {
        int seen = signals.get();
        while (seen != 0) {
            if (!isOver.get()) {
                deliver();
            }
            if (isOver.get()) {
                source.release();
            }
            seen = signals.addAndGet(-seen);
        }
    }

    private void deliver() {
        try {
            while (!isOver.get() && !source.isEnded() && demand.get() > 0) {
                T item = source.poll();
                if (item == null) {
                    break;
                }
                demand.decrementAndGet();
                subscriber.onNext(item);
                if (!(subscriber instanceof Reader<?>.Subscriber)) { // its loop has only begun
                    source.onDelivered(item);
                }
            }
            if (source.isEnded()) {
                end(subscriber::onComplete);
            }
        } catch (RuntimeException error) {
            end(() -> subscriber.onError(error));
        }
    }
}
