package org.raftcs;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Function;
import org.raftcs.internal.Packer;
import org.raftcs.internal.Unpacker;

/** A client of the queue service (plugins/queue/README.md), for producers and workers. */
public final class WorkQueue {
    /** {@link RefusedException#code} when another worker has the job, or will have it. */
    public static final int NOT_HELD = 3;

    private static final int REASON_MAX = 1024;
    private static final Map<Integer, String> SENTENCES =
            Map.of(
                    1, "no such queue or job",
                    2, "the queue exists with other settings",
                    NOT_HELD, "the job is not held by this worker",
                    4, "unknown or malformed queue command",
                    5, "payload or reason is too large",
                    6, "the queue is full",
                    7, "the queue still has jobs");

    private final Client client;
    private final String service;
    private final CallOptions options;

    private WorkQueue(Client client, String service, CallOptions options) {
        this.client = client;
        this.service = service;
        this.options = options;
    }

    /** The service {@code queue}. */
    public static WorkQueue of(Client client) {
        return of(client, "queue");
    }

    /** A service of this name. */
    public static WorkQueue of(Client client, String service) {
        return new WorkQueue(client, service, CallOptions.DEFAULTS);
    }

    /** Returns a copy with other options for its calls. */
    public WorkQueue withOptions(CallOptions others) {
        return new WorkQueue(client, service, others);
    }

    /**
     * Returns the options of a worker that runs up to {@code capacity} jobs at once.
     *
     * @param queues the queues to take jobs from; all if none is given
     */
    public static ClientOptions worker(ClientOptions options, int capacity, String... queues) {
        String names = queues.length == 0 ? "*" : String.join("+", queues);
        return options.withSetting(
                "client.capabilities", "queue.worker=" + names + ",queue.capacity=" + capacity);
    }

    /** Creates a queue. It is idempotent. */
    public CompletableFuture<Void> create(String name) {
        return create(name, QueueSettings.DEFAULTS);
    }

    /** Creates a queue, and fails if it exists with other settings. */
    public CompletableFuture<Void> create(String name, QueueSettings settings) {
        return run(settings.command(name));
    }

    /** Adds a job and returns its id. */
    public CompletableFuture<Long> put(String name, byte[] payload) {
        return put(name, payload, 0, Duration.ZERO);
    }

    /** Adds a job that is delivered after a delay, and before jobs of lower priority (0-9). */
    public CompletableFuture<Long> put(String name, byte[] payload, int priority, Duration delay) {
        Objects.requireNonNull(payload, "payload");
        return call(
                answer -> (long) answer.get(0), "put", name, payload, priority, delay.toMillis());
    }

    /** Completes a job. */
    public CompletableFuture<Void> done(Job job) {
        return run("done", job.id(), job.attempt());
    }

    /** Returns a job to its queue, which delivers it again after {@code retry}. */
    public CompletableFuture<Void> fail(Job job, String reason, Duration retry) {
        byte[] bytes = reason.getBytes(StandardCharsets.UTF_8);
        byte[] most = Arrays.copyOf(bytes, Math.min(bytes.length, REASON_MAX));
        return run("fail", job.id(), job.attempt(), most, retry.toMillis());
    }

    /** Holds a job for its visibility time from now on. */
    public CompletableFuture<Void> extend(Job job) {
        return run("extend", job.id(), job.attempt(), job.visibility().toMillis());
    }

    /**
     * Publishes the jobs delivered to this worker. End each one with {@link #done} or
     * {@link #fail}. It consumes {@link Client#requests}, whose rules apply.
     */
    public Flow.Publisher<Job> jobs() {
        return Requests.of(client, Job::of);
    }

    /**
     * Runs {@code handler} for each job on its own thread, up to the client's capacity at once. If
     * the handler returns, the job is done; if it throws, the job returns to the queue. Its thread
     * is interrupted when the worker loses the job. The client must have the options of {@link
     * #worker}.
     */
    public Worker work(Worker.Handler handler) {
        return new Worker(client, this, handler);
    }

    private CompletableFuture<Void> run(Object... items) {
        return call(answer -> null, items);
    }

    /** Adds no stage to the future, because that would remove the command from session tokens. */
    private <T> CompletableFuture<T> call(Function<List<Object>, T> convert, Object... items) {
        return client.call(
                false, service, Packer.pack(items), options, convert.compose(WorkQueue::read));
    }

    private static List<Object> read(Reply reply) {
        if (reply.appCode() != 0) {
            throw RefusedException.of(reply.appCode(), SENTENCES);
        }
        return Unpacker.items(reply.data());
    }
}
