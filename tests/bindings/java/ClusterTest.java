// ClusterTest.java: tests of session lifetimes, which need a real server.
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.stream.LongStream;
import org.raftcs.Change;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.Codec;
import org.raftcs.Grant;
import org.raftcs.Kv;
import org.raftcs.KvCode;
import org.raftcs.QueueSettings;
import org.raftcs.RaftcsException;
import org.raftcs.Reader;
import org.raftcs.RefusedException;
import org.raftcs.WorkQueue;
import org.raftcs.Worker;
import org.raftcs.internal.Packer;
import org.raftcs.internal.Unpacker;

final class ClusterTest {
    private ClusterTest() {}

    private static boolean hasSession(Client client, String name) {
        return client.admin("sessions", "{}").join().contains('"' + name + '"');
    }

    private static Client named(String name) {
        Client client = new Client(ClientOptions.of().withSetting("client.name", name));
        client.connected(Duration.ofSeconds(20)).join();
        return client;
    }

    private static void collectUntil(BooleanSupplier isSo) throws Exception {
        for (int i = 0; i < 500 && !isSo.getAsBoolean(); i++) {
            System.gc();
            Thread.sleep(20);
        }
        Tests.isTrue(isSo.getAsBoolean(), "the garbage collector has ended it");
    }

    private static void forgottenClients() throws Exception {
        try (Client client = new Client()) {
            named("forgotten");
            Kv.of(named("bound")).putBound("here", "me").join();
            Kv.of(named("holder")).lock("door").join();
            collectUntil(() -> !hasSession(client, "forgotten"));
            Tests.isTrue(hasSession(client, "bound"), "a bound key keeps its client");
            Tests.isTrue(hasSession(client, "holder"), "a lock keeps its client");
        }
    }

    private static void unreadAnswers() throws Exception {
        try (Client client = new Client()) {
            Kv<String, String> kv = Kv.of(client);
            kv.put("first", "x").join();
            int none = client.exportSession().length;
            CompletableFuture<Long> read = kv.increment("unread");
            kv.increment("unread");
            Tests.equal(Optional.of("x"), kv.get("first").join());
            while (!read.isDone()) {
                Thread.sleep(1);
            }
            Tests.isTrue(client.exportSession().length > none, "it names what nobody has read");
            Tests.equal(1L, read.join());
            collectUntil(() -> client.exportSession().length == none);
            CompletableFuture<Long> failed = WorkQueue.of(client, "nowhere").put("q", new byte[0]);
            while (!failed.isDone()) {
                Thread.sleep(1);
            }
            Tests.isTrue(client.exportSession().length > none, "it lists an unread error");
            Tests.fails(RaftcsException.class, failed::join);
            Tests.equal(none, client.exportSession().length);
        }
    }

    private static void locks() {
        try (Client client = new Client()) {
            Kv<String, String> kv = Kv.of(client);
            Grant lock = kv.lock("once").join();
            Tests.equal(Optional.empty(), kv.tryLock("once").join());
            CompletableFuture<Grant> given = kv.lock("once");
            CompletableFuture<Grant> next = kv.lock("once");
            given.cancel(true); // cancelling also leaves the lock's queue
            lock.close();
            lock.close();
            Tests.isTrue(!lock.isHeld() && next.join().isHeld(), "the next one has it");
            Tests.isTrue(next.join().fence() > lock.fence(), "with a higher number");
            next.join().close();
            Tests.isTrue(kv.tryLock("once").join().isPresent(), "it is free");
            Tests.equal(Optional.empty(), kv.holder("once").join().orElseThrow().value());
            Tests.equal(KvCode.NOT_A_NUMBER, Tests.fails(RefusedException.class, () -> {
                kv.put("word", "x").join();
                kv.increment("word").join();
            }).code());
        }
    }

    private static void queues() throws InterruptedException {
        try (Client client = new Client(WorkQueue.worker(ClientOptions.of(), 2, "slow"))) {
            WorkQueue queue = WorkQueue.of(client);
            QueueSettings brief = QueueSettings.DEFAULTS.withVisibility(Duration.ofSeconds(1))
                    .withPolicy(QueueSettings.Policy.LEAST_LOADED).withAttempts(1);
            queue.create("slow", brief).join();
            queue.create("slow", brief).join();
            Tests.equal(2, Tests.fails(RefusedException.class,
                    () -> queue.create("slow").join()).code());
            queue.put("slow", new byte[0]).join();
            int none = client.exportSession().length;
            CountDownLatch ended = new CountDownLatch(1);
            Worker worker = queue.work(job -> {
                Thread.sleep(3500); // the worker renews the lease meanwhile
                Tests.equal(1L, job.attempt());
                ended.countDown();
            });
            Tests.isTrue(ended.await(30, TimeUnit.SECONDS), "the job has run");
            worker.close();
            byte[] state = client.query("queue", Packer.pack("queues", "slow")).join().data();
            List<?> row = (List<?>) Unpacker.items(state).get(0);
            // These are the numbers of jobs that were put, completed, failed and timed out.
            Tests.equal(List.of(1L, 1L, 0L, 0L), row.subList(11, 15));
            // The token lists no renewal, even without a garbage collection.
            for (int i = 0; i < 500 && client.exportSession().length != none; i++) {
                Thread.sleep(20);
            }
            Tests.equal(none, client.exportSession().length);
        }
    }

    private static void ownTypes() {
        Codec<Long> numbers = new Codec<>() {
            @Override
            public byte[] encode(Long value) {
                return value.toString().getBytes();
            }

            @Override
            public Long decode(byte[] bytes) {
                return Long.valueOf(new String(bytes));
            }
        };
        try (Client client = new Client()) {
            Kv<String, Long> kv = Kv.of(client, "kv", Codec.TEXT, numbers);
            try (Reader<Change<String, Long>> changes = new Reader<>(kv.watchPrefix("n/"))) {
                LongStream.range(0, 5).forEach(i -> kv.put("n/" + i, i).join());
                LongStream.range(0, 5).forEach(
                        i -> Tests.equal(Optional.of(i), changes.next().value()));
            }
            kv.increment("n/4", 38).join();
            Tests.equal(Optional.of(42L), kv.get("n/4").join());
        }
    }

    public static void main(String[] arguments) {
        Tests.test("a forgotten client is closed, unless it holds something",
                ClusterTest::forgottenClients);
        Tests.test("an exported session names answers until they are read or forgotten",
                ClusterTest::unreadAnswers);
        Tests.test("locks go from one to the next", ClusterTest::locks);
        Tests.test("a worker keeps its job", ClusterTest::queues);
        Tests.test("values are of the program's types", ClusterTest::ownTypes);
        Tests.end();
    }
}
