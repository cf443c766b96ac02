package org.raftcs;

import java.util.concurrent.Flow;

/**
 * The changes of one key or prefix, for one subscriber.
 *
 * <p>It has its own session, because the service reports a change once per session, however many
 * watches cover the key. This also keeps a slow subscriber from delaying others.
 */
final class Watcher<K, V> implements Source<Change<K, V>> {
    /** Stands for no version: the watcher starts with the current values. */
    static final long PRESENT = Long.MAX_VALUE;

    private final Kv<K, V> kv; // keeps the parent client reachable
    private final Recipe recipe;

    private Watcher(Kv<K, V> kv, byte[] key, boolean isPrefix, long from) {
        int flags = (isPrefix ? Recipe.PREFIX : 0) | (from == PRESENT ? 0 : Recipe.FROM_VERSION);
        this.kv = kv;
        this.recipe = Recipe.watcher(kv, key, flags, from);
    }

    static <K, V> Flow.Publisher<Change<K, V>> of(
            Kv<K, V> kv, byte[] key, boolean isPrefix, long from) {
        return subscriber -> {
            Watcher<K, V> watcher;
            try {
                watcher = new Watcher<>(kv, key, isPrefix, from);
            } catch (RaftcsException error) { // the client is closed
                Delivery.refuse(subscriber, error);
                return;
            }
            watcher.begin(subscriber);
        };
    }

    /** Starts the subscription only when no change can be missed any more. */
    private void begin(Flow.Subscriber<? super Change<K, V>> subscriber) {
        recipe.start()
                .whenComplete(
                        (ready, error) -> {
                            if (error == null) {
                                Delivery.begin(subscriber, this, recipe.client().link()::run);
                            } else {
                                close();
                                Delivery.refuse(subscriber, error);
                            }
                        });
    }

    // ---- as a source

    @Override
    public void open(Runnable signal) {
        recipe.onProgress(signal);
    }

    @Override
    public Change<K, V> poll() {
        // The subscriber is waiting for a change anyway.
        Recipe.Step step = recipe.poll(kv.options().withoutTimeout());
        return step == null ? null : changeOf(step).decoded(kv);
    }

    private static Told changeOf(Recipe.Step step) {
        return switch (step.kind()) {
            case Recipe.PUT -> new Told(Change.Event.PUT, step.key(), step.data(), step.number());
            case Recipe.DELETE -> new Told(Change.Event.DELETE, step.key(), null, step.number());
            default -> Told.lost(step.key());
        };
    }

    @Override
    public boolean isEnded() {
        return recipe.client().link().isClosing();
    }

    @Override
    public void onDelivered(Change<K, V> item) {}

    @Override
    public void close() {
        recipe.client().closeAsync();
    }
}
