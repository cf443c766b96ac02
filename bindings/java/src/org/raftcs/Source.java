package org.raftcs;

/** The source of a {@link Delivery}'s items. One thread at a time calls it. */
interface Source<T> {
    /**
     * The next item, or null if there is none yet: then {@code wake} is called when there may be
     * one. What it throws ends the subscription.
     */
    T poll();

    boolean isEnded();

    /** Called after the subscriber has processed the item. */
    void onDelivered(T item);

    /** Called when the subscription has ended and no {@code onNext} is running. */
    default void release() {}

    /** Starts the source, which calls {@code wake} whenever an item may be available. */
    void open(Runnable wake);

    /** What {@link #poll} can throw for the error of a future. */
    static RuntimeException unchecked(Throwable error) {
        return error instanceof RuntimeException own ? own : new IllegalStateException(error);
    }

    /** Ends the subscription. No further poll follows. */
    void close();
}
