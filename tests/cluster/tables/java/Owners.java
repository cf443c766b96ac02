// Owners.java: the service of test_session_reads.py in Java.
import org.raftcs.service.Command;
import org.raftcs.service.Query;
import org.raftcs.service.Service;
import org.raftcs.service.Table;
import org.raftcs.service.TableService;

@Service(value = "org.test.owners", timeoutMs = 60_000)
interface Owners {
    @Command void claim();
    @Command void sign();
    @Query long count();

    final class Code extends TableService implements Owners {
        private final Table<Long, String> rows = new Table<>();

        public void claim() { rows.set(context().session(), "claimed"); }

        public void sign() { rows.set(0L, context().caller() + context().user()); }

        public long count() { return rows.size(); }
    }
}
