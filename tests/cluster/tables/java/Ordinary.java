// Ordinary.java: the service of test_compiled_programs.py.
import java.util.EnumSet;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.logging.Logger;
import org.raftcs.service.*;

@Service(value = "org.test.ordinary", timeoutMs = 60_000)
interface Ordinary {
    enum Tier { GUEST, BANNED }

    record Visitor(String name, Tier tier, long visits) {
        public Visitor { name = required(name); }

        private static String required(String text) {
            if (text.isBlank()) {
                throw new Refused(1, "a name is required");
            }
            return text.strip();
        }
    }

    @Command("name") long visit(String name);

    final class Code extends TableService implements Ordinary {
        private static final Logger LOG = Logger.getLogger(Code.class.getName());
        private static final Set<Tier> WELCOME = EnumSet.of(Tier.GUEST);

        private final Map<Tier, Long> prices = new HashMap<>(Map.of(Tier.GUEST, 5L));
        private final Table<Tier, Long> revenue = new Table<>();
        private final Table<Long, Visitor> visitors = new Table<>();
        private final Table.UniqueIndex<Long, Visitor> byName = visitors.uniqueIndex("name");

        public long visit(String name) {
            var found = byName.get(name.strip());
            Visitor old = found == null ? new Visitor(name, Tier.GUEST, 0) : found.getValue();
            if (!WELCOME.contains(old.tier)) {
                throw new Refused(2, "the visitor is banned");
            }
            Visitor now = new Visitor(name, old.tier, old.visits + 1);
            visitors.set(found == null ? context().index() : found.getKey(), now);
            revenue.merge(now.tier, prices.get(now.tier), Long::sum);
            LOG.info("visit " + now.visits + " of " + now.name);
            return now.visits;
        }
    }
}
