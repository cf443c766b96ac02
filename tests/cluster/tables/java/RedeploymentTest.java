// RedeploymentTest.java: an application that has stopped can be unloaded, as under Tomcat.
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import org.raftcs.*;
import org.raftcs.jdbc.RaftcsDataSource;
import org.raftcs.service.*;

final class RedeploymentTest {
    @Service(value = "org.test.visits", timeoutMs = 60000)
    interface Visits {
        @Command long visit();
    }

    static final class Code extends TableService implements Visits {
        public long visit() { return 1; }
    }

    /** Has its own copy of the binding's classes, and keeps what it has used in a static field. */
    public static final class Application implements Callable<Void> {
        private static final List<Object> KEPT = new ArrayList<>();

        private static <T> T keep(T value) {
            KEPT.add(value);
            return value;
        }

        @Override
        public Void call() throws Exception {
            Tests.fails(RaftcsException.class,
                    () -> new Client(ClientOptions.of().withSetting("no.such.setting", "1")));
            // That has stopped the threads, so the next client must start them again.
            String folder = System.getenv("RAFTCS_BUILD_DIR") + "/plugins-out";
            ServiceType type = ServiceType.ofTables(Visits.class, Code::new);
            try (var cluster = keep(new TestCluster(1, Map.of("server.plugins", folder), type))) {
                use(cluster.node(0));
            }
            return null;
        }

        private static void use(Server node) throws Exception {
            Client client = keep(node.client());
            client.connected(PATIENCE).join();
            Tests.equal(1L, Services.proxy(client, Visits.class).visit());
            Kv<String, String> kv = Kv.of(client);
            keep(kv.put("reply", "unread"));
            keep(kv.lock("lock", PATIENCE).join()).close();
            keep(RaftcsDataSource.of(client, "sql").getConnection()).close();
            try (Client own = new Client(WorkQueue.worker(node.clientOptions(), 1, "mail"))) {
                WorkQueue queue = WorkQueue.of(own);
                queue.create("mail").join();
                queue.put("mail", new byte[1]).join();
                CompletableFuture<Job> taken = new CompletableFuture<>();
                Worker worker = keep(queue.work(taken::complete));
                taken.join();
                worker.close();
            }
        }
    }

    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private RedeploymentTest() {}

    private static URL placeOf(Class<?> type) {
        return type.getProtectionDomain().getCodeSource().getLocation();
    }

    private static WeakReference<ClassLoader> deploy() throws Exception {
        URL[] path = {placeOf(Client.class), placeOf(Application.class)};
        ClassLoader own = Thread.currentThread().getContextClassLoader();
        try (var loader = new URLClassLoader(path, ClassLoader.getPlatformClassLoader())) {
            Thread.currentThread().setContextClassLoader(loader);
            Class<?> application = loader.loadClass(Application.class.getName());
            ((Callable<?>) application.getConstructor().newInstance()).call();
            return new WeakReference<>(loader);
        } finally {
            Thread.currentThread().setContextClassLoader(own);
        }
    }

    private static void isUnloaded(WeakReference<ClassLoader> loader) throws Exception {
        for (long start = System.nanoTime(); !loader.refersTo(null); Thread.sleep(50)) {
            Tests.isTrue(System.nanoTime() - start < PATIENCE.toNanos(),
                    "the loader is collected; threads: " + Thread.getAllStackTraces().keySet());
            System.gc();
        }
    }

    public static void main(String[] arguments) {
        Tests.test("a stopped application is unloaded", () -> isUnloaded(deploy()));
        Tests.test("its next deployment works, and is unloaded too", () -> isUnloaded(deploy()));
        Tests.end();
    }
}
