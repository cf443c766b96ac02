// EmbeddedTest.java: both kinds of service in one embedded node, with a deadline and keys.
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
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

    private EmbeddedTest() {}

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
        try (var cluster = new TestCluster(1, keys, late, other)) {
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
