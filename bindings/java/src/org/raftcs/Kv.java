package org.raftcs;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.function.Function;
import org.raftcs.internal.Unpacker;

/**
 * The key-value service (plugins/kv/README.md).
 *
 * <pre>{@code
 * Kv<String, String> kv = Kv.of(client);
 * kv.put("colour", "blue").join();
 * Optional<String> colour = kv.get("colour").join();
 * }</pre>
 *
 * <p>No argument is null, and no result: what may be missing is an {@link Optional}. "No such key"
 * and "another value is there" are results. What the service refuses besides is a {@link
 * RefusedException} with one of {@link KvCode}.
 *
 * @param <K> the type of keys, and of the names of locks
 * @param <V> the type of values
 */
public final class Kv<K, V> {
    private static final int PAGE = 10000; // what the service gives at once

    private final Client client;
    private final String service;
    private final Codec<K> keys;
    private final Codec<V> values;
    private final CallOptions options;

    private Kv(
            Client client, String service, Codec<K> keys, Codec<V> values, CallOptions options) {
        this.client = client;
        this.service = service;
        this.keys = keys;
        this.values = values;
        this.options = options;
    }

    /** The service {@code kv}, with text. */
    public static Kv<String, String> of(Client client) {
        return of(client, "kv", Codec.TEXT, Codec.TEXT);
    }

    /** A service of this name, with keys and values of the program's types. */
    public static <K, V> Kv<K, V> of(
            Client client, String service, Codec<K> keys, Codec<V> values) {
        return new Kv<>(client, service, keys, values, CallOptions.DEFAULTS);
    }

    /** The same with other options for its calls. */
    public Kv<K, V> withOptions(CallOptions others) {
        return new Kv<>(client, service, keys, values, others);
    }

    /** The same with a time limit for each call. */
    public Kv<K, V> withTimeout(Duration timeout) {
        return withOptions(options.withTimeout(timeout));
    }

    /** The same for one command that writes: see {@link CallOptions#withName}. */
    public Kv<K, V> withName(String name) {
        return withOptions(options.withName(name));
    }

    // ---- keys

    /** Sets a key, and gives its new version. */
    public CompletableFuture<Long> put(K key, V value) {
        return number(KvCommand.put(key(key), value(value)));
    }

    /** Sets a key that goes when the session of this client ends, as when the process dies. */
    public CompletableFuture<Long> putBound(K key, V value) {
        client.link().pin(client);
        return putPassing(key, value, true, 0);
    }

    /** Sets a key that goes after a time. */
    public CompletableFuture<Long> putFor(Duration time, K key, V value) {
        return putPassing(key, value, false, CallOptions.milliseconds(time));
    }

    private CompletableFuture<Long> putPassing(K key, V value, boolean isBound, long ms) {
        return number(KvCommand.putPassing(key(key), value(value), isBound, ms));
    }

    /** The value of a key. */
    public CompletableFuture<Optional<V>> get(K key) {
        return ask(KvCommand.get(key(key)), row -> row.map(this::valueOf));
    }

    /** A key with its value and version. */
    public CompletableFuture<Optional<Entry<K, V>>> getEntry(K key) {
        return ask(
                KvCommand.get(key(key)),
                row -> row.map(found -> new Entry<>(key, valueOf(found), (long) found.get(1))));
    }

    private V valueOf(List<Object> row) {
        return values.decode((byte[]) row.get(0));
    }

    /** Deletes a key, and says whether it was there. */
    public CompletableFuture<Boolean> delete(K key) {
        return isDone(KvCommand.delete(key(key)));
    }

    /**
     * Deletes all keys that begin so, and says how many there were. More than 10,000 take several
     * commands.
     */
    public CompletableFuture<Long> deletePrefix(K prefix) {
        return deletePrefix(prefix, 1);
    }

    private CompletableFuture<Long> deletePrefix(K prefix, int part) {
        return withOptions(options.ofPart(part))
                .run(KvCommand.deletePrefix(key(prefix)), Optional::orElseThrow)
                .thenCompose(
                        row -> {
                            long count = (long) row.get(1);
                            boolean hasMore = (boolean) row.get(2);
                            return hasMore
                                    ? deletePrefix(prefix, part + 1)
                                            .thenApply(others -> count + others)
                                    : CompletableFuture.completedFuture(count);
                        });
    }

    /** Sets a key if it is not there, and says whether it did. */
    public CompletableFuture<Boolean> putIfAbsent(K key, V value) {
        return isDone(KvCommand.cas(key(key), null, value(value)));
    }

