// HarnessTest.java: what the shared tests do not cover, without a cluster.
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.service.*;

final class HarnessTest {
    record Key(String name, int number) {}

    record Note(String text, List<String> marks) {}

    record Report(String who, Duration now) {}

    interface Body {
        void run(Code code, TableContext context) throws Exception;
    }

    /** Runs the code that a test gives it. */
    @Service("org.test.script")
    interface Script {
        @Command void command() throws Exception;
        @Query void query() throws Exception;
        @Query double third();
        @Query Note nothing();
    }

    static final class Code extends TableService implements Script {
        final Table<Key, Note> notes = new Table<>();
        final Table<BigDecimal, List<Long>> prices = new Table<>();

        public void command() throws Exception { body.run(this, context()); }
        public void query() throws Exception { command(); }
        public double third() { return 1.0 / 3; }
        public Note nothing() { return null; }
        public void onSessionStart() { onTimer("start"); }
        public void onSessionEnd() { onTimer("end"); }

        public void onTimer(String name) {
            String who = name + context().session() + context().caller();
            context().push(9, "report", who, Duration.ofMillis(context().nowMs()));
        }
    }

    enum Level { LOW, HIGH }

    record Extended(
            @Renamed("text") @Doc("A \"text\".") String words,
            @Default("HIGH") Level level,
            @Default("PT1M") Duration pause,
            @Default("2024-02-29") Optional<LocalDate> day,
            @Default("") Set<Key> seen,
            @Default("0.1") float ratio,
            @Default("[1, 2]") Json extra,
            @Default("") List<String> marks) {}

    @Service("org.test.script")
    interface Later {
        @Command("number") Extended read(@Default("1") Integer number);
        @Query("keys") Map<UUID, Set<Key>> echo(Map<UUID, Set<Key>> keys);
    }

    static final class LaterCode extends TableService implements Later {
        private final Table<Key, Extended> notes = new Table<>();

        public Extended read(Integer number) { return notes.get(new Key("a", number)); }
        public Map<UUID, Set<Key>> echo(Map<UUID, Set<Key>> keys) { return keys; }
    }

    /** A client that knows less than the service, or other types. */
    interface Other {
        record Words(String words) {}

        @Command Words read();
        @Query float third();
    }

    @Service("org.test.script")
    interface Empty {}

    private static final ServiceType SCRIPT = ServiceType.ofTables(Script.class, Code::new);
    private static final Key KEY = new Key("a", 1);
    private static Body body;
    private static Harness harness;

    private HarnessTest() {}

    private static void test(String name, Tests.Body test) {
        try (Harness fresh = new Harness(SCRIPT)) {
            harness = fresh;
            Tests.test(name, test);
        }
    }

    private static void command(Body wanted) throws Exception {
        body = wanted;
        harness.proxy(Script.class).command();
    }

    private static void query(Body wanted) throws Exception {
        body = wanted;
        harness.proxy(Script.class).query();
    }

    static void failsWith(String reason, Tests.Body call) {
        RaftcsException error = Tests.fails(RaftcsException.class, call);
        Tests.isTrue(error.sentence().contains(reason), reason + " in " + error);
        Tests.equal(Status.PLUGIN_FAILED, error.status());
        Tests.equal(Outcome.NOT_APPLIED, error.outcome());
    }

    private static String keys(Table<Key, Note>.Range range) {
        var keys = range.stream().map(Map.Entry::getKey);
        return String.join(" ", keys.map(key -> key.name + key.number).toList());
    }

    private static void scans() throws Exception {
        command((c, context) -> {
            for (Key key : List.of(new Key("b", 2), KEY, new Key("b", -1), new Key("bb", 0))) {
                Tests.equal(null, c.notes.put(key, new Note("", List.of())));
            }
            Tests.equal("a1 b-1 b2 bb0", keys(c.notes.scan()));
            Tests.equal("b2 b-1", keys(c.notes.scan().prefix("b").reversed()));
            Tests.equal("b2", keys(c.notes.scan().from("b", 0).until(new Key("bb", 0))));
            c.notes.keySet().removeIf(key -> key.name.startsWith("b"));
            c.notes.replaceAll((key, note) -> new Note(key.name, note.marks));
            Tests.equal(false, c.notes.delete(new Key("b", 2)));
        });
        Map<Key, Note> left = Map.of(KEY, new Note("a", List.of()));
        query((c, context) -> Tests.equal(left, Map.copyOf(c.notes)));
    }

