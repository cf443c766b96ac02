// Jobs.java: both versions of the service of test_jobs.py.
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.raftcs.service.*;

final class Jobs {
    record Job(String name, String state, long due, Optional<String> owner, boolean urgent) {
        Job named(String other) { return new Job(other, state, due, owner, urgent); }

        Job later(long delay) { return new Job(name, state, due + delay, owner, urgent); }
    }

    @Service("org.test.jobs")
    interface First {
        @Command({"id", "name", "state", "due", "owner", "urgent"})
        void put(long id, String name, String state, long due, Optional<String> owner,
                boolean urgent);

        @Command("id") void remove(long id);
        @Query long whoami();
    }

    @Service("org.test.jobs")
    interface Second extends First {
        @Query("name") long find(String name);
        @Query("owner") List<Long> owned(Optional<String> owner);
        @Query List<Long> urgent();
        @Query("count") List<String> next_up(long count);

        @Query({"state", "low", "high", "reverse"})
        List<Long> between(String state, long low, long high, boolean reverse);

        @Command("delay") long postpone(long delay);
        @Command({"first", "second"}) void swap(long first, long second);
        @Command({"id", "name"}) long rename(long id, String name);
    }

    static class FirstCode extends TableService implements First {
        final Table<Long, Job> jobs = new Table<>();

        public void put(long id, String name, String state, long due, Optional<String> owner,
                boolean urgent) {
            jobs.set(id, new Job(name, state, due, owner, urgent));
        }

        public void remove(long id) { jobs.delete(id); }

        public long whoami() { return context().session(); }
    }

    static final class SecondCode extends FirstCode implements Second {
        private final Table.UniqueIndex<Long, Job> by_name = jobs.uniqueIndex("name");
        private final Table.Index<Long, Job> by_state = jobs.index("state", "due");
        private final Table.UniqueIndex<Long, Job> by_owner = jobs.uniqueIndex("owner");
        private final Table.Index<Long, Job> by_urgent = jobs.index("urgent", "$key");

        public long find(String name) {
            var found = by_name.get(name);
            if (found == null) {
                throw new Refused(1, "there is no such job");
            }
            return found.getKey();
        }

        public List<Long> owned(Optional<String> owner) {
            return keys(by_owner.scan().prefix(owner));
        }

        public List<Long> urgent() { return keys(by_urgent.scan().prefix(true)); }

        public List<String> next_up(long count) {
            var first = by_state.scan().prefix("ready").stream().limit(count);
            return first.map(entry -> entry.getValue().name).toList();
        }

        public List<Long> between(String state, long low, long high, boolean reverse) {
            var range = by_state.scan().from(state, low).until(state, high);
            return keys(reverse ? range.reversed() : range);
        }

        public long postpone(long delay) {
            long count = 0;
            for (var entry : by_state.scan().prefix("ready")) {
                entry.setValue(entry.getValue().later(delay));
                count++;
            }
            return count;
        }

        public void swap(long first, long second) {
            Job old = jobs.put(first, jobs.get(first).named(jobs.get(second).name));
            jobs.set(second, jobs.get(second).named(old.name));
        }

        public long rename(long id, String name) {
            jobs.set(id, jobs.get(id).named(name));
            var found = by_name.get(name);
            found.setValue(found.getValue().later(1));
            return jobs.get(id).due;
        }
    }

    private Jobs() {}

    static <K, V> List<K> keys(Table<K, V>.Range range) {
        return range.stream().map(Map.Entry::getKey).toList();
    }
}
