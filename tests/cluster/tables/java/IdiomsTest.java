// IdiomsTest.java: the row contract, with one method of the same name for each line of idioms.txt.
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import java.util.concurrent.atomic.AtomicLong;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.service.*;

final class IdiomsTest {
    record Job(String name, Map<String, List<Integer>> steps) {
        Job(String name, Integer... marks) {
            this(name, Map.of("marks", new ArrayList<>(List.of(marks))));
        }

        List<Integer> marks() { return steps.get("marks"); }
    }

    record Ranked(String name, Map<String, List<Integer>> steps, @Default("0") int rank) {}

    /** A default is always constant in Java, so only a constructor can compute a value. */
    record Tagged(String name, Map<String, List<Integer>> steps, Optional<UUID> id) {
        Tagged { id = id.or(() -> Optional.of(UUID.randomUUID())); }
    }

    static class Jobs extends Rig.Code {
        final Table<Integer, Job> open = new Table<>();
        final Table<Integer, Job> done = new Table<>();
    }

    static final class RankedJobs extends Rig.Code {
        final Table<Integer, Ranked> open = new Table<>();
        final Table<Integer, Ranked> done = new Table<>();
    }

    static final class TaggedJobs extends Rig.Code {
        final Table<Integer, Tagged> open = new Table<>();
        final Table<Integer, Job> done = new Table<>();
    }

    @Service("org.test.calls")
    interface Calls {
        @Command("job") default UUID idOf(Tagged job) { return job.id.get(); }
        @Command("n") default void real(double n) {}
        @Command("n") default void small(int n) {}
        @Query default long large() { return (1L << 53) + 1; }
    }

    interface OtherCalls {
        @Command("job") UUID idOf(Job job);
        @Command("n") void real(long n);
        @Command("n") void small(long n);
        @Query double large();
    }

    private IdiomsTest() {}

    private static OtherCalls otherCalls() {
        class Code extends TableService implements Calls {}
        return new Harness(ServiceType.ofTables(Calls.class, Code::new)).proxy(OtherCalls.class);
    }

    private static Rig<Jobs> jobs(int count) throws Exception {
        return new Rig<>(Jobs::new).run(c -> {
            for (int i = 0; i < count; i++) {
                c.open.set(i, new Job("j" + i));
            }
        });
    }

    static void change_in_place() throws Exception {
        jobs(1).run(c -> c.open.get(0).marks().add(7))
                .run(c -> Tests.equal(new Job("j0", 7), c.open.get(0)));
    }

    static void read_twice() throws Exception {
        jobs(1).run(c -> {
            Job first = c.open.get(0);
            c.open.values().iterator().next().marks().add(7);
            Tests.equal(List.of(7), first.marks());
        });
    }

    static void keep_old_row() throws Exception {
        jobs(2).run(c -> {
            List<Job> old = List.copyOf(c.open.values());
            c.open.set(0, new Job("new"));
            c.open.delete(1);
            Tests.equal(List.of(new Job("j0"), new Job("j1")), old);
            old.forEach(job -> job.marks().add(7));
        }).run(c -> Tests.equal(Map.of(0, new Job("new")), c.open));
    }

    static void swap() throws Exception {
        jobs(2).run(c -> c.open.set(0, c.open.put(1, c.open.get(0))))
                .run(c -> Tests.equal(Map.of(0, new Job("j1"), 1, new Job("j0")), c.open));
    }

    static void move() throws Exception {
        jobs(1).run(c -> {
            c.open.get(0).marks().add(7);
            c.open.set(5, c.open.remove(0));
        }).run(c -> Tests.equal(Map.of(5, new Job("j0", 7)), c.open));
    }

    static void read_only() throws Exception {
        record Plain(String name, Map<String, List<Integer>> steps, Optional<UUID> id) {}
        class Code extends Rig.Code {
            final Table<Integer, Plain> open = new Table<>();
            final Table<Integer, Job> done = new Table<>();
        }
        jobs(1).deploy(TaggedJobs::new).warns("'id'", c -> c.open.get(0))
                .deploy(Code::new).run(c -> Tests.equal(Optional.empty(), c.open.get(0).id));
    }

