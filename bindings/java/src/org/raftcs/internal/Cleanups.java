package org.raftcs.internal;

import java.lang.ref.Cleaner;
import java.lang.ref.PhantomReference;
import java.lang.ref.Reference;
import java.lang.ref.ReferenceQueue;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * A {@link Cleaner} whose thread runs only while a client is open. The thread of a real one refers
 * to each pending action, so one closed client in a static field would keep its class loader alive.
 */
public final class Cleanups {
    private static final ReferenceQueue<Object> UNREACHABLE = new ReferenceQueue<>();
    private static final Map<Object, Runnable> ACTIONS = new ConcurrentHashMap<>();

    private Cleanups() {}

    /** As {@link Cleaner#register}. */
    public static Cleaner.Cleanable register(Object owner, Runnable action) {
        PhantomReference<Object> reference = new PhantomReference<>(owner, UNREACHABLE);
        ACTIONS.put(reference, action);
        Reference.reachabilityFence(owner);
        return () -> clean(reference);
    }

    private static void clean(Object reference) {
        Runnable action = ACTIONS.remove(reference);
        if (action != null) {
            action.run();
        }
    }

    /** Runs the actions of unreachable objects until this thread is interrupted. */
    public static void run() {
        while (true) {
            try {
                clean(UNREACHABLE.remove());
            } catch (InterruptedException stopped) {
                return;
            } catch (RuntimeException | Error error) { // later actions must still run
                Thread thread = Thread.currentThread();
                thread.getUncaughtExceptionHandler().uncaughtException(thread, error);
            }
        }
    }
}
