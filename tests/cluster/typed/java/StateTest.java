package org.raftcs.service;

import java.math.BigDecimal;
import java.time.LocalDate;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** A snapshot preserves what code can observe, or refuses the state. */
final class StateTest {
    private enum Colour { RED }

    private record Tree(int size, Optional<Colour> colour, List<Tree> children) {}

    private static final class State extends StateMachine {
        Map<Long, String> ordered = new LinkedHashMap<>();
        Map<Long, String> sorted;
        Set<String> names;
        Tree tree;
        String label = "none";
        double real;

        @Override
        public String toString() {
            return Arrays.asList(ordered, sorted, names, tree, label, real).toString();
        }
    }

    private record Status(String name) {}

    private record Cents(long amount) {
        Cents {
            amount *= 100;
        }
    }

    private static final Status PAID = new Status("paid");

    private static final class Shop extends StateMachine {
        Map<String, Long> cache = new LinkedHashMap<>(16, 0.75f, true);
        Map<String, Long> limits;
        List<Optional<String>> notes;
        Status status;
        Cents price;
    }

    private static final class Library extends StateMachine {
        BigDecimal amount;
        String cut;
        LocalDate day;
        ZonedDateTime at;
        UUID id;
    }

    private static <S extends StateMachine> byte[] saved(Supplier<S> build, Consumer<S> change) {
        StateCodec codec = new StateCodec(build.get());
        S state = build.get();
        change.accept(state);
        return Wire.encode(codec.encode(state, false));
    }

    private static <S extends StateMachine> S restore(byte[] snapshot, Supplier<S> build)
            throws IllegalAccessException {
        S fresh = build.get();
        Object parsed = Wire.parse(snapshot, Wire.STATE_DEPTH_MAX);
        StateCodec.restore(fresh, parsed, new Refill(fresh, build));
        return fresh;
    }

    private static State restored(State state) throws IllegalAccessException {
        return restore(Wire.encode(new StateCodec(new State()).encode(state, false)), State::new);
    }

    private static void expectRefusal(State state, String words) throws IllegalAccessException {
        try {
            throw new AssertionError("restored " + restored(state));
        } catch (IllegalArgumentException refusal) {
            Wire.require(refusal.getMessage().contains(words), refusal.getMessage());
        }
    }

    private static void expectRefusal(Consumer<Shop> change, String words)
            throws IllegalAccessException {
        try {
            throw new AssertionError("restored " + restore(saved(Shop::new, change), Shop::new));
        } catch (IllegalArgumentException refusal) {
            Wire.require(refusal.getMessage().contains(words), refusal.getMessage());
        }
    }

    private static void aSharedDefaultKeepsItsChanges() throws IllegalAccessException {
        Map<String, Long> shared = new LinkedHashMap<>();
        Supplier<Shop> build =
                () -> {
                    Shop shop = new Shop();
                    shop.limits = shared;
                    return shop;
                };
        byte[] snapshot = saved(build, shop -> shop.limits.put("a", 1L));
        shared.clear(); // as in a new process
        Wire.require(restore(snapshot, build).limits.containsKey("a"), "the write is lost");
    }

    private static void accessOrderAndConstantsSurvive() throws IllegalAccessException {
        Consumer<Shop> change =
                shop -> {
                    shop.cache.put("a", 1L);
                    shop.cache.put("b", 2L);
                    shop.status = PAID;
                };
        Shop copy = restore(saved(Shop::new, change), Shop::new);
        copy.cache.get("a");
        Wire.require(copy.cache.toString().equals("{b=2, a=1}"), "the order is " + copy.cache);
        Wire.require(copy.status == PAID, "the constant is a copy");
    }

    private static void libraryClassesSurvive() throws IllegalAccessException {
        Library state = new Library();
        state.amount = new BigDecimal("1.50");
        state.cut = "\ud83d";
        state.day = LocalDate.of(2024, 2, 29);
        state.at = ZonedDateTime.parse("2024-10-27T02:30+01:00[Europe/Paris]");
        state.id = new UUID(1, 2);
        byte[] snapshot = Wire.encode(new StateCodec(new Library()).encode(state, false));
        Library copy = restore(snapshot, Library::new);
        for (Shape.Member member : Shape.membersOf(Library.class)) {
            Wire.require(member.get(copy).equals(member.get(state)), member.name() + " differs");
        }
        String storedFormat = "82a6616d6f756e74a4312e3530a363757491c402d83d";
        copy = restore(HexFormat.of().parseHex(storedFormat), Library::new);
        Wire.require(copy.amount.equals(state.amount) && copy.cut.equals(state.cut), "the sample");
    }

    @SuppressWarnings("serial")
    private static void otherValuesAreRefusedByName() throws IllegalAccessException {
        expectRefusal(shop -> shop.limits = new LinkedHashMap<>(16, 0.75f, true), "'limits'");
        expectRefusal(shop -> shop.cache = new LinkedHashMap<>(), "'cache'");
        expectRefusal(shop -> (shop.notes = new ArrayList<>()).add(null), "'notes'");
        expectRefusal(shop -> shop.price = new Cents(1), "Cents.amount");
        Map<String, Long> withFallback =
                new TreeMap<>() {
                    @Override
                    public Long get(Object key) {
                        return 0L;
                    }
                };
        expectRefusal(shop -> shop.limits = withFallback, "'limits'");
    }

