// JavaIdioms.java: the cases of the row contract that only Java has.
import java.math.BigDecimal;
import java.util.*;
import java.util.logging.Logger;
import org.raftcs.service.*;

final class JavaIdioms {
    record Book(TreeMap<Integer, String> bids) {}

    record Descending(TreeMap<Integer, String> bids) {
        Descending { bids = sorted(Comparator.reverseOrder(), bids); }
    }

    record Price(long cents) {
        Price { cents *= 100; }
    }

    record Team(List<String> members) {
        Team {
            if (members.size() > 1) {
                throw new IllegalArgumentException("too many members");
            }
        }
    }

    static final class Rows extends Rig.Code {
        final Table<Integer, Book> books = new Table<>();
        final Table<Integer, Descending> descending = new Table<>();
        final Table<Integer, Map<Integer, String>> maps = new Table<>();
        final Table<Integer, Set<String>> sets = new Table<>();
        final Table<Integer, SortedSet<String>> names = new Table<>();
        final Table<Integer, Price> prices = new Table<>();
        final Table<Price, Integer> byPrice = new Table<>();
        final Table<Integer, Team> teams = new Table<>();
        final Table<BigDecimal, BigDecimal> decimals = new Table<>();
    }

    @Service("org.test.wallet")
    public interface Wallet {
        @Command("cents") long add(long cents);
        @Command("book") default void offer(Book book) {}

        @Query("n")
        default Optional<Long> echo(@Default("5") Optional<Long> n) { return n; }

        @Command({"first", "second"})
        default void addBoth(long first, long second) {
            add(first);
            add(second);
        }

        default long balance() { return add(0); }
    }

    public interface NewerWallet extends Wallet {
        @Command default long addOne() { return add(1); }
    }

    @Service("org.test.wallet")
    public interface DoubtfulWallet extends Wallet {
        @Command default long add() { return add(1); }
        @Command default void unnamed(long cents) {}
        @Override default void offer(Book book) {}
    }

    static class WalletCode extends TableService implements Wallet {
        final Table<Integer, Long> sums = new Table<>();

        public long add(long cents) { return sums.merge(0, cents, Math::addExact); }
    }

    private static final ServiceType WALLET = ServiceType.ofTables(Wallet.class, WalletCode::new);
    private static final Map<Integer, String> BIDS = Map.of(1, "low", 2, "high");

    private JavaIdioms() {}

    private static TreeMap<Integer, String> sorted(
            Comparator<Integer> order, Map<Integer, String> items) {
        TreeMap<Integer, String> map = new TreeMap<>(order);
        map.putAll(items);
        return map;
    }

    private static void logs(String text, Runnable body) {
        List<String> logged = new ArrayList<>();
        Logger logger = Logger.getLogger("org.raftcs");
        logger.setFilter(entry -> logged.add(entry.getMessage()));
        body.run();
        logger.setFilter(null);
        Rig.checkWarnings(logged, text);
    }

    private static void defaultMethods() {
        class Doubtful extends WalletCode implements DoubtfulWallet {
            @Override public long balance() { return 0; }
        }
        try (Harness harness = new Harness(WALLET)) {
            NewerWallet wallet = harness.proxy(NewerWallet.class);
            wallet.addBoth(1, 2);
            HarnessTest.failsWith("overflow", () -> wallet.addBoth(1, Long.MAX_VALUE));
            Tests.equal(3L, wallet.balance());
            Tests.equal(Refused.NO_SUCH_METHOD, Tests.fails(Refused.class, wallet::addOne).code());
            Rig.checkWarnings(harness.warnings());
            harness.deploy(ServiceType.ofTables(DoubtfulWallet.class, Doubtful::new));
            Rig.checkWarnings(harness.warnings(), "'add'", "'unnamed'", "'offer'", "'balance'");
            DoubtfulWallet doubtful = harness.proxy(DoubtfulWallet.class);
            String reason = Tests.fails(IllegalArgumentException.class, doubtful::add).getMessage();
            Tests.isTrue(reason.contains("'add' cannot run in the service"), reason);
            Tests.fails(IllegalArgumentException.class, () -> doubtful.unnamed(1));
            Tests.equal(3L, doubtful.balance());
        }
    }

