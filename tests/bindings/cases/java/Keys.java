// Keys.java: the verbs of the kv service, except those for locks.
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Flow;
import java.util.stream.Collectors;
import org.raftcs.CallOptions;
import org.raftcs.Change;
import org.raftcs.Codec;
import org.raftcs.Kv;
import org.raftcs.Reader;
import org.raftcs.Request;
import org.raftcs.Transaction;
import org.raftcs.WorkQueue;

final class Keys {
    private final Runner runner;
    private final Map<String, Reader<Change<byte[], byte[]>>> watchers = new HashMap<>();
    private Kv<byte[], byte[]> kv;
    private Request request;

    Keys(Runner runner) {
        this.runner = runner;
        addCommands();
        addWatches();
        addWatchers();
    }

    private String named(String name, String verb, List<String> words) {
        CallOptions options = CallOptions.DEFAULTS.withName(name);
        byte[] first = value(words, 0);
        return switch (verb) {
            case "incr" -> kv.withName(name).increment(first, number(words, 1)).join().toString();
            case "delprefix" -> kv.withName(name).deletePrefix(first).join().toString();
            case "qput" -> WorkQueue.of(runner.client).withOptions(options)
                    .put(words.get(0), value(words, 1)).join().toString();
            default -> Calls.reply(
                    runner.client.submit(words.get(0), value(words, 1), options).join());
        };
    }

    void renew() {
        kv = Kv.of(runner.client, "kv", Codec.BYTES, Codec.BYTES);
    }

    private static byte[] value(List<String> words, int i) {
        return Words.value(words.get(i));
    }

    private static long number(List<String> words, int i) {
        return Long.parseLong(words.get(i));
    }

    private void addCommands() {
        Map<String, Runner.Verb> verbs = runner.verbs;
        runner.act("put", words -> kv.put(value(words, 0), value(words, 1)).join());
        verbs.put("putversion", words ->
                kv.put(value(words, 0), value(words, 1)).join().toString());
        verbs.put("version", words -> kv.version().join().toString());
        verbs.put("get", words -> Words.word(kv.get(value(words, 0)).join()));
        verbs.put("getown", words -> Words.word(
                kv.withOptions(CallOptions.DEFAULTS.withOwnWrites()).get(value(words, 0)).join()));
        verbs.put("getwithin", this::getWithin);
        verbs.put("del", words -> Words.yes(kv.delete(value(words, 0)).join()));
        verbs.put("cas", this::compareAndSwap);
        verbs.put("incr", words ->
                kv.increment(value(words, 0), number(words, 1)).join().toString());
        runner.act("append", words -> kv.append(value(words, 0), value(words, 1)).join());
        verbs.put("range", words ->
                kv.range(value(words, 0), value(words, 1), (int) number(words, 2)).join().stream()
                        .map(entry -> Words.word(entry.key()) + "=" + Words.word(entry.value()))
                        .collect(Collectors.joining(" ")));
        runner.act("putpassing", this::putPassing);
        verbs.put("named", words ->
                named(words.get(0), words.get(1), words.subList(2, words.size())));
        verbs.put("delprefix", words -> kv.deletePrefix(value(words, 0)).join().toString());
        verbs.put("transact", this::transact);
        runner.act("fill", this::fill);
        verbs.put("scan", words -> {
            List<byte[]> keys = new ArrayList<>();
            new Reader<>(kv.scan(value(words, 0))).forEach(entry -> keys.add(entry.key()));
            return Words.summary(keys);
        });
    }

    private String getWithin(List<String> words) {
        CallOptions bounds = CallOptions.DEFAULTS.withMinIndex(number(words, 2));
        if (number(words, 1) > 0) {
            bounds = bounds.withMaxAge(Calls.ms(words.get(1)));
        }
        return Words.word(kv.withOptions(bounds).get(value(words, 0)).join());
    }

    private String compareAndSwap(List<String> words) {
        byte[] key = value(words, 0);
        if (words.get(1).equals("-")) {
            return Words.yes(kv.putIfAbsent(key, value(words, 2)).join());
        }
        return Words.yes(words.get(2).equals("-")
                ? kv.delete(key, value(words, 1)).join()
                : kv.replace(key, value(words, 1), value(words, 2)).join());
    }

