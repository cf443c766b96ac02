// RandomPrograms.java: runs the same seeded programs on a table and on a TreeMap.
import java.util.*;
import java.util.stream.Stream;
import org.raftcs.service.*;

final class RandomPrograms {
    private static final int KEYS = 60;

    record Row(int id, List<Integer> marks) {}

    static final class Code extends Rig.Code {
        final Table<Integer, Row> rows = new Table<>();
    }

    private final Map<Integer, Row> map;
    private final Random random;
    private final List<Row> held = new ArrayList<>();
    private final List<String> seen = new ArrayList<>();

    private RandomPrograms(Map<Integer, Row> map, long seed) {
        this.map = map;
        random = new Random(seed);
        hold(fresh());
    }

    /** Returns all that the program has observed. */
    private List<String> run() {
        seen.add(List.copyOf(map.entrySet()).toString());
        for (int i = 0; i < 40; i++) {
            step();
            if (random.nextInt(15) == 0) {
                scan();
            }
        }
        seen.add(held.toString());
        return seen;
    }

    private Row fresh() {
        return new Row(random.nextInt(1000), new ArrayList<>());
    }

    private void hold(Row row) {
        seen.add(String.valueOf(row));
        if (row != null) {
            held.add(row);
        }
    }

    private void step() {
        int key = random.nextInt(KEYS);
        Row old = held.get(random.nextInt(held.size()));
        switch (random.nextInt(10)) {
            case 0 -> hold(map.get(key));
            case 1 -> hold(map.put(key, fresh()));
            case 2 -> hold(map.put(key, old));
            case 3 -> hold(map.remove(key));
            case 4 -> hold(map.computeIfAbsent(key, absent -> fresh()));
            case 5 -> hold(map.merge(key, old, (a, b) -> new Row(a.id + 1, b.marks)));
            case 6 -> seen.add(map.containsKey(key) + " " + map.size());
            case 7 -> map.keySet().removeIf(each -> each == key);
            default -> old.marks.add(key);
        }
    }

    private void scan() {
        int low = random.nextInt(KEYS / 2);
        var entries = entries(low, low + random.nextInt(KEYS), random.nextBoolean());
        while (entries.hasNext()) {
            Map.Entry<Integer, Row> entry = entries.next();
            seen.add(entry.getKey().toString());
            hold(entry.getValue());
            if (random.nextInt(4) == 0) {
                step();
            }
        }
    }

    /** A TreeMap's own iterator allows no writes, so each step searches for the next key. */
    private Iterator<Map.Entry<Integer, Row>> entries(int low, int high, boolean isReversed) {
        if (map instanceof Table<Integer, Row> table) {
            var range = table.scan().from(low).until(high);
            return (isReversed ? range.reversed() : range).iterator();
        }
        var part = ((TreeMap<Integer, Row>) map).subMap(low, true, high, false);
        var view = isReversed ? part.descendingMap() : part;
        return Stream.iterate(
                view.firstEntry(), Objects::nonNull, e -> view.higherEntry(e.getKey())).iterator();
    }

    static void testAll() {
        Tests.test("random programs", () -> {
            Rig<Code> rig = new Rig<>(Code::new);
            Map<Integer, Row> model = new TreeMap<>();
            for (int i = 0; i < 100; i++) {
                int seed = i;
                List<String> found = new ArrayList<>();
                rig.run(c -> found.addAll(new RandomPrograms(c.rows, seed).run()));
                List<String> wanted = new RandomPrograms(model, seed).run();
                Tests.equal(Map.of(seed, wanted), Map.of(seed, found));
                // Rows share no objects after a commit.
                model.replaceAll((key, row) -> new Row(row.id, new ArrayList<>(row.marks)));
            }
        });
    }
}