    private static void arguments() {
        try (Harness harness = new Harness(WALLET)) {
            Wallet wallet = harness.proxy(Wallet.class);
            logs("'n' of echo", () -> Tests.equal(Optional.empty(), wallet.echo(null)));
            Tests.equal(Optional.empty(), wallet.echo(Optional.empty()));
            logs("'bids'", () -> wallet.offer(new Book(sorted(Comparator.reverseOrder(), BIDS))));
        }
    }

    private static void orders() throws Exception {
        String lost = "field 'bids': a table does not store a comparator";
        Book empty = new Book(new TreeMap<>(Comparator.reverseOrder()));
        Comparator<String> anyCase = String.CASE_INSENSITIVE_ORDER;
        new Rig<>(Rows::new)
                .fails(lost, c -> c.books.set(0, empty))
                .fails(lost, c -> c.books.set(0, new Book(sorted((a, b) -> b - a, BIDS))))
                .fails("comparator", c -> c.names.set(0, new TreeSet<>(anyCase)))
                .warns(lost, c -> c.books.set(0, new Book(sorted(Integer::compare, BIDS))))
                .run(c -> c.books.set(0, new Book(sorted(Comparator.naturalOrder(), BIDS))))
                .run(c -> c.descending.set(0, new Descending(new TreeMap<>(BIDS))))
                .run(c -> c.descending.get(0).bids.put(3, "best"))
                .run(c -> Tests.equal(3, c.descending.get(0).bids.firstKey()))
                .warns("declare a SortedMap", c -> c.maps.set(0, new TreeMap<>()))
                .fails("access order", c -> c.maps.set(0, new LinkedHashMap<>(4, 1, true)))
                .warns("order of insertion", c -> c.sets.set(0, new LinkedHashSet<>()))
                .run(c -> c.sets.get(0).addAll(List.of("b", "a")));
    }

    private static void constructors() throws Exception {
        new Rig<>(Rows::new)
                .fails("field 'cents'", c -> c.prices.set(0, new Price(1)))
                .fails("key of table 'byPrice': field 'cents'", c -> c.byPrice.set(new Price(1), 0))
                .run(c -> c.teams.set(0, new Team(List.of("ann"))))
                .fails("too many members", c -> c.teams.get(0).members.add("bob"))
                .run(c -> Tests.equal(List.of("ann"), c.teams.get(0).members));
    }

    private static void derivedFields() throws Exception {
        record Cart(List<Integer> items, int count) {
            Cart { count = items.size(); }
        }
        record Best(List<Integer> times) {
            Best { times = new ArrayList<>(times.stream().sorted().limit(2).toList()); }
        }
        record Trail(List<Integer> steps) {
            Trail { steps.add(0); }
        }
        class Code extends Rig.Code {
            final Table<Integer, Cart> carts = new Table<>();
            final Table<Integer, Best> best = new Table<>();
            final Table<Integer, Trail> trails = new Table<>();
        }
        new Rig<>(Code::new)
                .run(c -> c.carts.set(0, new Cart(List.of(), 0)))
                .warns("field 'count'", c -> c.carts.get(0).items.add(7))
                .warns("field 'count'", c -> Tests.equal(1, c.carts.get(0).count))
                .run(c -> c.best.set(0, new Best(List.of(5, 9))))
                .warns("field 'times'", c -> c.best.get(0).times.add(1))
                .run(c -> Tests.equal(List.of(1, 5), c.best.get(0).times))
                .fails("field 'steps'", c -> c.trails.set(0, new Trail(new ArrayList<>())));
    }