    static void write_during_scan() throws Exception {
        jobs(100).run(c -> {
            List<Job> seen = new ArrayList<>();
            for (var rows = c.open.values().iterator(); rows.hasNext(); ) {
                seen.add(rows.next());
                if (seen.size() == 97) {
                    c.open.set(97, new Job("set"));
                    c.open.delete(98);
                    c.open.get(99).marks().add(7);
                    c.open.set(100, new Job("added"));
                }
            }
            var wanted = List.of(new Job("set"), new Job("j99", 7), new Job("added"));
            Tests.equal(wanted, seen.subList(97, seen.size()));
        });
    }

    static void nested_scans() throws Exception {
        jobs(30).run(c -> {
            int pairs = 0;
            for (int outer : c.open.keySet()) {
                for (var inner : c.open.scan().until(outer).reversed()) {
                    Tests.equal("j" + outer, c.open.get(outer).name);
                    Tests.equal("j" + inner.getKey(), inner.getValue().name);
                    pairs++;
                }
            }
            Tests.equal(30 * 29 / 2, pairs);
        });
    }

    static void pop_in_turn() throws Exception {
        jobs(50).run(c -> c.done.putAll(c.open)).run(c -> {
            for (int i = 0; i < 100; i++) {
                var table = i % 2 == 0 ? c.open : c.done;
                Tests.equal("j" + i / 2, table.remove(table.keySet().iterator().next()).name);
            }
        }).run(c -> Tests.equal(0, c.open.size() + c.done.size()));
    }

    static void failure_discards_all() throws Exception {
        jobs(1).fails("halfway", c -> {
            c.open.get(0).marks().add(7);
            c.open.set(1, new Job("new"));
            throw new IOException("halfway");
        }).run(c -> Tests.equal(Map.of(0, new Job("j0")), c.open));
    }

    /** A field must be final. Nothing can tell whether its object is a constant or state. */
    static void service_state() {
        class Counter extends Jobs {
            long count;
        }
        class Cached extends Jobs {
            static final AtomicLong HITS = new AtomicLong();
            final Map<String, Long> rates = new HashMap<>();
        }
        Tests.fails(IllegalArgumentException.class, () -> new Rig<>(Counter::new));
        new Rig<>(Cached::new).hasWarned();
    }

    /** A record has no fields but its components, so only a collection can hide one. */
    static void undeclared_field() throws Exception {
        @SuppressWarnings("serial")
        class Steps extends HashMap<String, List<Integer>> {
            int current = 1;
        }
        @SuppressWarnings("serial")
        class Cached extends HashMap<String, List<Integer>> {
            transient int current = 1;
        }
        jobs(0).warns("'steps': only the items", c -> c.open.set(0, new Job("", new Cached())))
                .fails("'steps': only the items", c -> c.open.set(0, new Job("", new Steps())));
    }

    static void inexact_number() {
        OtherCalls calls = otherCalls();
        calls.real(1L << 53);
        Tests.fails(Refused.class, () -> calls.real((1L << 53) + 1));
        Tests.fails(Refused.class, () -> calls.small(5_000_000_000L));
        Tests.equal(Status.MALFORMED, Tests.fails(RaftcsException.class, calls::large).status());
    }

    static void equal_map_keys() {
        record Prices(Map<BigDecimal, Integer> map, Set<BigDecimal> set) {}
        class Code extends Rig.Code {
            final Table<Integer, Prices> t = new Table<>();
        }
        var both = Map.of(new BigDecimal("1.5"), 1, new BigDecimal("1.50"), 2);
        new Rig<>(Code::new)
                .fails("'map'", c -> c.t.set(0, new Prices(both, Set.of())))
                .fails("'map'", c -> c.t.set(0, new Prices(new LinkedHashMap<>(both), Set.of())))
                .fails("'set'", c -> c.t.set(0, new Prices(Map.of(), both.keySet())));
    }

