// WatchCases.java: the tests of live queries that HarnessTest and EmbeddedTest run.
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.raftcs.*;
import org.raftcs.internal.LiveQuery;
import org.raftcs.service.*;

final class WatchCases {
    static final ServiceType TYPE = ServiceType.ofTables(Gauge.class, Code::new);

    private static final Duration BRIEFLY = Duration.ofMillis(20);

    @Service("org.test.gauge")
    interface Gauge {
        @Command("value") void set(long value) throws Exception;
        @Query("factor") long get(@Default("1") Long factor);
        @Query long session();
    }

    static final class Code extends TableService implements Gauge {
        private final Table<Integer, Long> values = new Table<>();

        public void set(long value) { values.set(0, value); }

        public long get(Long factor) {
            if (values.get(0) < 0) {
                throw values.get(0) == -1 ? new Refused(1, "no") : new ArithmeticException("low");
            }
            return values.get(0) * factor;
        }

        public long session() { return context().session(); }
    }

    private WatchCases() {}

    private static void failsWith(Status status, Tests.Body body) {
        Tests.equal(status, Tests.fails(RaftcsException.class, body).status());
    }

    private static Client.Watch<Long> watchFrom(Gauge gauge, long value) throws Exception {
        gauge.set(value);
        Client.Watch<Long> watch = Services.watch(gauge, g -> g.get(null));
        Tests.equal(value, watch.next());
        return watch;
    }

    private static void results(Gauge gauge) throws Exception {
        Client.Watch<Long> watch = watchFrom(gauge, 1);
        failsWith(Status.TIMED_OUT, () -> watch.next(BRIEFLY));
        failsWith(Status.TIMED_OUT, watch.nextAsync(BRIEFLY)::join);
        gauge.set(-1);
        Tests.equal(1, Tests.fails(Refused.class, watch.iterator()::hasNext).code());
        gauge.set(-2);
        failsWith(Status.PLUGIN_FAILED, watch::next);
        failsWith(Status.TIMED_OUT, () -> watch.next(BRIEFLY));
        CompletableFuture<Long> pending = watch.nextAsync();
        Tests.fails(IllegalStateException.class, watch::next);
        gauge.set(2);
        Tests.equal(2L, pending.join());
        for (long value = 3; value < 30; value++) {
            pending = watch.nextAsync();
            gauge.set(value);
            Tests.equal(value, pending.cancel(false) ? watch.next() : pending.join());
        }
        watch.nextAsync().cancel(false);
        pending = watch.nextAsync();
        new Thread(watch::close).start();
        failsWith(Status.CANCELLED, pending::join);
        Tests.equal(false, watch.iterator().hasNext());
    }

    private static void repeats(Gauge plain) throws Exception {
        Gauge gauge = Services.withMinIndex(Services.withRepeat(plain), 0);
        try (Client.Watch<Long> watch = Services.watch(gauge, g -> g.get(0L))) {
            for (long value = 1; value < 4; value++) {
                gauge.set(value);
                Tests.equal(0L, watch.next(Duration.ofMinutes(1)));
            }
        }
    }

    private static void functions(Gauge gauge) throws Exception {
        gauge.set(4);
        Tests.equal("is 8", Services.watch(gauge, g -> "is " + g.get(2L)).next());
        List<Tests.Body> mistakes = List.of(
                () -> Services.watch(gauge, g -> gauge.get(1L)),
                () -> Services.watch(gauge, g -> g.get(1L) + g.get(2L)).next(),
                () -> Services.watch(new Code(), Gauge::session),
                () -> Services.watch(gauge, Gauge::session).next(BRIEFLY.negated()),
                () -> Services.logIndexOf(gauge, g -> gauge.get(1L)),
                () -> Services.watch(gauge, g -> {
                    g.set(5);
                    return null;
                }));
        mistakes.forEach(mistake -> Tests.fails(IllegalArgumentException.class, mistake));
        Tests.equal(4L, gauge.get(1L));
    }

