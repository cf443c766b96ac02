// CompiledCode.java: the cases of the row contract that only a service's bytecode shows.
import java.time.LocalDate;
import java.time.Year;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicLong;
import java.util.logging.Logger;
import org.raftcs.service.*;

final class CompiledCode {
    private static final Logger LOG = Logger.getLogger("test");
    private static final Executor POOL = ForkJoinPool.commonPool();
    private static final AtomicLong IDS = new AtomicLong();
    private static final Map<Integer, Long> CACHE = new HashMap<>();
    private static final Map<Integer, Long> RATES = new HashMap<>(Map.of(1, 2L));
    private static long count;

    interface Limits {
        List<Integer> SIZES = List.of(1, 2);
        int[] STEPS = {1, 2};
    }

    enum Registry {
        INSTANCE;

        final Set<String> names = new HashSet<>();
    }

    static class Lists extends Rig.Code implements Limits {
        final Table<Integer, List<Integer>> t = new Table<>();
    }

    private CompiledCode() {}

    private static void later(Runnable task) {
        POOL.execute(task);
    }

    private static void lateWork() {
        class Tasks extends Lists {
            public void run() { new Thread(t::clear).start(); }
            public void onTimer(String name) { later(() -> context().cancel(name)); }

            public void onSessionStart() {
                List<Integer> row = t.get(0);
                CompletableFuture.supplyAsync(() -> 7).thenAccept(row::add);
            }

            public void onSessionEnd() {
                new Timer().schedule(new TimerTask() {
                    public void run() { t.delete(0); }
                }, 1);
            }
        }
        new Rig<>(Tasks::new).hasWarned("'run'", "'onTimer'", "'onSessionStart'", "'onSessionEnd'");
    }

    private static void staticState() {
        class Code extends Lists {
            static final long[] SUM = {0};

            public void run() {
                switch (t.size()) {
                    case 0, 1, 2 -> count++;
                    default -> SUM[0] += 5_000_000_000L;
                }
            }

            public void onTimer(String name) {
                switch (name) {
                    case "cache" -> CACHE.put(0, IDS.incrementAndGet());
                    default -> Registry.INSTANCE.names.add(name);
                }
            }
        }
        new Rig<>(Code::new).hasWarned("'count'", "'SUM'", "'CACHE'", "'IDS'", "'INSTANCE'");
    }

    private static void clocks() {
        record Order(long cents, LocalDate day) {
            Order { day = LocalDate.now(); }
        }
        record Serial(int year, long number) {
            Serial(int year, long number) {
                this.year = Year.now().getValue();
                this.number = number;
            }
        }
        class Code extends Rig.Code {
            final Table<Serial, List<Order>> orders = new Table<>();
        }
        new Rig<>(Code::new).hasWarned("'day'", "'year'");
    }

    private static void correctCode() {
        record Person(LocalDate born, Optional<LocalDate> joined) {
            Person {
                if (LocalDate.now().isBefore(born)) {
                    throw new Refused(1, "not born yet");
                }
                joined = joined.or(() -> Optional.of(LocalDate.now()));
            }
        }
        class Lazy {
            static final int PORT = Integer.parseInt("the checks must not initialize a class");
        }
        class Code extends Lists {
            final Table<Integer, Person> people = new Table<>();

            public void run() {
                t.put(STEPS[0], List.of(CompletableFuture.supplyAsync(() -> Lazy.PORT).join()));
                later(() -> LOG.info("rate " + RATES.get(1)));
            }

            public void onTimer(String name) { SIZES.forEach(size -> t.get(0).add(size)); }
        }
        new Rig<>(Code::new).hasWarned();
    }

    static void testAll() {
        Tests.test("work on another thread warns at load time", CompiledCode::lateWork);
        Tests.test("static state of any class warns", CompiledCode::staticState);
        Tests.test("a constructor that stamps today's date warns", CompiledCode::clocks);
        Tests.test("constants, loggers and pure tasks do not warn", CompiledCode::correctCode);
    }
}