    private static void changesInPlace() throws Exception {
        command((c, context) -> {
            c.prices.computeIfAbsent(new BigDecimal("100.0"), key -> new ArrayList<>()).add(1L);
            c.prices.set(BigDecimal.ONE, List.of());
            c.notes.set(KEY, new Note("", List.of()));
        });
        command((c, context) -> {
            c.prices.get(new BigDecimal("1E+2")).add(2L);
            c.prices.values().forEach(row -> row.add(3L));
            c.prices.remove(new BigDecimal("1.00"));
            c.notes.get(KEY).marks.add("kept");
        });
        query((c, context) -> c.notes.get(KEY).marks.add("a copy"));
        query((c, context) -> {
            Tests.equal(Map.of(new BigDecimal(100), List.of(1L, 2L, 3L)), Map.copyOf(c.prices));
            Tests.equal(List.of("kept"), c.notes.get(KEY).marks);
        });
    }

    private static int recurse(int depth) {
        return depth < 0 ? 0 : recurse(depth + 1) + 1;
    }

    private static void mistakes() throws Exception {
        var old = new AtomicReference<Iterator<Key>>();
        var code = new AtomicReference<Code>();
        command((c, context) -> {
            old.set(c.notes.keySet().iterator());
            code.set(c);
        });
        harness.pushes();
        Tests.fails(IllegalStateException.class, code.get().notes::size);
        Map<String, Body> bodies = Map.of(
                "IOException: oops (HarnessTest", (c, x) -> { throw new IOException("oops"); },
                "StackOverflowError", (c, x) -> recurse(0),
                "from 1 to 999999", (c, x) -> { throw new Refused(0, ""); },
                "must be of type decimal", (c, x) -> c.prices.containsKey("x"),
                "a row of table 'notes'", (c, x) -> c.notes.set(KEY, new Note(null, List.of())),
                "a row of table 'prices'", (c, x) -> c.prices.get(BigDecimal.ONE).add(null),
                "exceeds 292 years", (c, x) -> x.push(1, "", Duration.ofDays(200_000)),
                "only inside a method", (c, x) -> old.get().hasNext(),
                "must be a field", (c, x) -> new Table<Long, Long>().size(),
                "on its thread", (c, x) -> CompletableFuture
                        .runAsync(c.prices::clear, task -> new Thread(task).start())
                        .exceptionally(ignored -> null).join());
        bodies.forEach((reason, each) -> failsWith(reason, () -> command((c, context) -> {
            c.prices.set(BigDecimal.ONE, new ArrayList<>());
            context.push(1, "lost");
            each.run(c, context);
        })));
        failsWith("query", () -> query((c, context) -> c.prices.set(BigDecimal.ONE, List.of())));
        failsWith("its result: a value is null", harness.proxy(Script.class)::nothing);
        Tests.equal(7, Tests.fails(Refused.class, () -> command((c, context) -> {
            c.prices.set(BigDecimal.ONE, List.of());
            throw new Refused(7, "no");
        })).code());
        query((c, context) -> Tests.equal(0, c.prices.size()));
        Tests.equal(List.of(), harness.pushes());
    }

    private static List<Report> reports() {
        return harness.pushes().stream()
                .filter(push -> push.session() == 9)
                .map(push -> Services.readPush(push.request(), "report", Report.class).get())
                .toList();
    }

    private static void hooks() throws Exception {
        harness.useSession(4, "ann");
        harness.useUser("bob");
        command((c, context) -> {
            Tests.equal("ann bob", context.caller() + " " + context.user());
            context.after(Duration.ofMinutes(1), "minute");
            context.after(1, "cancelled");
            context.cancel("cancelled");
            context.at(Instant.now().plusSeconds(3600), "hour");
            context.at(Instant.MAX, "never");
            Tests.isTrue(context.push(-1, "discarded"), "a push to no session");
        });
        harness.advance(Duration.ofMinutes(59));
        harness.endSession(4);
        Tests.equal(
                List.of(
                        new Report("start4ann", Duration.ZERO),
                        new Report("minute0", Duration.ofMinutes(1)),
                        new Report("end4ann", Duration.ofMinutes(59))),
                reports());
        harness.advance(Duration.ofHours(1));
        Tests.equal(List.of("hour0"), reports().stream().map(Report::who).toList());
    }

    private static void sharedSession() throws Exception {
        class Hookless extends TableService implements Sessions {
            final Table<Key, Note> notes = new Table<>();

            public long session() {
                return context().session();
            }
        }
        try (Harness shared = new Harness(ServiceType.ofTables(Sessions.class, Hookless::new))) {
            shared.useSession(4, "ann");
            Tests.equal(4L, shared.proxy(Sessions.class).session());
            shared.useUser("bob");
            failsWith("ctx.user", shared.proxy(Sessions.class)::session);
        }
    }

    @Service("org.test.sessions")
    interface Sessions {
        @Command long session();
    }