    /** Sets a key if it has the value {@code expected}, and says whether it did. */
    public CompletableFuture<Boolean> replace(K key, V expected, V value) {
        byte[] wanted = value(expected);
        return isDone(KvCommand.cas(key(key), wanted, value(value)));
    }

    /** Deletes a key if it has the value {@code expected}, and says whether it did. */
    public CompletableFuture<Boolean> delete(K key, V expected) {
        return isDone(KvCommand.cas(key(key), value(expected), null));
    }

    /** Adds 1 to a number. */
    public CompletableFuture<Long> increment(K key) {
        return increment(key, 1);
    }

    /** Adds to a number, which is 0 if there is no such key, and gives the sum. */
    public CompletableFuture<Long> increment(K key, long delta) {
        return number(KvCommand.incr(key(key), delta));
    }

    /** Adds to the end of a value, and gives the key's new version. */
    public CompletableFuture<Long> append(K key, V value) {
        return number(KvCommand.append(key(key), value(value)));
    }

    /** Changes that are made together if conditions hold. */
    public Transaction<K, V> transaction() {
        return new Transaction<>(this);
    }

    // ---- ranges

    /** Keys from {@code first} to before {@code end} in order, at most {@code limit}. */
    public CompletableFuture<List<Entry<K, V>>> range(K first, K end, int limit) {
        return rest(new ArrayList<>(), key(first), key(end), limit);
    }

    /**
     * All keys that begin so, in order, however many there are. They are asked for as the
     * subscriber reads them, so they are not all of one moment.
     */
    public Flow.Publisher<Entry<K, V>> scan(K prefix) {
        byte[] first = key(prefix);
        return Scan.of(this, first, Page.endOf(first, true));
    }

    /** The same as a list. */
    public CompletableFuture<List<Entry<K, V>>> list(K prefix) {
        byte[] first = key(prefix);
        return rest(new ArrayList<>(), first, Page.endOf(first, true), Integer.MAX_VALUE);
    }

    private CompletableFuture<List<Entry<K, V>>> rest(
            List<Entry<K, V>> found, byte[] first, byte[] end, int limit) {
        return page(first, end, Math.min(limit - found.size(), PAGE))
                .thenCompose(
                        page -> {
                            page.entries().forEach(entry -> found.add(entryOf(entry)));
                            return page.next() == null || found.size() >= limit
                                    ? CompletableFuture.completedFuture(found)
                                    : rest(found, page.next(), end, limit);
                        });
    }

    /** What one answer has of a range. {@code end} may be null: to the last key. */
    CompletableFuture<Page> page(byte[] first, byte[] end, int limit) {
        return ask(KvCommand.range(first, end, limit), row -> Page.of(row.orElseThrow()));
    }

    Entry<K, V> entryOf(Entry<byte[], byte[]> packed) {
        K key = keys.decode(packed.key());
        return new Entry<>(key, values.decode(packed.value()), packed.version());
    }

    /**
     * The latest version of the service. Keys that are read after this are at least as new: watch
     * from it.
     */
    public CompletableFuture<Long> version() {
        return ask(KvCommand.version(), row -> (long) row.orElseThrow().get(1));
    }

    // ---- watches

    /**
     * The changes of a key, its present value first. Each subscription has a session of its own,
     * misses nothing after {@code onSubscribe}, and goes on where it was if that session is lost.
     *
     * <p>After a {@link Change.Event#LOST}, as when the subscriber was too slow for too long, comes
     * what is there. Since version 3 of the service.
     */
    public Flow.Publisher<Change<K, V>> watch(K key) {
        return Watcher.of(this, key(key), false, Watcher.PRESENT);
    }

    /** The same of all keys that begin so. */
    public Flow.Publisher<Change<K, V>> watchPrefix(K prefix) {
        return Watcher.of(this, key(prefix), true, Watcher.PRESENT);
    }

    /** Instead of the present value each change that has this version or a later one. */
    public Flow.Publisher<Change<K, V>> watchFrom(long version, K key) {
        return Watcher.of(this, key(key), false, version);
    }

    /** The same of all keys that begin so. */
    public Flow.Publisher<Change<K, V>> watchPrefixFrom(long version, K prefix) {
        return Watcher.of(this, key(prefix), true, version);
    }

    /** Watches without a session of their own, for thousands of keys. */
    public Watches<K, V> watches() {
        return new Watches<>(this);
    }

    // ---- locks and elections

    /**
     * Waits for its turn. Each call is one holder: two threads exclude each other as two programs
     * do. To cancel the future gives up the place in line. The lock ends with this client at the
     * latest.
     */
    public CompletableFuture<Grant> lock(K name) {
        return lock(name, Optional.empty());
    }

