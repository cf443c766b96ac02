// Values.java: the service of test_values.py.
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import org.raftcs.service.*;

@Service("org.test.values")
interface Values {
    enum State { open, sold }

    record Pair(String name, long number) implements Tuple {}

    record Sample(
            Instant when, LocalDate day, Duration span, UUID id, BigDecimal price, State state,
            Json extra, float ratio, @Length(4) byte[] hash, Set<String> tags, Pair pair) {}

    record Key(BigDecimal price, Instant when, UUID id) implements Tuple {}

    @Command("sample") @Doc("Stores a sample.") Sample put(Sample sample);
    @Query List<Key> keys();
    @Query("key") Sample get(Key key);

    final class Code extends TableService implements Values {
        private final Table<Key, Sample> samples = new Table<>();

        public Sample put(Sample sample) {
            Key key = new Key(sample.price, sample.when, sample.id);
            samples.set(key, sample);
            return samples.get(key);
        }

        public List<Key> keys() { return List.copyOf(samples.keySet()); }
        public Sample get(Key key) { return samples.get(key); }
    }
}