    private static void incomparableArgument() {
        record Tag(String name) {}
        @Service("org.test.tags")
        interface Tags {
            @Query("tags") int count(Set<Tag> tags);
        }
        interface SortedTags {
            @Query("tags") int count(SortedSet<Tag> tags);
        }
        class Code extends TableService implements Tags {
            final Table<Tag, Long> uses = new Table<>();

            public int count(Set<Tag> tags) { return tags.size(); }
        }
        SortedSet<Tag> tags = new TreeSet<>(Comparator.comparing(Tag::name));
        tags.add(new Tag("a"));
        try (Harness harness = new Harness(ServiceType.ofTables(Tags.class, Code::new))) {
            logs("'tags'", () -> Tests.equal(1, harness.proxy(SortedTags.class).count(tags)));
        }
    }

    private static void olderRows() throws Exception {
        record Crowd(List<String> members) {}
        record Word(String text) {}
        record Initial(String text) implements Comparable<Initial> {
            public int compareTo(Initial other) { return text.charAt(0) - other.text.charAt(0); }
        }
        class Lenient extends Rig.Code {
            final Table<Integer, Crowd> teams = new Table<>();
            final Table<Integer, Set<Word>> words = new Table<>();
        }
        class Strict extends Rig.Code {
            final Table<Integer, Team> teams = new Table<>();
            final Table<Integer, TreeSet<Initial>> words = new Table<>();
        }
        new Rig<>(Lenient::new)
                .run(c -> c.teams.set(0, new Crowd(List.of())))
                .run(c -> c.teams.set(1, new Crowd(List.of("ann", "bob"))))
                .run(c -> c.words.set(0, Set.of(new Word("ab"), new Word("ac"))))
                .deploy(Strict::new)
                .run(c -> Tests.equal(1, c.teams.scan().stream().limit(1).toList().size()))
                .fails("too many members", c -> List.copyOf(c.teams.values()))
                .run(c -> c.teams.clear())
                .warns("are equal", c -> c.words.get(0))
                .fails("would lose", c -> c.words.get(0).add(new Initial("b")))
                .fails("would lose", c -> c.words.set(0, new TreeSet<>(c.words.get(0))))
                .warns("are equal", c -> c.words.set(0, c.words.remove(0)))
                .run(c -> c.words.get(0).add(new Initial("b")));
    }

    private static void keys() throws Exception {
        enum Priority { LOW, HIGH }
        record Bid(long price) implements Comparable<Bid> {
            public int compareTo(Bid other) { return Long.compare(other.price, price); }
        }
        class Code extends Rig.Code {
            final Table<Priority, String> jobs = new Table<>();
            final Table<Bid, String> bids = new Table<>();
        }
        new Rig<>(Code::new).run(c -> {
            c.jobs.putAll(Map.of(Priority.LOW, "low", Priority.HIGH, "high"));
            Tests.equal(List.of("high", "low"), List.copyOf(c.jobs.values()));
            c.bids.putAll(Map.of(new Bid(1), "low", new Bid(2), "high"));
            Tests.equal(List.of("low", "high"), List.copyOf(c.bids.values()));
        });
        new Rig<>(Rows::new)
                .run(c -> c.decimals.set(new BigDecimal("1.50"), new BigDecimal("1E+2")))
                .run(c -> c.decimals.keySet().remove(new BigDecimal("1.50")))
                .run(c -> Tests.equal(0, c.decimals.size()));
    }

    private static void lateWork() throws Exception {
        List<Tests.Body> later = new ArrayList<>();
        new Rig<>(Rows::new).run(c -> later.add(() -> c.teams.delete(0)));
        logs("(JavaIdioms.java:", () -> Tests.fails(IllegalStateException.class, later.get(0)));
    }

    private static Rig.Body<Rows> writeBeforeNext(Rig.Body<Table<Integer, Team>> write) {
        Team team = new Team(List.of("ann"));
        return c -> {
            c.teams.clear();
            c.teams.putAll(Map.of(0, team, 2, team));
            var rows = c.teams.scan().iterator();
            rows.next();
            Tests.isTrue(rows.hasNext(), "a second row");
            write.run(c.teams);
            rows.remove();
            Tests.equal(Map.entry(2, team), rows.next());
            Tests.equal(c.teams.containsKey(3), rows.hasNext());
            Tests.equal(null, c.teams.get(0));
        };
    }

