// IndexCases.java: the tests of indexes that HarnessTest runs.
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.service.*;

final class IndexCases {
    private static final int MANY = 20_000;

    enum State { READY, DONE }

    record Key(String shop, int number) {}

    record Seal(int kind, byte[] hash) implements Tuple {}

    record Parcel(String city, @Renamed("stamp") Seal seal) {}

    record Order(State state, Instant at, Duration span, UUID id, BigDecimal price,
            Optional<Parcel> parcel) {}

    static final class Orders extends Rig.Code {
        final Table<Key, Order> orders = new Table<>();
        final Table.UniqueIndex<Key, Order> byAll =
                orders.uniqueIndex("state", "at", "span", "id", "price");
        final Table.Index<Key, Order> byCity = orders.index("parcel.city");
        final Table.UniqueIndex<Key, Order> bySeal = orders.uniqueIndex("parcel.stamp");
        final Table.Index<Key, Order> byNumber = orders.index("number", "$key");
    }

    static final class Hashes extends Rig.Code {
        final Table<Integer, byte[]> rows = new Table<>();
        final Table.UniqueIndex<Integer, byte[]> byHash = rows.uniqueIndex("$row");
    }

    private IndexCases() {}

    private static Key key(int number) { return new Key("shop", number); }

    private static byte[] hash(int number) { return ByteBuffer.allocate(4).putInt(number).array(); }

    private static Order order(int n, String city) {
        return new Order(State.READY, Instant.EPOCH, Duration.ofDays(n), new UUID(0, n),
                new BigDecimal("10.50"),
                Optional.ofNullable(city).map(name -> new Parcel(name, new Seal(1, hash(n)))));
    }

    private static Rig<Orders> orders() throws Exception {
        return new Rig<>(Orders::new).run(c -> c.orders.putAll(Map.of(
                key(1), order(1, "Rome"), key(2), order(2, null), key(3), order(3, "Rome"))));
    }

    private static void yields(Table<Key, Order>.Range range, Integer... numbers) {
        Tests.equal(List.of(numbers), Jobs.keys(range).stream().map(Key::number).toList());
    }

    private static void values() throws Exception {
        orders().run(c -> {
            var found = c.byAll.get(State.READY, Instant.EPOCH, Duration.ofDays(2), new UUID(0, 2),
                    new BigDecimal("10.500"));
            Tests.equal(Map.entry(key(2), order(2, null)), found);
            yields(c.byCity.scan(), 2, 1, 3);
            yields(c.byCity.scan().prefix(Optional.empty()), 2);
            yields(c.byCity.scan().prefix(Optional.of("Rome")).reversed(), 3, 1);
            yields(c.byCity.scan().prefix("Ro"));
            yields(c.byCity.scan().from("Rome", key(2)), 3);
            yields(c.byNumber.scan().prefix(3, key(3)), 3);
            Tests.equal(null, c.bySeal.get(Optional.empty()));
            c.orders.get(key(1)).parcel.get().seal.hash[3] = 9;
            Tests.equal(key(1), c.bySeal.get(new Seal(1, hash(9))).getKey());
            c.orders.get(key(1)).parcel.get().seal.hash[3] = 1;
        }).run(c -> yields(c.bySeal.scan().prefix(new Seal(1, hash(1))), 1));
    }

    private static void pages() throws Exception {
        orders().run(c -> {
            for (var range : List.of(c.orders.scan().reversed(), c.byCity.scan())) {
                for (int count : new int[] {0, 2, 9}) {
                    var entries = range.stream().limit(count).toList();
                    var page = range.page(count);
                    // A seal has an array, which equals only itself.
                    Tests.equal(entries.stream().map(each -> each.getValue().id).toList(),
                            page.rows().stream().map(Order::id).toList());
                    Tests.equal(entries.stream().map(Map.Entry::getKey).reduce((a, b) -> b),
                            page.lastKey());
                }
            }
        });
    }

    private static void iterators() throws Exception {
        orders().run(c -> {
            var entries = c.byNumber.scan().iterator();
            entries.next();
            entries.hasNext();
            entries.remove();
            Tests.equal(key(2), entries.next().getKey());
            yields(c.byCity.scan(), 2, 3);
        }).fails("Call next() before you write", c -> {
            var entries = c.byNumber.scan().iterator();
            entries.hasNext();
            c.orders.delete(key(2));
            entries.next();
        }).run(c -> {
            var entries = c.byNumber.scan().iterator();
            Tests.equal(key(2), entries.next().getKey());
            c.orders.delete(key(2));
            Tests.equal(key(3), entries.next().getKey());
            Tests.equal(false, entries.hasNext());
            c.orders.set(key(4), order(4, null));
            Tests.equal(key(4), entries.next().getKey());
        });
    }

    private static void mistakes() throws Exception {
        Rig<Orders> rig = orders()
                .fails("must have the fields", c -> c.byAll.get(State.READY))
                .fails("must have the fields", c -> yields(c.byCity.scan().prefix(5)))
                .fails("Optional.empty()", c -> c.bySeal.get((Object[]) null))
                .fails("not declared", c -> yields(c.orders.index("at").scan()))
                .fails("each name as an argument", c -> c.orders.index("at, id"));
        RaftcsException duplicate = Tests.fails(
                RaftcsException.class, () -> rig.run(c -> c.orders.set(key(4), order(2, null))));
        Tests.equal(Status.ALREADY_EXISTS, duplicate.status());
        Tests.equal(Outcome.NOT_APPLIED, duplicate.outcome());
        class Foreign extends Rig.Code {
            final Table.Index<Key, Order> byAt = new Table<Key, Order>().index("at");
        }
        class Misspelled extends Rig.Code {
            final Table<Key, Order> orders = new Table<>();
            final Table.Index<Key, Order> byAt = orders.index("when");
        }
        Tests.fails(IllegalArgumentException.class, () -> new Rig<>(Foreign::new));
        var why = Tests.fails(RaftcsException.class, () -> new Rig<>(Misspelled::new)).sentence();
        Tests.isTrue(why.contains("no field 'when'"), why);
    }