    /** Each result arrives just after its wait was cancelled. */
    private static void lateResults() throws Exception {
        class Late implements LiveQuery.Steps {
            long count;

            public CompletableFuture<Reply> next(Duration timeout, boolean isBlocking) {
                return new CompletableFuture<>();
            }

            public void stop(CompletableFuture<Reply> step) {
                step.complete(new Reply(new byte[0], 0, ++count));
            }

            public void close() {}
        }
        Client.Watch<Long> watch = new LiveQuery<>(new Late(), Reply::index);
        watch.nextAsync().cancel(false);
        Tests.equal(1L, watch.nextAsync().getNow(0L));
        watch.nextAsync().complete(-1L); // as completeOnTimeout does
        Tests.equal(2L, watch.nextAsync().getNow(0L));
        Thread.currentThread().interrupt();
        Tests.fails(InterruptedException.class, watch::next);
        Tests.equal(3L, watch.nextAsync().getNow(0L));
    }

    static void testInHarness() {
        Harness harness = new Harness(TYPE);
        Gauge gauge = harness.proxy(Gauge.class);
        Tests.test("a watch continues after errors", () -> results(gauge));
        Tests.test("a watch can repeat an equal result", () -> repeats(gauge));
        Tests.test("a watch's function calls one query", () -> functions(gauge));
        Tests.test("a cancelled wait loses no result", WatchCases::lateResults);
        Tests.test("a harness never blocks, and ends its watches", () -> {
            Client.Watch<Long> watch = watchFrom(gauge, 1);
            failsWith(Status.TIMED_OUT, watch::next);
            var second = watch.nextAsync().thenCompose(first -> watch.nextAsync());
            gauge.set(2);
            gauge.set(3);
            Tests.equal(3L, second.getNow(0L));
            CompletableFuture<Long> pending = watch.nextAsync();
            harness.close();
            failsWith(Status.CLOSED, pending::join);
        });
    }

    private static void logIndexes(Gauge gauge) throws Exception {
        long index = Services.logIndexOf(gauge, g -> g.set(7));
        Gauge later = Services.withMinIndex(gauge, index);
        var read = Services.withLogIndex(later, g -> g.get(1L));
        Tests.isTrue(index > 0 && read.index() >= index && read.value() == 7, index + " " + read);
        Tests.equal(7L, Services.watch(later, g -> g.get(1L)).next());
        try (var early = Services.watch(Services.withMinIndex(gauge, 1L << 40), g -> g.get(1L))) {
            Tests.equal(7L, early.next()); // an index above the log: a linearizable query
        }
    }

    private static void limits(ClientOptions options) throws Exception {
        Client client = new Client(options.withSetting("client.request.outstanding_max", "2"));
        Gauge gauge = Services.proxy(client, Gauge.class);
        Client.Watch<Long> watch = watchFrom(gauge, 1);
        CompletableFuture<Long> pending = watch.nextAsync();
        failsWith(Status.BUSY, Services.watch(gauge, Gauge::session)::next);
        gauge.set(2);
        Tests.equal(2L, pending.join());
        pending = watch.nextAsync();
        client.close();
        failsWith(Status.CLOSED, pending::join);
        Tests.equal(false, watch.iterator().hasNext());
    }

    private static void expiry(Server node) throws Exception {
        try (Client client = new Client(node.clientOptions())) {
            Gauge gauge = Services.proxy(client, Gauge.class);
            Client.Watch<Long> watch = watchFrom(gauge, 1);
            CompletableFuture<Long> pending = watch.nextAsync();
            var pushes = new Reader<>(client.requests());
            ClientOptions same = node.clientOptions().withSession(client.exportSession());
            try (Client heir = new Client(same)) {
                heir.connected(Duration.ofMinutes(1)).join();
            }
            Tests.fails(RaftcsException.class, pushes::hasNext); // the session is lost
            Services.proxy(node.client(), Gauge.class).set(2);
            Tests.equal(2L, pending.join());
            Services.proxy(node.client(), Gauge.class).set(3);
            Tests.equal(3L, watch.next());
        }
    }

    static void testInNode(Server node) {
        Gauge gauge = Services.proxy(node.client(), Gauge.class);
        Tests.test("a watch continues after errors", () -> results(gauge));
        Tests.test("a watch can repeat an equal result", () -> repeats(gauge));
        Tests.test("a call returns its log index", () -> logIndexes(gauge));
        Tests.test("watches leave room for calls", () -> limits(node.clientOptions()));
        Tests.test("a watch outlives its session", () -> expiry(node));
    }
}