    private void putPassing(List<String> words) {
        Duration time = Calls.ms(words.get(3));
        if (words.get(2).equals("yes")) {
            kv.putBound(value(words, 0), value(words, 1)).join();
        } else {
            kv.putFor(time, value(words, 0), value(words, 1)).join();
        }
    }

    private String transact(List<String> words) {
        Transaction<byte[], byte[]> transaction = kv.transaction();
        int at = words.indexOf("do");
        for (int i = 0; i < at; i += 3) {
            byte[] name = value(words, i + 1);
            switch (words.get(i)) {
                case "version" -> transaction.ifVersion(name, number(words, i + 2));
                case "lock" -> transaction.ifLocked(name, number(words, i + 2));
                case "election" -> transaction.ifLeading(name, number(words, i + 2));
                default -> {
                    if (words.get(i + 2).equals("-")) {
                        transaction.ifAbsent(name);
                    } else {
                        transaction.ifValue(name, value(words, i + 2));
                    }
                }
            }
        }
        for (int i = at + 1; i < words.size(); i += 2) {
            if (words.get(i + 1).equals("-")) {
                transaction.delete(value(words, i));
            } else {
                transaction.put(value(words, i), value(words, i + 1));
            }
        }
        return Words.yes(transaction.commit().join());
    }

    private void fill(List<String> words) {
        for (long begin = 0; begin < number(words, 1); begin += 1000) {
            Transaction<byte[], byte[]> transaction = kv.transaction();
            for (long i = begin; i < begin + 1000; i++) {
                String key = words.get(0) + String.format("%05d", i);
                transaction.put(Words.value(key), Words.value("x"));
            }
            transaction.commit().join();
        }
    }

    // ---- watches of the client

    private void addWatches() {
        runner.act("watch", words -> kv.watches().add(value(words, 0)).join());
        runner.act("unwatch", words -> kv.watches().remove(value(words, 0)).join());
        runner.act("watchprefix", words -> kv.watches().addPrefix(value(words, 0)).join());
        runner.act("unwatchprefix", words -> kv.watches().removePrefix(value(words, 0)).join());
        runner.act("watchfrom", words ->
                kv.watches().addFrom(number(words, 1), value(words, 0)).join());
        runner.act("watchprefixfrom", words ->
                kv.watches().addPrefixFrom(number(words, 1), value(words, 0)).join());
        runner.verbs.put("change", words -> change());
        runner.act("crash", words -> {
            kv.put(value(words, 0), Words.value("1")).join();
            String change = change();
            kv.put(value(words, 0), Words.value("2")).join();
            Runner.OUT.println(change);
            Runtime.getRuntime().halt(0);
        });
        runner.act("ack", words -> runner.client.acknowledge(request));
    }

    private String change() {
        try (Reader<Request> requests = new Reader<>(runner.client.requests())) {
            while (true) {
                request = requests.next();
                var change = kv.watches().changeOf(request);
                if (change.isPresent()) {
                    return text(change.get());
                }
            }
        }
    }

    private static String text(Change<byte[], byte[]> change) {
        String event = switch (change.event()) {
            case PUT -> "put";
            case DELETE -> "del";
            case LOST -> "lost";
        };
        String value = change.value().map(found -> " " + Words.word(found)).orElse("");
        return event + " " + Words.word(change.key()) + value;
    }

    // ---- watches with a session of their own

    private void addWatchers() {
        runner.act("follow", words -> follow(words, words.size() < 3 ? kv.watch(value(words, 1))
                : kv.watchFrom(number(words, 2), value(words, 1))));
        runner.act("followall", words -> follow(words, kv.watchPrefix(value(words, 1))));
        runner.act("unfollow", words -> watchers.get(words.get(0)).close());
        runner.verbs.put("told", words -> text(watchers.get(words.get(0)).next()));
        runner.verbs.put("toldall", words -> {
            List<byte[]> keys = new ArrayList<>();
            while (keys.size() < number(words, 1)) {
                keys.add(watchers.get(words.get(0)).next().key());
            }
            return Words.summary(keys);
        });
    }

    private void follow(List<String> words, Flow.Publisher<Change<byte[], byte[]>> changes) {
        watchers.put(words.get(0), new Reader<>(changes));
    }
}