    private record Shelf(int size, List<String> items) {}

    private static final class Views extends StateMachine {
        final transient List<String> defaults = new ArrayList<>();
        final Map<String, Long> owners = new LinkedHashMap<>();
        final TreeSet<String> names = new TreeSet<>();
        final Shelf shelf = new Shelf(1, new ArrayList<>());
        List<String> tags = defaults;
        final transient List<Object> views =
                List.of(owners.keySet(), names.descendingSet(), shelf.items());

        void change() {
            owners.put("ann", 1L);
            names.addAll(List.of("a", "b"));
            shelf.items().add("tea");
            tags = new ArrayList<>(List.of("own"));
        }
    }

    private static void viewsFollowTheRestoredState() throws IllegalAccessException {
        Views copy = restore(saved(Views::new, Views::change), Views::new);
        copy.owners.put("bob", 2L);
        String seen = List.of(copy.views, copy.shelf.size(), copy.tags, copy.defaults).toString();
        Wire.require(seen.equals("[[[ann, bob], [b, a], [tea]], 1, [own], []]"), seen);
    }

    private static final class Finals extends StateMachine {
        final String label = new String("shop");
        final Map<String, Long> owners = new LinkedHashMap<>();
        final List<String> names = new ArrayList<>();
    }

    /** From Java 26 on, the JVM warns when reflection sets a final field. */
    private static void finalFieldsKeepTheirObjects() throws IllegalAccessException {
        Finals state = new Finals();
        state.owners.put("ann", 1L);
        state.names.add("bob");
        byte[] allFields = Wire.encode(new StateCodec(new Finals()).encode(state, true));
        Finals copy = new Finals();
        List<Object> own = List.of(copy.label, copy.owners, copy.names);
        Object parsed = Wire.parse(allFields, Wire.STATE_DEPTH_MAX);
        StateCodec.restore(copy, parsed, new Refill(copy, Finals::new));
        Wire.require(
                copy.label == own.get(0) && copy.owners == own.get(1) && copy.names == own.get(2),
                "a final field was set");
        Wire.require(own.toString().equals("[shop, {ann=1}, [bob]]"), "restored " + own);
    }

    private static final class Hiding extends StateMachine {
        Map<String, Long> owners = new LinkedHashMap<>();
        final Map<String, List<Long>> queues = new TreeMap<>(Map.of("a", new ArrayList<>()));
        final transient Object hidden;

        Hiding(Function<Hiding, Object> hide) {
            hidden = hide.apply(this);
        }
    }

    private static void expectFields(List<String> warnings, String... fields) {
        List<String> named = warnings.stream().map(text -> text.split("'")[1]).toList();
        Wire.require(named.equals(List.of(fields)), "the warnings are " + warnings);
    }

    private static void expectStale(Function<Hiding, Object> hide, String... fields) {
        expectFields(Aliases.warnings(new Hiding(hide), () -> new Hiding(hide)), fields);
    }

    private static void viewsOfReplacedCollectionsAreReported() {
        expectStale(state -> state.owners.keySet(), "owners");
        expectStale(state -> (Supplier<Integer>) state.owners::size, "owners");
        expectStale(state -> state.queues.get("a"), "queues");
        expectStale(state -> state.queues.values());
        expectStale(state -> (Supplier<Integer>) () -> state.owners.size());
        expectStale(state -> new TreeMap<>(state.owners));
    }

    private static void aChangedStaticDefaultIsReportedOnce() {
        Map<String, Long> shared = new LinkedHashMap<>();
        expectStale(state -> state.owners = shared);
        StateCodec codec = new StateCodec(new Hiding(state -> state.owners = shared));
        expectFields(codec.newWarnings());
        shared.put("ann", 1L);
        expectFields(codec.newWarnings(), "owners");
        expectFields(codec.newWarnings());
    }

    public static void main(String[] arguments) throws IllegalAccessException {
        aSharedDefaultKeepsItsChanges();
        accessOrderAndConstantsSurvive();
        viewsFollowTheRestoredState();
        finalFieldsKeepTheirObjects();
        viewsOfReplacedCollectionsAreReported();
        aChangedStaticDefaultIsReportedOnce();
        libraryClassesSurvive();
        otherValuesAreRefusedByName();
        State state = new State();
        for (long key : new long[] {Long.MAX_VALUE, -129, 65_536, -128, Long.MIN_VALUE, 255}) {
            state.ordered.put(key, null);
        }
        state.sorted = new TreeMap<>(state.ordered);
        state.names = new TreeSet<>(Set.of("b"));
        state.tree = new Tree(1, Optional.of(Colour.RED), new ArrayList<>());
        state.tree.children().add(new Tree(0, Optional.empty(), null));
        state.label = null;
        state.real = -0.0;
        State copy = restored(state);
        for (State each : List.of(state, copy)) {
            each.ordered.put(0L, "last");
            each.sorted.put(0L, "middle");
            each.names.add("a");
        }
        Wire.require(copy.toString().equals(state.toString()), copy + " differs from " + state);
        state.sorted = state.ordered;
        expectRefusal(state, "occurs twice");
        state.sorted = new HashMap<>();
        expectRefusal(state, "change the order");
    }
}