    static void computed_argument() {
        OtherCalls calls = otherCalls();
        Tests.isTrue(!calls.idOf(new Job("")).equals(calls.idOf(new Job(""))), "two ids");
    }

    /** A deployment cannot see into a constructor, so reads warn until the value is stored. */
    static void computed_new_field() throws Exception {
        jobs(2).deploy(TaggedJobs::new)
                .warns("replaces the stored field 'id'", c -> c.open.replaceAll((key, job) -> job))
                .run(c -> Tests.isTrue(!c.open.get(0).id.equals(c.open.get(1).id), "two ids"));
    }

    /** Runs older code on two rows that differ only in their ranks, which are 10 and 11. */
    private static void rollBack(String ranks, Rig.Body<Jobs> older) throws Exception {
        new Rig<>(RankedJobs::new).run(c -> {
            c.open.set(0, new Ranked("same", new Job("").steps, 10));
            c.open.set(1, new Ranked("same", new Job("").steps, 11));
        }).deploy(Jobs::new).run(older).deploy(RankedJobs::new).run(c -> {
            StringJoiner found = new StringJoiner(" ");
            c.open.forEach((key, job) -> found.add(key + "=" + job.rank));
            c.done.forEach((key, job) -> found.add("done" + key + "=" + job.rank));
            Tests.equal(ranks, found.toString());
        });
    }

    static void rollback_update() throws Exception {
        rollBack("0=10 1=11", c -> {
            c.open.get(0).marks().add(7);
            c.open.set(1, new Job("replaced"));
        });
    }

    static void rollback_move() throws Exception {
        rollBack("5=11 done6=10", c -> {
            List<Job> all = List.copyOf(c.open.values());
            c.open.clear();
            c.open.set(5, all.get(1));
            c.done.set(6, all.get(0));
            all.get(0).marks().add(7);
        });
        rollBack("1=11 done0=10", c -> {
            c.open.set(0, new Job("replaced"));
            c.done.set(0, c.open.remove(0));
        });
    }

    static void rollback_swap() throws Exception {
        rollBack("0=11 1=10", c -> c.open.set(0, c.open.put(1, c.open.get(0))));
    }

    static void rollback_new_row() throws Exception {
        rollBack("0=0 1=11", c -> {
            c.open.delete(0);
            c.open.set(0, new Job("bob"));
        });
        rollBack("0=0", c -> {
            c.open.clear();
            c.open.set(0, new Job("bob"));
        });
    }

    static void swapped_bounds() throws Exception {
        jobs(6).warns("lower bound first",
                c -> Tests.equal(0L, c.open.scan().from(5).until(1).reversed().stream().count()));
    }

    static void failure_details() throws Exception {
        Map<String, Rig.Body<Jobs>> bodies = Map.of(
                "Caused by: java.io.IOException: root",
                c -> { throw new Error("", new Exception("", new IOException("root"))); },
                "Table.containsKey",
                c -> Tests.fails(IllegalStateException.class, () -> c.open.containsKey("x")));
        bodies.forEach((wanted, body) -> {
            RaftcsException error = Tests.fails(RaftcsException.class, () -> jobs(0).run(body));
            String details = error.getSuppressed()[0].getMessage();
            Tests.isTrue(details.contains(wanted) && details.contains("at IdiomsTest."), details);
            Tests.isTrue(!error.sentence().contains(wanted), "the reason has no details");
        });
    }

    public static void main(String[] arguments) throws IOException {
        for (String line : Files.readAllLines(Path.of(System.getenv("RAFTCS_IDIOMS")))) {
            String name = line.split(" ")[0];
            if (!name.isEmpty() && !name.startsWith("#")) {
                Tests.test(name, () -> IdiomsTest.class.getDeclaredMethod(name).invoke(null));
            }
        }
        JavaIdioms.testAll();
        RandomPrograms.testAll();
        Tests.end();
    }
}
