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
 * <p>No argument or result is null: a value that may be missing is an {@link Optional}. A missing
 * key and a failed comparison are results. Any other refusal is a {@link RefusedException} with a
 * {@link KvCode}.
 *
 * @param <K> the type of keys, and of the names of locks
 * @param <V> the type of values
 */
public final class Kv<K, V> {
    private static final int PAGE = 10000; // the most keys in one reply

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

    /** Returns a copy with other options for its calls. */
    public Kv<K, V> withOptions(CallOptions others) {
        return new Kv<>(client, service, keys, values, others);
    }

    /** Returns a copy with a timeout for each call. */
    public Kv<K, V> withTimeout(Duration timeout) {
        return withOptions(options.withTimeout(timeout));
    }

    /** Returns a copy with the idempotency key for one command: {@link CallOptions#withName}. */
    public Kv<K, V> withName(String name) {
        return withOptions(options.withName(name));
    }

    // ---- keys

    /** Sets a key, and returns its new version. */
    public CompletableFuture<Long> put(K key, V value) {
        return number(KvCommand.put(key(key), value(value)));
    }

    /** Sets an ephemeral key, which is deleted when this client's session ends. */
    public CompletableFuture<Long> putBound(K key, V value) {
        client.link().pin(client);
        return putPassing(key, value, true, 0);
    }

    /** Sets a key that expires after a time. */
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

    /** Deletes a key, and returns whether it existed. */
    public CompletableFuture<Boolean> delete(K key) {
        return isDone(KvCommand.delete(key(key)));
    }

    /**
     * Deletes all keys with a prefix, and returns their number. More than 10,000 take several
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

    /** Sets a key if it does not exist, and returns whether it did so. */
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

    /** Adds to a number and returns the sum. A missing key counts as 0. */
    public CompletableFuture<Long> increment(K key, long delta) {
        return number(KvCommand.incr(key(key), delta));
    }

    /** Adds to the end of a value, and returns the key's new version. */
    public CompletableFuture<Long> append(K key, V value) {
        return number(KvCommand.append(key(key), value(value)));
    }

    /** Changes that are made together if conditions hold. */
    public Transaction<K, V> transaction() {
        return new Transaction<>(this);
    }

    // ---- ranges

    /** Returns in order up to {@code limit} keys from {@code first} to before {@code end}. */
    public CompletableFuture<List<Entry<K, V>>> range(K first, K end, int limit) {
        return rest(new ArrayList<>(), key(first), key(end), limit);
    }

    /**
     * Publishes all keys with a prefix, in order. It fetches pages on demand, so the result is not
     * a consistent snapshot.
     */
    public Flow.Publisher<Entry<K, V>> scan(K prefix) {
        byte[] first = key(prefix);
        return Scan.of(this, first, Page.endOf(first, true));
    }

    /** Returns all keys with a prefix as a list. */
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

    /** Fetches one page of a range. A null {@code end} is unbounded. */
    CompletableFuture<Page> page(byte[] first, byte[] end, int limit) {
        return ask(KvCommand.range(first, end, limit), row -> Page.of(row.orElseThrow()));
    }

    Entry<K, V> entryOf(Entry<byte[], byte[]> packed) {
        K key = keys.decode(packed.key());
        return new Entry<>(key, values.decode(packed.value()), packed.version());
    }

    /**
     * Returns the service's latest version. Later reads are at least as new, so a watch can start
     * from it.
     */
    public CompletableFuture<Long> version() {
        return ask(KvCommand.version(), row -> (long) row.orElseThrow().get(1));
    }

    // ---- watches

    /**
     * Publishes a key's current value and then its changes. Each subscription has its own session,
     * misses nothing after {@code onSubscribe}, and resumes if that session is lost.
     *
     * <p>A {@link Change.Event#LOST}, for example after the subscriber fell far behind, is followed
     * by the current values. It needs version 3 of the service.
     */
    public Flow.Publisher<Change<K, V>> watch(K key) {
        return Watcher.of(this, key(key), false, Watcher.PRESENT);
    }

    /** Like {@link #watch}, for all keys with a prefix. */
    public Flow.Publisher<Change<K, V>> watchPrefix(K prefix) {
        return Watcher.of(this, key(prefix), true, Watcher.PRESENT);
    }

    /** Like {@link #watch}, but starts with the changes at or after this version. */
    public Flow.Publisher<Change<K, V>> watchFrom(long version, K key) {
        return Watcher.of(this, key(key), false, version);
    }

    /** Like {@link #watchFrom}, for all keys with a prefix. */
    public Flow.Publisher<Change<K, V>> watchPrefixFrom(long version, K prefix) {
        return Watcher.of(this, key(prefix), true, version);
    }

    /** Watches without a session of their own, for thousands of keys. */
    public Watches<K, V> watches() {
        return new Watches<>(this);
    }

    // ---- locks and elections

    /**
     * Waits until the lock is granted. Each call is a separate holder, so threads exclude each
     * other as processes do. Cancelling the future leaves the queue of waiters. The lock ends with
     * this client at the latest.
     */
    public CompletableFuture<Grant> lock(K name) {
        return lock(name, Optional.empty());
    }

    /** Acquires a lock with a timeout, which also applies when no server is reachable. */
    public CompletableFuture<Grant> lock(K name, Duration timeout) {
        return lock(name, Optional.of(timeout));
    }

    private CompletableFuture<Grant> lock(K name, Optional<Duration> timeout) {
        return Attempt.begin(this, key(name), 0, new byte[0], timeout, Grant::new);
    }

    /** Acquires a lock if it is free. */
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

    /** Returns the holder of a lock. */
    public CompletableFuture<Optional<Holder<V>>> holder(K lock) {
        return ask(KvCommand.holder(key(lock)), row -> row.map(found -> holderOf(found, false)));
    }

    /**
     * Campaigns in an election, which is a lock with a value. The key {@code name} holds the
     * current leader's value, so that others can read and watch it.
     */
    public CompletableFuture<Leadership<V>> campaign(K name, V value) {
        return campaign(name, value, Optional.empty());
    }

    /** Campaigns with a timeout. */
    public CompletableFuture<Leadership<V>> campaign(K name, V value, Duration timeout) {
        return campaign(name, value, Optional.of(timeout));
    }

    private CompletableFuture<Leadership<V>> campaign(K name, V value, Optional<Duration> timeout) {
        Function<Held, Leadership<V>> make = held -> new Leadership<>(held, this);
        return Attempt.begin(this, key(name), Recipe.ELECTION, value(value), timeout, make);
    }

    /** Returns the leader of an election. */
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

    /** {@code read} gets the reply, or an empty Optional for a refusal that counts as a result. */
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

    /** Returns a copy that uses another client's session. */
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
