package org.raftcs;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinPool;

/** The configuration of a client. It is immutable: each method returns a copy. */
public final class ClientOptions {
    private static final String ENDPOINTS = "client.endpoints";
    private static final String ACK = "client.push.ack";
    private static final int THREADS_MIN = 4; // callbacks may block on other things than replies

    /** Adds threads while callbacks wait for replies, and has none while it is idle. */
    private static final Executor ANSWERS =
            new ForkJoinPool(
                    Math.max(THREADS_MIN, Runtime.getRuntime().availableProcessors()),
                    ForkJoinPool.defaultForkJoinWorkerThreadFactory, null, true);

    private final Map<String, String> settings;
    private final byte[] session;
    private final Executor executor;

    private ClientOptions(Map<String, String> settings, byte[] session, Executor executor) {
        this.settings = settings;
        this.session = session;
        this.executor = executor;
    }

    /**
     * The addresses of some or all servers, as in {@code "127.0.0.1:7001"}. Without any, they are
     * those of the variable {@code RAFTCS_ENDPOINTS}.
     */
    public static ClientOptions of(String... endpoints) {
        ClientOptions none = new ClientOptions(Map.of(), null, ANSWERS);
        String found =
                endpoints.length > 0
                        ? String.join(",", endpoints)
                        : System.getenv("RAFTCS_ENDPOINTS");
        return found == null ? none : none.withSetting(ENDPOINTS, found);
    }

    /** A setting of docs/operate/settings.md by its name, as {@code client.session_timeout_ms}. */
    public ClientOptions withSetting(String name, String value) {
        Map<String, String> changed = new LinkedHashMap<>(settings);
        changed.put(name, value);
        return new ClientOptions(changed, session, executor);
    }

    /** Makes the client resume the session of a token from {@link Client#exportSession}. */
    public ClientOptions withSession(byte[] exported) {
        return new ClientOptions(settings, exported.clone(), executor);
    }

    /**
     * Sets the executor for subscribers and for stages such as {@code thenApply}. The default is a
     * pool that all clients share. If these callbacks may block, the executor must not run them on
     * the calling thread.
     */
    public ClientOptions withExecutor(Executor other) {
        return new ClientOptions(settings, session, other);
    }

    /** Options for a separate session, which is no worker and acknowledges its own pushes. */
    ClientOptions companion() {
        Map<String, String> own = new LinkedHashMap<>(settings);
        own.remove("client.capabilities");
        own.remove("client.expiry");
        own.remove(ACK);
        return new ClientOptions(own, null, executor);
    }

    Map<String, String> settings() {
        return new LinkedHashMap<>(settings);
    }

    /** True if the client may belong to a server of this process. */
    boolean isLocal() {
        return settings.containsKey("client.reads_from");
    }

    Optional<byte[]> session() {
        return Optional.ofNullable(session);
    }

    Executor executor() {
        return executor;
    }
}
