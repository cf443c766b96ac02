package org.raftcs.service;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.locks.ReadWriteLock;
import java.util.concurrent.locks.ReentrantReadWriteLock;
import java.util.function.LongConsumer;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.internal.Native;

/**
 * A cluster node inside this process. Any thread may use it, except from inside a service's method.
 * It logs to the {@link System.Logger} "org.raftcs".
 */
public final class Server implements AutoCloseable {
    private static final System.Logger LOGGER = System.getLogger("org.raftcs");
    private static final String[] LEVELS = {"DEBUG", "INFO", "WARNING", "ERROR"};
    private static final int EVENT_LOG = 9;
    private static final int EVENT_CLOSED = 10;
    private static final int EVENT_LEADERSHIP = 12;

    /** Work for the time in which a node leads. */
    public interface LeaderTask {
        /** The thread is interrupted when the node stops leading. */
        void run(long term) throws InterruptedException;
    }

    private final ReadWriteLock lock = new ReentrantReadWriteLock(); // close() writes
    private long handle;
    private ClientOptions clientOptions = ClientOptions.of();
    private Client client;
    private volatile LeaderTask leaderTask;

    private Server() {}

    /** Opens the data directory and starts the node. Does not wait for a leader. */
    public static Server start(Map<String, String> settings, ServiceType... types) {
        Server server = new Server();
        try {
            Map<String, String> local =
                    ServerNative.withConfig(settings, config -> server.run(config, List.of(types)));
            for (String name : local.keySet()) {
                server.clientOptions = server.clientOptions.withSetting(name, local.get(name));
            }
            server.client = new Client(server.clientOptions);
            return server;
        } catch (RuntimeException | Error error) {
            server.close();
            throw error;
        }
    }

    private static Thread spawn(String name, Runnable body) {
        Thread thread = new Thread(body, name);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    private void run(long config, List<ServiceType> all) {
        long queue = ServerNative.createQueue();
        try {
            handle = ServerNative.create(config, queue);
        } catch (RaftcsException error) {
            ServerNative.destroyQueue(queue);
            throw error;
        }
        spawn("raftcs server events", () -> readEvents(queue));
        for (long type : ServiceType.tableHandles(all)) {
            ServerNative.registerTables(handle, type, Native.text(ServiceType.version(all)));
        }
        List<ServiceType> types = all.stream().filter(type -> type.tables == null).toList();
        if (!types.isEmpty()) {
            long program = ServerNative.registerProgram(handle, ServiceType.hello(types));
            spawn("raftcs acceptor", () -> accept(program, types));
        }
        ServerNative.start(handle, config);
    }

    private static void accept(long program, List<ServiceType> types) {
        try {
            for (long channel; (channel = ServerNative.accept(program)) != 0; ) {
                spawn("raftcs service", new Channel(channel, types));
            }
        } finally {
            ServerNative.destroyProgram(program);
        }
    }

    private void readEvents(long queue) {
        Thread leading = null;
        for (long[] event = new long[3]; event[0] != EVENT_CLOSED; ) {
            String data = ServerNative.text(ServerNative.nextEvent(queue, event));
            int code = (int) event[1];
            long term = event[2];
            if (event[0] == EVENT_LOG) {
                String level = LEVELS[Math.max(1, Math.min(code, LEVELS.length)) - 1];
                LOGGER.log(System.Logger.Level.valueOf(level), data);
            } else if (event[0] == EVENT_LEADERSHIP && code == 1) {
                leading = spawn("raftcs leader", () -> lead(term));
            } else if (event[0] == EVENT_LEADERSHIP) {
                leading.interrupt();
            }
        }
        ServerNative.destroyQueue(queue);
    }

    private void lead(long term) {
        try {
            leaderTask.run(term);
        } catch (InterruptedException deposed) {
            Thread.currentThread().interrupt();
        }
    }

    private void withHandle(LongConsumer call) {
        lock.readLock().lock();
        try {
            if (handle == 0) {
                throw RaftcsException.of(Status.CLOSED, Outcome.NOT_APPLIED, "");
            }
            call.accept(handle);
        } finally {
            lock.readLock().unlock();
        }
    }

    /** The node's client, whose queries this node's replica answers. Closed with the node. */
    public Client client() {
        return client;
    }

    /** The options for further clients like {@link #client}. */
    public ClientOptions clientOptions() {
        return clientOptions;
    }

    /**
     * Runs the task on a new thread whenever the node starts to lead, and now if it leads already.
     * This is not a lock: fence external effects with the term. A node has one task.
     */
    public synchronized void onLeader(LeaderTask task) {
        if (leaderTask != null) {
            throw new IllegalStateException("this node has a leader task already");
        }
        leaderTask = Objects.requireNonNull(task);
        withHandle(ServerNative::watchLeadership);
    }

    /** Makes this node a voter of the cluster that server.join names. Safe to repeat. */
    public void join(Duration timeout) {
        withHandle(server -> ServerNative.join(server, false, timeout.toMillis()));
    }

    /** As {@link #join}, without the vote. */
    public void joinAsLearner(Duration timeout) {
        withHandle(server -> ServerNative.join(server, true, timeout.toMillis()));
    }

    /**
     * Reads the files that the settings security.* name again, as after a change of keys or roles.
     * It fails if it refuses a file; the other files still apply.
     */
    public void reload() {
        withHandle(ServerNative::reload);
    }

    /** Runs a verb of docs/extend/administration.md, or "metrics", and returns its JSON. */
    public String admin(String verb, String argumentsJson) {
        byte[] json = Native.text(argumentsJson);
        byte[][] reply = new byte[1][];
        withHandle(server -> reply[0] = ServerNative.admin(server, Native.text(verb), json));
        return ServerNative.text(reply[0]);
    }

    /** Hands over leadership, stops the node and waits for it. Calling it twice is harmless. */
    @Override
    public synchronized void close() {
        if (client != null) {
            client.close();
        }
        ServerNative.stop(handle); // ends the calls that hold the lock
        lock.writeLock().lock();
        ServerNative.destroy(handle);
        handle = 0;
        lock.writeLock().unlock();
    }
}