    private static void deployment() throws Exception {
        class Misfit extends TableService implements Empty {
            final Table<Key, Long> notes = new Table<>();
        }
        ServiceType misfit = ServiceType.ofTables(Empty.class, Misfit::new);
        Tests.equal(
                Status.VERSION_MISMATCH,
                Tests.fails(RaftcsException.class, () -> harness.deploy(misfit)).status());
        command((c, context) -> c.notes.set(KEY, new Note("kept", List.of("x"))));
        Tests.equal(
                Status.MALFORMED,
                Tests.fails(RaftcsException.class, harness.proxy(Other.class)::third).status());
        ServiceType later = ServiceType.ofTables(Later.class, LaterCode::new);
        harness.deploy(later);
        Tests.equal(
                new Extended(
                        "kept", Level.HIGH, Duration.ofMinutes(1),
                        Optional.of(LocalDate.of(2024, 2, 29)), Set.of(), 0.1f, new Json("[1,2]"),
                        List.of("x")),
                harness.proxy(Later.class).read(null));
        Tests.equal("kept", harness.proxy(Other.class).read().words);
        var keys = Map.of(UUID.randomUUID(), Set.of(KEY, new Key("b", -1)));
        Tests.equal(keys, harness.proxy(Later.class).echo(keys));
    }

    @Service("org.test.numbered")
    interface Numbered {
        @Query int number();
    }

    private static void manyServices() {
        List<Harness> harnesses = new ArrayList<>();
        for (int i = 0; i < 300; i++) {
            int number = i;
            class NumberedCode extends TableService implements Numbered {
                public int number() { return number; }
            }
            harnesses.add(new Harness(ServiceType.ofTables(Numbered.class, NumberedCode::new)));
        }
        for (int i = 0; i < harnesses.size(); i++) {
            try (Harness each = harnesses.get(i)) {
                Tests.equal(i, each.proxy(Numbered.class).number());
            }
        }
    }

    private static void clientValues() {
        try (Harness own = new Harness(ServiceType.ofTables(Values.class, Values.Code::new))) {
            Values values = own.proxy(Values.class);
            var key = new Values.Key(
                    new BigDecimal("1.50"), Instant.ofEpochSecond(-1, 1), UUID.randomUUID());
            values.put(new Values.Sample(
                    key.when(), LocalDate.of(1, 1, 1), Duration.ofNanos(-1), key.id(), key.price(),
                    Values.State.sold, new Json("null"), Float.MIN_VALUE, new byte[4],
                    Set.of("a"), new Values.Pair("x", 1)));
            Values.Sample found = values.get(values.keys().get(0));
            Tests.equal(key, new Values.Key(found.price(), found.when(), found.id()));
            Tests.equal(
                    List.of(Duration.ofNanos(-1), Float.MIN_VALUE, new Values.Pair("x", 1)),
                    List.of(found.span(), found.ratio(), found.pair()));
            var late = new Values.Key(key.price(), Instant.MAX, key.id());
            Refused refused = Tests.fails(Refused.class, () -> values.get(late));
            Tests.equal(Refused.WRONG_ARGUMENTS, refused.code());
        }
    }

    static void isRefused(String reason, Tests.Body declaration) {
        String found = Tests.fails(IllegalArgumentException.class, declaration).getMessage();
        Tests.isTrue(found.contains(reason), reason + " in " + found);
    }

    private static void declarations() {
        record Tree(List<Tree> children) {}
        record Wrong(@Default("x") long n) {}
        class Counter extends TableService implements Empty {
            long count;
        }
        class Forest extends TableService implements Empty {
            final Table<Long, Tree> trees = new Table<>();
        }
        class Local extends TableService implements Empty {
            final Table<Long, LocalDateTime> times = new Table<>();
        }
        class Defaults extends TableService implements Empty {
            final Table<Long, Wrong> rows = new Table<>();
        }
        class Deterministic extends StateMachine implements Empty {
            float ratio;
        }
        isRefused("'count' must be final", () -> ServiceType.ofTables(Empty.class, Counter::new));
        isRefused("recursive", () -> ServiceType.ofTables(Empty.class, Forest::new));
        isRefused("use Instant", () -> ServiceType.ofTables(Empty.class, Local::new));
        isRefused("default of 'n'", () -> ServiceType.ofTables(Empty.class, Defaults::new));
        isRefused("use double", () -> ServiceType.of(Empty.class, Deterministic::new));
        isRefused("a StateMachine cannot", () -> ServiceType.of(Later.class, Deterministic::new));
    }

    public static void main(String[] arguments) {
        test("scans", HarnessTest::scans);
        test("rows changed in place are written back", HarnessTest::changesInPlace);
        test("a mistake fails only its call", HarnessTest::mistakes);
        test("timers, hooks and pushes", HarnessTest::hooks);
        test("a shared session", HarnessTest::sharedSession);
        test("deployment", HarnessTest::deployment);
        test("hundreds of live services each run their own code", HarnessTest::manyServices);
        test("the client passes value types", HarnessTest::clientValues);
        test("wrong declarations are explained", HarnessTest::declarations);
        IndexCases.testAll();
        TaskCases.testAll();
        WatchCases.testInHarness();
        Tests.end();
    }
}