    private static void tableOptions() throws Exception {
        enum State { OPEN, SOLD }
        enum Fewer { OPEN }
        class Sales extends Rig.Code {
            final Table<Integer, State> sales = new Table<>();
        }
        class Orders extends Rig.Code {
            @Renamed("sales") @SkipUnreadable final Table<Integer, Fewer> orders = new Table<>();
        }
        new Rig<>(Sales::new)
                .run(it -> it.sales.putAll(Map.of(1, State.SOLD, 2, State.OPEN)))
                .deploy(Orders::new)
                .hasWarned("Scans skip such a row")
                .run(it -> Tests.isTrue(
                        new HashMap<>(it.orders).equals(Map.of(2, Fewer.OPEN)), "one row is read"))
                .run(it -> Tests.isTrue(it.orders.values().stream().toList().size() == 1
                        && it.orders.entrySet().stream().count() == 1, "streams skip the row"))
                .run(it -> it.orders.clear())
                .run(it -> Tests.isTrue(it.orders.size() == 0, "all rows are deleted"));
    }

    private static void promisedRow() throws Exception {
        Team other = new Team(List.of());
        new Rig<>(Rows::new)
                .run(writeBeforeNext(t -> t.set(3, other)))
                .fails("hasNext()", writeBeforeNext(t -> t.delete(2)))
                .fails("hasNext()", writeBeforeNext(t -> t.set(2, other)))
                .fails("hasNext()", writeBeforeNext(t -> t.set(1, other)));
    }

    private static void reorderedKey() {
        record Line(String order, String item) {}
        record Reordered(String item, String order) {}
        class Lines extends Rig.Code {
            final Table<Line, Integer> lines = new Table<>();
        }
        class ReorderedLines extends Rig.Code {
            final Table<Reordered, Integer> lines = new Table<>();
        }
        new Rig<>(Lines::new)
                .deploy(ReorderedLines::new)
                .hasWarned("holds this deployment: the key of table 'lines'");
    }

    private static void olderClient() throws Exception {
        interface Older {
            @Query Versions.Older.Item first();
        }
        @Service("org.test.shelf")
        interface Newer {
            @Query Versions.Newer.Item first();
        }
        Optional<String> ann = Optional.of("ann");
        class Code extends TableService implements Newer {
            final Table<Integer, String> unused = new Table<>();

            public Versions.Newer.Item first() { return new Versions.Newer.Item(ann, 7); }
        }
        try (Harness harness = new Harness(ServiceType.ofTables(Newer.class, Code::new))) {
            Older older = harness.proxy(Older.class);
            Tests.equal(ann, older.first().owner());
            Tests.equal(ann, Services.watch(older, Older::first).next().owner());
        }
    }

    static void testAll() {
        Tests.test("a harness adapts an older client", JavaIdioms::olderClient);
        Tests.test("reordering the fields of a key is a hazard", JavaIdioms::reorderedKey);
        Tests.test("next() never returns an outdated row", JavaIdioms::promisedRow);
        Tests.test("an annotated default method is a transaction", JavaIdioms::defaultMethods);
        Tests.test("a client keeps the meaning of arguments", JavaIdioms::arguments);
        Tests.test("a collection does not lose its order silently", JavaIdioms::orders);
        Tests.test("a constructor must keep what is stored", JavaIdioms::constructors);
        Tests.test("a constructor may derive from a changed list", JavaIdioms::derivedFields);
        Tests.test("a client sends a set with any comparator", JavaIdioms::incomparableArgument);
        Tests.test("a renamed table skips unreadable rows", JavaIdioms::tableOptions);
        Tests.test("stricter code reads older rows", JavaIdioms::olderRows);
        Tests.test("keys are ordered by their stored values", JavaIdioms::keys);
        Tests.test("using a table after the call is logged", JavaIdioms::lateWork);
    }
}