    /** The same with a time limit, which holds also when no server answers. */
    public CompletableFuture<Grant> lock(K name, Duration timeout) {
        return lock(name, Optional.of(timeout));
    }

    private CompletableFuture<Grant> lock(K name, Optional<Duration> timeout) {
        return Attempt.begin(this, key(name), 0, new byte[0], timeout, Grant::new);
    }

    /** Takes a lock if nobody has it. */
    public CompletableFuture<Optional<Grant>> tryLock(K name) {
        return Attempt.begin(
                        this, key(name), Recipe.NO_WAIT, new byte[0], Optional.empty(), Grant::new)
                .thenApply(Optional::of)
                .exceptionallyCompose(
                        error ->
                                RefusedException.is(error, KvCode.NOT_HELD)
                                        ? CompletableFuture.completedFuture(Optional.empty())
                                        : CompletableFuture.failedFuture(error));
    }

    /** Who has a lock. */
    public CompletableFuture<Optional<Holder<V>>> holder(K lock) {
        return ask(KvCommand.holder(key(lock)), row -> row.map(found -> holderOf(found, false)));
    }

    /**
     * Stands for an election: a lock with a value, which the key {@code name} has while this one
     * leads. Others read and watch it.
     */
    public CompletableFuture<Leadership<V>> campaign(K name, V value) {
        return campaign(name, value, Optional.empty());
    }

    /** The same with a time limit. */
    public CompletableFuture<Leadership<V>> campaign(K name, V value, Duration timeout) {
        return campaign(name, value, Optional.of(timeout));
    }

    private CompletableFuture<Leadership<V>> campaign(K name, V value, Optional<Duration> timeout) {
        Function<Held, Leadership<V>> make = held -> new Leadership<>(held, this);
        return Attempt.begin(this, key(name), Recipe.ELECTION, value(value), timeout, make);
    }

    /** Who leads. */
    public CompletableFuture<Optional<Holder<V>>> leader(K election) {
        return ask(KvCommand.leader(key(election)), row -> row.map(found -> holderOf(found, true)));
    }

    private Holder<V> holderOf(List<Object> row, boolean hasValue) {
        Optional<V> value =
                hasValue ? Optional.of(values.decode((byte[]) row.get(1))) : Optional.empty();
        return new Holder<>((long) row.get(0), value, (long) row.get(2));
    }

    // ---- for the rest of the package

    CompletableFuture<Boolean> isDone(KvCommand command) {
        return run(command, Optional::isPresent);
    }

    CompletableFuture<Long> number(KvCommand command) {
        return run(command, row -> (long) row.orElseThrow().get(0));
    }

    /** {@code read} gets the answer, or nothing where the refusal is a result. */
    <T> CompletableFuture<T> run(KvCommand command, Function<Optional<List<Object>>, T> read) {
        return client.call(
                false, service, command.payload(), options, reply -> read(command, reply, read));
    }

    <T> CompletableFuture<T> ask(KvCommand query, Function<Optional<List<Object>>, T> read) {
        return client.call(
                true, service, query.payload(), options, reply -> read(query, reply, read));
    }

    private <T> T read(KvCommand of, Reply reply, Function<Optional<List<Object>>, T> read) {
        int code = reply.appCode();
        if (code == 0) {
            return read.apply(Optional.of(Unpacker.items(reply.data())));
        }
        if (of.results().contains(code)) {
            return read.apply(Optional.empty());
        }
        throw refusal(code, of.since());
    }

    /** {@code since} is the version of the service that the refused command needs. */
    RefusedException refusal(int code, int since) {
        if (code == KvCode.MALFORMED && since > 1) {
            String needed =
                    String.format(
                            "this needs behaviour version %d: run raftcs service upgrade %s",
                            since, service);
            return RefusedException.of(code, Map.of(code, needed));
        }
        return RefusedException.of(code, KvCode.SENTENCES);
    }

    /** The same with the session of another client. */
    Kv<K, V> over(Client other) {
        return new Kv<>(other, service, keys, values, options);
    }

    String service() {
        return service;
    }

    Client client() {
        return client;
    }

    byte[] key(K key) {
        return Objects.requireNonNull(keys.encode(Objects.requireNonNull(key, "key")), "key");
    }

    byte[] value(V value) {
        return Objects.requireNonNull(
                values.encode(Objects.requireNonNull(value, "value")), "value");
    }

    Codec<K> keys() {
        return keys;
    }

    Codec<V> values() {
        return values;
    }

    CallOptions options() {
        return options;
    }
}
