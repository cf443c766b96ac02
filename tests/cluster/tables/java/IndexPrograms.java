// IndexPrograms.java: checks seeded programs that read indexes against a model in a TreeMap.
import java.util.*;
import org.raftcs.service.*;

final class IndexPrograms {
    private static final int KEYS = 40;
    private static final int RANKS = 12;

    record Row(int id, byte[] rank, List<Integer> marks) {
        @Override
        public String toString() { return id + " " + rank[0] + " " + marks; }
    }

    static final class Code extends Rig.Code {
        final Table<Integer, Row> rows = new Table<>();
        final Table.Index<Integer, Row> byRank = rows.index("rank");
        final Table.UniqueIndex<Integer, Row> byBoth = rows.uniqueIndex("rank", "$key");
    }

    private final Code code;
    private final Random random;
    private final Map<Integer, Row> model; // has the table's own objects
    private final List<Row> held = new ArrayList<>();

    private IndexPrograms(Code code, long seed) {
        this.code = code;
        random = new Random(seed);
        model = new TreeMap<>(code.rows);
        held.addAll(model.values());
        store(0, new byte[1]);
    }

    private void store(int key, byte[] rank) {
        Row row = new Row(random.nextInt(1000), rank, new ArrayList<>());
        code.rows.set(key, row);
        model.put(key, row);
        held.add(row);
    }

    private void step() {
        int key = random.nextInt(KEYS);
        byte[] rank = {(byte) random.nextInt(RANKS)};
        Row old = held.get(random.nextInt(held.size()));
        switch (random.nextInt(7)) {
            case 0 -> store(key, rank);
            case 1 -> store(key, old.rank); // two rows share an array
            case 2 -> Tests.equal(model.remove(key) != null, code.rows.delete(key));
            case 3 -> old.marks.add(key);
            case 4 -> {
                Row wanted = model.get(key);
                var found = code.byBoth.get(wanted == null ? rank : wanted.rank, key);
                Tests.isTrue(wanted == (found == null ? null : found.getValue()), "get finds it");
            }
            default -> old.rank[0] = rank[0];
        }
    }

    private void scan(int direction) {
        var all = code.byRank.scan();
        var entries = (direction < 0 ? all.reversed() : all).iterator();
        Set<Integer> passed = new HashSet<>();
        int position = Integer.MIN_VALUE;
        while (true) {
            TreeMap<Integer, Integer> order = new TreeMap<>();
            model.forEach((key, row) -> order.put(direction * (row.rank[0] * KEYS + key), key));
            order.headMap(position, true).clear();
            order.values().removeAll(passed);
            Tests.equal(!order.isEmpty(), entries.hasNext());
            if (order.isEmpty()) {
                return;
            }
            var found = entries.next();
            position = order.firstKey();
            Tests.equal(order.get(position), found.getKey());
            Tests.isTrue(model.get(found.getKey()) == found.getValue(), "it is the same object");
            passed.add(found.getKey());
            if (random.nextInt(3) == 0) {
                step();
            }
        }
    }

    /** Returns what the table must hold afterwards. */
    private String run() {
        for (int i = 0; i < 40; i++) {
            step();
            if (random.nextInt(15) == 0) {
                scan(random.nextBoolean() ? 1 : -1);
            }
        }
        return model.toString();
    }

    static void testAll() throws Exception {
        Rig<Code> rig = new Rig<>(Code::new);
        for (int i = 0; i < 100; i++) {
            int seed = i;
            String[] wanted = new String[1];
            rig.run(c -> wanted[0] = new IndexPrograms(c, seed).run());
            rig.run(c -> Tests.equal(wanted[0], new TreeMap<>(c.rows).toString()));
        }
    }
}
