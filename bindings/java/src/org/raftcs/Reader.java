package org.raftcs;

import java.util.Iterator;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Flow;

/**
 * Reads a publisher in an ordinary loop, which waits for each item:
 *
 * <pre>{@code
 * try (var changes = new Reader<>(kv.watch("colour"))) {
 *     for (var change : changes) {
 *         System.out.println(change.value());
 *     }
 * }
 * }</pre>
 *
 * <p>Use it from one thread at a time. It requests each item only when that item is needed.
 */
public final class Reader<T> implements Iterable<T>, Iterator<T>, AutoCloseable {
    private final Subscriber subscriber = new Subscriber();
    private Optional<T> ahead; // what hasNext() has read; null: nothing

    /** Subscribes and waits until the subscription is active. No later item is missed. */
    public Reader(Flow.Publisher<T> publisher) {
        publisher.subscribe(subscriber);
        subscriber.subscription.join();
    }

    /** Returns this reader, so a second loop continues where the first stopped. */
    @Override
    public Iterator<T> iterator() {
        return this;
    }

    /** Waits for the next item; false when there is no further one. */
    @Override
    public boolean hasNext() {
        if (ahead == null) {
            ahead = await(nextAsync());
        }
        return ahead.isPresent();
    }

    private static <R> R await(CompletableFuture<R> item) {
        try {
            return item.join();
        } catch (CompletionException error) {
            throw error.getCause() instanceof RuntimeException cause ? cause : error;
        }
    }

    @Override
    public T next() {
        if (!hasNext()) {
            throw new NoSuchElementException("there is no further item");
        }
        T item = ahead.get();
        ahead = null;
        return item;
    }

    /**
     * Returns a future of the next item, which is empty at the end.
     *
     * @throws IllegalStateException if the previous read is still pending
     */
    public CompletableFuture<Optional<T>> nextAsync() {
        return subscriber.ask();
    }

    /** Ends the subscription. */
    @Override
    public void close() {
        subscriber.cancel();
    }

    final class Subscriber implements Flow.Subscriber<T> {
        private final CompletableFuture<Flow.Subscription> subscription = new CompletableFuture<>();
        private CompletableFuture<Optional<T>> asked = CompletableFuture.completedFuture(null);
        private CompletableFuture<Optional<T>> last; // the result of every read after the end

        CompletableFuture<Optional<T>> ask() {
            synchronized (this) {
                if (last != null) {
                    return last;
                }
                if (!asked.isDone()) {
                    throw new IllegalStateException("the previous read is still pending");
                }
                asked = new CompletableFuture<>();
            }
            CompletableFuture<Optional<T>> answer = asked;
            subscription.join().request(1);
            return answer;
        }

        @Override
        public void onSubscribe(Flow.Subscription made) {
            subscription.complete(made);
        }

        @Override
        public void onNext(T item) {
            asked.complete(Optional.of(item));
        }

        @Override
        public void onError(Throwable error) {
            end(CompletableFuture.failedFuture(error));
            asked.completeExceptionally(error);
        }

        @Override
        public void onComplete() {
            end(CompletableFuture.completedFuture(Optional.empty()));
            asked.complete(Optional.empty());
        }

        void cancel() {
            subscription.join().cancel();
            onComplete();
        }

        private synchronized void end(CompletableFuture<Optional<T>> how) {
            if (last == null) {
                last = how;
            }
        }
    }
}
