// Calls.java: the verbs that work with any state machine, and those for concurrent calls.
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.raftcs.CallOptions;
import org.raftcs.Codec;
import org.raftcs.Kv;
import org.raftcs.Reader;
import org.raftcs.Reply;
import org.raftcs.Request;

final class Calls {
    private static final int WINDOW = 1000;

    private final Runner runner;
    private Kv<byte[], byte[]> kv;

    Calls(Runner runner) {
        this.runner = runner;
        runner.act("connected", words -> runner.client.connected(ms(words.get(0))).join());
        runner.verbs.put("leader", words -> String.valueOf(runner.client.info().leader()));
        runner.verbs.put("submit", words -> reply(runner.client.submit(
                words.get(0), Words.value(words.get(1)), options(words)).join()));
        runner.verbs.put("query", words -> reply(runner.client.query(
                words.get(0), Words.value(words.get(1)), options(words)).join()));
        runner.verbs.put("request", words -> request());
        runner.verbs.put("many", words -> many(
                Words.value(words.get(0)), Integer.parseInt(words.get(1))));
        runner.verbs.put("collect", words -> collect(
                Words.value(words.get(0)), Integer.parseInt(words.get(1))));
    }

    void renew() {
        kv = Kv.of(runner.client, "kv", Codec.BYTES, Codec.BYTES);
    }

    static Duration ms(String word) {
        return Duration.ofMillis(Long.parseLong(word));
    }

    private static CallOptions options(List<String> words) {
        return words.size() < 3 ? CallOptions.DEFAULTS
                : CallOptions.DEFAULTS.withTimeout(ms(words.get(2)));
    }

    static String reply(Reply reply) {
        return reply.appCode() + " " + Words.word(reply.data());
    }

    private String request() {
        try (Reader<Request> requests = new Reader<>(runner.client.requests())) {
            Request request = requests.next();
            return request.id() + " " + Words.word(request.data());
        }
    }

    private String many(byte[] key, int count) {
        Set<Long> seen = ConcurrentHashMap.newKeySet();
        AtomicInteger left = new AtomicInteger(count);
        AtomicInteger ended = new AtomicInteger();
        Kv<byte[], byte[]> patient = kv.withTimeout(Duration.ofSeconds(60));
        List<CompletableFuture<Void>> loops = new ArrayList<>();
        for (int i = 0; i < WINDOW; i++) {
            loops.add(increment(patient, key, left, number -> {
                seen.add(number);
                if (ended.incrementAndGet() == count / 2) {
                    Runner.OUT.println("half");
                }
            }));
        }
        loops.forEach(CompletableFuture::join);
        return seen.size() + " " + seen.stream().mapToLong(number -> number).max().orElse(0);
    }

    /** Increments the key sequentially until {@code left} reaches zero. */
    private static CompletableFuture<Void> increment(Kv<byte[], byte[]> kv, byte[] key,
            AtomicInteger left, java.util.function.LongConsumer onNumber) {
        if (left.getAndDecrement() <= 0) {
            return CompletableFuture.completedFuture(null);
        }
        return kv.increment(key).thenCompose(number -> {
            onNumber.accept(number);
            return increment(kv, key, left, onNumber);
        });
    }

    /** Checks that after each consumed reply, an exported session lists the remaining commands. */
    private String collect(byte[] key, int count) {
        int none = runner.client.exportSession().length;
        List<CompletableFuture<Long>> calls = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            calls.add(kv.increment(key));
        }
        for (int left = count - 1; left >= 0; left--) {
            calls.get(count - 1 - left).join();
            int named = (runner.client.exportSession().length - none) / 9;
            if (named != left) {
                return named + " named, " + left + " left";
            }
        }
        return "ok";
    }
}