    private static void derivedFields() throws Exception {
        record Cart(String name, List<Order> items, int size, byte[] tag, String shop, String city,
                @Length(4) byte[] hash) {
            Cart {
                name = Objects.requireNonNull(name);
                size = items.size();
                Arrays.sort(tag);
                city = city.replace("Bombay", "Mumbai");
                hash = hash.clone();
            }

            public String shop() { return shop.strip(); }
        }
        record Slot(int hour) {
            Slot { hour %= 24; }
        }
        class Carts extends Rig.Code {
            final Table<Slot, Cart> carts = new Table<>();
            final Table.Index<Slot, Cart> byField;

            Carts(String... fields) { byField = carts.index(fields); }
        }
        var cart = new Cart("a", List.of(), 9, hash(256), " b", "Bombay", hash(1));
        new Rig<>(() -> new Carts("name", "size", "tag", "shop", "city", "hash", "hour"))
                .run(c -> c.carts.set(new Slot(25), cart))
                .run(c -> Tests.equal(1L, c.byField.scan()
                        .prefix("a", 0, hash(1), " b", "Mumbai", hash(1), 1).stream().count()))
                .fails("indexed field", c -> c.carts.get(new Slot(1)).items.add(order(1, null)));
    }

    private static String modern(String city) { return city.replace("Bombay", "Mumbai"); }

    private static void assignedField() throws Exception {
        record Plain(String city) {}
        record Stop(String city) {
            Stop { city = modern(city); }
        }
        class Old extends Rig.Code {
            final Table<Integer, Plain> stops = new Table<>();
        }
        class Indexed extends Rig.Code {
            final Table<Integer, Stop> stops = new Table<>();
            final Table.UniqueIndex<Integer, Stop> byCity = stops.uniqueIndex("city");
        }
        new Rig<>(Old::new)
                .run(c -> c.stops.putAll(Map.of(1, new Plain("Rome"), 2, new Plain("Bombay"))))
                .deploy(Indexed::new)
                .run(c -> Tests.equal(1, c.byCity.get("Rome").getKey()))
                .fails("index 'byCity'", c -> c.stops.get(2));
    }

    private static void changedByReading() throws Exception {
        record Plain(byte[] city) {}
        record Place(byte[] city) {
            Place { ByteBuffer.wrap(city).put(modern(new String(city)).getBytes()); }
        }
        class Old extends Rig.Code {
            final Table<Plain, Plain> places = new Table<>();
        }
        class Unindexed extends Rig.Code {
            final Table<Place, Place> places = new Table<>();
        }
        class Indexed extends Unindexed {
            final Table.Index<Place, Place> byCity = places.index("city", "$key");
        }
        Plain bombay = new Plain("Bombay".getBytes());
        Place mumbai = new Place("Mumbai".getBytes());
        var rig = new Rig<>(Old::new).run(c -> c.places.set(bombay, bombay))
                .deploy(Indexed::new)
                .fails("move the row", c -> c.places.keySet().iterator().next())
                .deploy(Old::new)
                .run(c -> c.places.set(new Plain("Mumbai".getBytes()), c.places.remove(bombay)))
                .deploy(Indexed::new)
                .fails("table 'places', field 'city'", c -> c.places.get(mumbai))
                .fails("index 'byCity'", c -> c.byCity.scan().iterator().next())
                .fails("store each row again",
                        c -> Tests.fails(RuntimeException.class, () -> c.places.get(mumbai)));
        rig.harness.warnings();
        rig.deploy(Unindexed::new).run(c -> c.places.replaceAll((key, row) -> row))
                .deploy(Indexed::new)
                .run(c -> Tests.equal(1L, c.byCity.scan().prefix(mumbai.city).stream().count()))
                .fails("indexed field",
                        c -> ByteBuffer.wrap(c.places.get(mumbai).city).put(bombay.city));
    }

    private static void manyRows() throws Exception {
        new Rig<>(Hashes::new).run(c -> {
            for (int i = 0; i < MANY; i++) {
                c.rows.set(i, hash(i));
            }
        }).run(c -> c.byHash.scan().forEach(entry -> entry.getValue()[0]++)).warns("Split", c -> {
            var all = c.byHash.scan().stream().toList();
            for (int i = 0; i < MANY; i += 37) {
                all.get(i).getValue()[0]--;
                Tests.equal(i, c.byHash.get(hash(i)).getKey());
                all.get(i).getValue()[0]++;
            }
        });
    }

    static void testAll() {
        Tests.test("an index takes values of its fields' types", IndexCases::values);
        Tests.test("a page has the rows of the loop", IndexCases::pages);
        Tests.test("an index's iterator allows writes", IndexCases::iterators);
        Tests.test("mistakes with indexes are explained", IndexCases::mistakes);
        Tests.test("a constructor derives an indexed field", IndexCases::derivedFields);
        Tests.test("a constructor assigns an indexed field", IndexCases::assignedField);
        Tests.test("a row that differs from its index is unreadable", IndexCases::changedByReading);
        Tests.test("many indexed arrays change in place", IndexCases::manyRows);
        Tests.test("random programs with indexes", IndexPrograms::testAll);
    }
}
