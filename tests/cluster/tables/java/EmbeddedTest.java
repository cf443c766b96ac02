// EmbeddedTest.java: both kinds of service in one embedded node, with a deadline and keys.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.RaftcsException;
import org.raftcs.service.*;

final class EmbeddedTest {
    private static final CountDownLatch RESUME = new CountDownLatch(1);
    private static final CountDownLatch ENDED = new CountDownLatch(1);

    @Service(value = "org.test.late", timeoutMs = 2500)
    interface Late {
        @Command void late() throws InterruptedException;
        @Command String describe();
    }

    static final class Code extends TableService implements Late {
        private final Table<Long, Long> rows = new Table<>();

        public void late() throws InterruptedException {
            try {
                RESUME.await();
                rows.set(1L, 1L);
            } finally {
                ENDED.countDown();
            }
        }

        public String describe() { return context().caller() + " sees " + rows.size(); }
    }

    @Service(value = "org.test.local", timeoutMs = 60000)
    interface Local {
        @Command void put();
        @Query long meet() throws InterruptedException;
        @Query long thread();
        @Query long broken();
        @Query void interrupted() throws InterruptedException;
    }

    static final class Reader extends TableService implements Local {
        private static final int COUNT = 4;
        private static final CountDownLatch INSIDE = new CountDownLatch(COUNT);
        private final Table<Long, Long> rows = new Table<>();

        public void put() { rows.set(1L, 1L); }

        public long meet() throws InterruptedException {
            INSIDE.countDown();
            INSIDE.await();
            return thread() * rows.size();
        }

        public long thread() { return Thread.currentThread().getId(); }

        public long broken() { throw new IllegalStateException("on purpose"); }

        public void interrupted() throws InterruptedException {
            Thread.currentThread().interrupt();
            Thread.sleep(60000);
        }
    }

    private EmbeddedTest() {}

    private static void queryOnCallers(Client client) {
        // Stale, because a late read index would send the query to a worker.
        CallOptions stale = CallOptions.DEFAULTS.withStaleReads();
        Local service = Services.proxy(client, Local.class, "local", stale);
        Tests.test("the quota has a code", () -> {
            Local full = Services.proxy(client, Local.class);
            full.thread();
            client.admin("table_quota_set", "{\"mode\": \"fixed\", \"bytes\": 1}").join();
            try {
                full.put();
                Tests.isTrue(false, "the command fails");
            } catch (RaftcsException error) {
                Tests.equal(Refused.OVER_QUOTA, error.appCode());
            }
            client.admin("table_quota_set", "{\"mode\": \"auto\"}").join();
        });
        Tests.test("queries run on their callers, several at once", () -> {
            Services.proxy(client, Local.class).put();
            Callable<Boolean> read = () -> service.meet() == Thread.currentThread().getId();
            var pool = Executors.newFixedThreadPool(Reader.COUNT);
            var answers = pool.invokeAll(Collections.nCopies(Reader.COUNT, read));
            pool.shutdown();
            for (var each : answers) {
                Tests.isTrue(each.get(), "it runs on its caller");
            }
        });
        Tests.test("an exception fails only its query", () -> {
            HarnessTest.failsWith("on purpose", Services.proxy(client, Local.class)::broken);
            Tests.equal(Thread.currentThread().getId(), service.thread());
        });
        Tests.test("the caller keeps its interrupt", () -> {
            HarnessTest.failsWith("InterruptedException", service::interrupted);
            Tests.isTrue(service.thread() != Thread.currentThread().getId(), "a worker runs it");
            Tests.isTrue(Thread.interrupted(), "the flag is set");
        });
    }

    private static String newKey(Path folder, String name, String roles) throws Exception {
        String cli = System.getenv("RAFTCS_BUILD_DIR") + "/bin/raftcs";
        Tests.equal(0, new ProcessBuilder(cli, "keygen", folder + "/" + name).start().waitFor());
        return Files.readString(folder.resolve(name + ".pub")).strip() + " " + name + " " + roles;
    }

    private static void run(Server node, Path folder, String ownKey) {
        Tests.test("a late call is abandoned", () -> {
            Late service = Services.proxy(node.client(), Late.class);
            HarnessTest.failsWith("deadline of 2500 ms", service::late);
            Tests.isTrue(service.describe().endsWith(" sees 0"), "a new worker runs");
            RESUME.countDown();
            ENDED.await();
            Tests.isTrue(service.describe().endsWith(" sees 0"), "its write is discarded");
            Tests.isTrue(
                    Services.proxy(node.client(), NegativeSessionTest.Pusher.class).push(1),
                    "the other service runs");
        });
        Tests.test("a reload admits a new key", () -> {
            Files.writeString(folder.resolve("allow"), "nonsense\n");
            Tests.fails(RaftcsException.class, node::reload);
            String added = newKey(folder, "ann", "read,write");
            Files.writeString(folder.resolve("allow"), ownKey + "\n" + added + "\n");
            node.reload();
            ClientOptions options =
                    node.clientOptions()
                            .withSetting("security.key", folder + "/ann.key")
                            .withSetting("security.server_keys", folder + "/node.pub");
            try (Client client = new Client(options)) {
                Tests.equal("ann sees 0", Services.proxy(client, Late.class).describe());
            }
        });
    }

    public static void main(String[] arguments) throws Exception {
        Path folder = Files.createTempDirectory("raftcs-keys");
        String ownKey = newKey(folder, "node", "peer,read,write,admin");
        Files.writeString(folder.resolve("allow"), ownKey + "\n");
        Map<String, String> keys =
                Map.of("security.key", folder + "/node.key", "security.allow", folder + "/allow");
        ServiceType other =
                ServiceType.of(NegativeSessionTest.Pusher.class, NegativeSessionTest.State::new);
        ServiceType late = ServiceType.ofTables(Late.class, Code::new);
        ServiceType local = ServiceType.ofTables(Local.class, Reader::new);
        try (var cluster = new TestCluster(1, keys, late, other, local, WatchCases.TYPE)) {
            WatchCases.testInNode(cluster.node(0));
            queryOnCallers(cluster.node(0).client());
            run(cluster.node(0), folder, ownKey);
        } finally {
            for (String name : folder.toFile().list()) {
                Files.delete(folder.resolve(name));
            }
            Files.delete(folder);
        }
        Tests.end();
    }
}
