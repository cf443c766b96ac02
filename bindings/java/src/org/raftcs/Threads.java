package org.raftcs;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** Background threads. Each must exit when it is unused, or it keeps its class loader alive. */
final class Threads {
    private static final long IDLE_MS = 100;
    // The timer thread of CompletableFuture never exits, and inherits from its first user.
    private static final ScheduledExecutorService TIMEOUTS = scheduler("raftcs-timeouts");

    private Threads() {}

    static Thread daemon(String name, Runnable work) {
        Thread thread = new Thread(work, name);
        thread.setDaemon(true);
        return thread;
    }

    /** Has one thread while a task is scheduled. */
    static ScheduledExecutorService scheduler(String name) {
        var scheduler = new ScheduledThreadPoolExecutor(1, work -> daemon(name, work));
        scheduler.setKeepAliveTime(IDLE_MS, TimeUnit.MILLISECONDS);
        scheduler.allowCoreThreadTimeOut(true);
        scheduler.setRemoveOnCancelPolicy(true);
        return scheduler;
    }

    /** Runs the action unless the future is done within the limit. */
    static void onTimeout(CompletableFuture<?> future, Duration limit, Runnable action) {
        Future<?> timer =
                TIMEOUTS.schedule(action, CallOptions.milliseconds(limit), TimeUnit.MILLISECONDS);
        future.whenComplete((value, error) -> timer.cancel(false));
    }
}
