package org.raftcs.service;

import java.util.Map;
import java.util.function.LongConsumer;

/** Nodes on free loopback ports, with their data in a temporary directory. */
public final class TestCluster implements AutoCloseable {
    private final Map<String, String> settings;
    private final ServiceType[] types;
    private final Server[] nodes;
    private long handle;

    /** Starts the nodes. */
    public TestCluster(int size, ServiceType... types) {
        this(size, Map.of(), types);
    }

    /** Starts the nodes with further settings. */
    public TestCluster(int size, Map<String, String> settings, ServiceType... types) {
        this.settings = Map.copyOf(settings);
        this.types = types.clone();
        handle = ServerNative.createCluster(size);
        nodes = new Server[size];
        try {
            for (int i = 0; i < size; i++) {
                start(i);
            }
        } catch (RuntimeException error) {
            close();
            throw error;
        }
    }

    /** Null while it is stopped. */
    public synchronized Server node(int i) {
        return nodes[i];
    }

    /** Starts or restarts a node with the data that it had. */
    public synchronized void start(int i) {
        stop(i);
        LongConsumer configure = config -> ServerNative.configureNode(handle, i, config);
        nodes[i] = Server.start(ServerNative.withConfig(settings, configure), types);
    }

    /** Stops a node, if it runs. */
    public synchronized void stop(int i) {
        if (nodes[i] != null) {
            nodes[i].close();
            nodes[i] = null;
        }
    }

    /** Stops all nodes and deletes their data. */
    @Override
    public synchronized void close() {
        for (int i = 0; i < nodes.length; i++) {
            if (nodes[i] != null) {
                nodes[i].client().closeKeepingSession(); // closing it would wait for a majority
            }
            stop(i);
        }
        ServerNative.destroyCluster(handle);
        handle = 0;
    }
}
