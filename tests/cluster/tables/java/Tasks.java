// Tasks.java: the service of test_tasks.py.
import java.time.Duration;
import java.time.Instant;
import org.raftcs.service.*;

@Service(value = "org.test.seats", timeoutMs = 30_000)
interface Tasks {
    @Command({"seat", "ms"}) void hold(String seat, long ms);
    @Command({"seat", "unix_ms"}) void tip(String seat, long unixMs);
    @Command("seat") void keep(String seat);
    @Query("key") long count(String key);
    @Query long clock();

    class Code extends TableService implements Tasks {
        private final Table<String, Long> counts = new Table<>();

        public void hold(String seat, long ms) {
            context().schedule(Duration.ofMillis(ms), TaskCall.of(this::release, seat, 1L), seat);
        }

        public void tip(String seat, long unixMs) {
            context().schedule(Instant.ofEpochMilli(unixMs), TaskCall.of(this::release, seat, 10L));
        }

        public void keep(String seat) { context().cancel(seat); }
        public long count(String key) { return counts.getOrDefault(key, 0L); }
        public long clock() { return context().nowMs(); }

        @TableTask({"seat", "amount"})
        void release(String seat, long amount) { counts.merge(seat, amount, Long::sum); }

        @TableTask(every = "PT1H")
        @Doc("Counts hours.")
        private void tick() { countHour(); }

        private void countHour() { release("tick", 1); }

        public void onSessionStart() {
            String zone = context().capabilities().get("zone");
            if (zone != null) {
                release("zone:" + zone, 1);
            }
        }
    }
}
