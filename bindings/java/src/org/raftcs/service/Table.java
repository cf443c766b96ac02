package org.raftcs.service;

import java.nio.ByteBuffer;
import java.util.AbstractCollection;
import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.Set;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import org.raftcs.internal.Unpacker;

/**
 * A table of a {@link TableService}, ordered by key. The field's name is that of the table:
 *
 * <pre>{@code private final Table<String, Account> accounts = new Table<>();}</pre>
 *
 * <p>A record as the key is a tuple of its fields. In a command, changing a collection or an array
 * inside a row changes the table, as with any map. The table may change during an iteration.
 */
public final class Table<K, V> extends AbstractMap<K, V> {
    /**
     * Finds the rows of a table by their fields. The field's name is that of the index:
     *
     * <pre>{@code final Table.Index<Long, Job> byState = jobs.index("state", "due");}</pre>
     */
    public interface Index<K, V> {
        /**
         * The table's keys and rows in the order of the index. A bound has values for the leading
         * fields, with {@code Optional.empty()} for an absent one. A key may follow all fields.
         */
        Table<K, V>.Range scan();
    }

    /** An index in which a duplicate fails the command with the status ALREADY_EXISTS. */
    public interface UniqueIndex<K, V> extends Index<K, V> {
        /** The key and the row that have these values for all fields, or null. */
        Map.Entry<K, V> get(Object... values);
    }

    /** The first rows of a scan, and the key of the last one. */
    public record Page<K, V>(List<V> rows, Optional<K> lastKey) {}

    /** What the field declares. */
    record Layout(int number, String name, Shape key, Shape row, boolean isMutable,
            boolean skipsUnreadable) {}

    /** A row that the command may change in place, and its encoding when it was read or set. */
    record Tracked<T>(Table<?, T> table, byte[] key, T row, byte[] before, boolean lacksItems) {
        void writeBack() {
            byte[] encoded = table.encodeRow(row);
            if (!Arrays.equals(encoded, before)) {
                // Without an origin, the row continues the one that it replaces.
                table.write(key, row, encoded, TableContext.ORIGIN_UNKNOWN);
            }
        }
    }

    private static final int BATCH_GROWTH = 4;
    private static final int BATCH_ROWS_MAX = 1024;
    private static final String ROW_REPAIR =
            "Deploy the code without that index, store each row again, and then add the index";
    private static final String KEY_REPAIR =
            "Deploy code whose key has no constructor, move the row to the corrected key, and then"
                    + " deploy this code again";

    private final Set<IndexedField> indexedInRow = new LinkedHashSet<>();
    private final Set<IndexedField> indexedArrays = new LinkedHashSet<>();
    private TableService owner;
    private Layout layout;
    private StoredType keyType;
    private StoredType rowType;
    private long writes; // a cursor discards its batch when this changes

    /** Assign it to a final field of the service. */
    public Table() {}

    void bind(TableService service, Layout declared) {
        Wire.require(owner == null, "each instance needs a new Table for '" + declared.name + "'");
        owner = service;
        layout = declared;
        keyType = new StoredType(layout.key, text -> {}, problem -> fail(problem, KEY_REPAIR));
        rowType = new StoredType(layout.row, this::warn, problem -> fail(problem, ROW_REPAIR));
    }

    /** Declares an index on fields such as "due", "address.city" or "$key.1". */
    public Index<K, V> index(String... fields) {
        return new TableIndex<>(this, false, fields);
    }

    /** As {@link #index}. No two rows may have the same values, unless one value is absent. */
    public UniqueIndex<K, V> uniqueIndex(String... fields) {
        return new TableIndex<>(this, true, fields);
    }

    boolean belongsTo(TableService service) {
        return owner == service;
    }

    String name() {
        return layout.name;
    }

    void addIndexedField(String index, String name) {
        List<IndexedField> inRow = IndexedField.find(layout.row, name, "$row");
        boolean isInKey = inRow.isEmpty();
        for (IndexedField field : isInKey ? IndexedField.find(layout.key, name, "$key") : inRow) {
            (isInKey ? keyType : rowType).addIndexed(index, name, field);
        }
        indexedInRow.addAll(inRow);
        inRow.stream().filter(f -> f.type() == byte[].class).forEach(indexedArrays::add);
    }

    private boolean tracksArrays(TableContext call) {
        return !indexedArrays.isEmpty() && call.rows != null;
    }

    private IndexedArrays arraysIn(TableContext call) {
        return call.arraysOf(this, () -> new IndexedArrays(this::warn, indexedArrays));
    }

    /** Other changes in place can wait, because they move no row in an index. */
    @SuppressWarnings("unchecked")
    private void writeBackIndexedArrays(TableContext call, long scan, byte[] lastKey) {
        if (tracksArrays(call)) {
            for (byte[] key : arraysIn(call).changedKeys(scan, lastKey)) {
                store(call, key, (V) call.rows.get(idOf(key)).row, TableContext.ORIGIN_UNKNOWN);
            }
        }
    }

    private TableContext context() {
        if (owner == null) {
            throw new IllegalStateException(
                    "a Table must be a field of a TableService, and works only inside its methods");
        }
        return TableContext.of(owner);
    }

    private void warn(String text) {
        context().note("a row of " + this + ": " + text);
    }

    private void fail(String problem, String repair) {
        context().fail("in " + this + ", " + problem + ". " + repair);
    }

    private IllegalArgumentException invalid(String what, IllegalArgumentException wrong) {
        return new IllegalArgumentException(
                what + " of " + this + ": " + wrong.getMessage(), wrong.getCause());
    }

    private byte[] encodeKey(Object... given) {
        try {
            return Encoder.key(given);
        } catch (IllegalArgumentException wrong) {
            throw invalid("a key", wrong);
        }
    }

    private byte[] encodeRow(V row) {
        try {
            return Wire.encode(Encoder.BY_POSITION.value(row));
        } catch (IllegalArgumentException wrong) {
            throw invalid("a row", wrong);
        }
    }

    @SuppressWarnings("unchecked")
    private K decodeKey(Object parsed) {
        return (K) (keyType.isChecked()
                ? keyType.decode(parsed)
                : Decoder.BY_POSITION.value(layout.key, parsed));
    }

    private Object idOf(byte[] key) {
        return List.of(layout.number, ByteBuffer.wrap(key));
    }

    /** Returns the same object for a mutable row throughout a command. */
    @SuppressWarnings("unchecked")
    private V read(TableContext call, byte[] key, Object parsed, long origin) {
        boolean isTracked = layout.isMutable && call.rows != null;
        Tracked<?> known = isTracked ? call.rows.get(idOf(key)) : null;
        long skippedBefore = rowType.skippedItems();
        V row = (V) (known != null ? known.row : rowType.decode(parsed));
        if (isTracked && known == null) {
            boolean lacksItems = rowType.skippedItems() != skippedBefore;
            call.rows.put(idOf(key), new Tracked<>(this, key, row, encodeRow(row), lacksItems));
        }
        if (tracksArrays(call)) {
            arraysIn(call).hold(key, row);
        }
        call.setOrigin(row, origin);
        return row;
    }

    private void write(byte[] key, V row, byte[] encoded, long origin) {
        try {
            Object later = ReadBack.check(layout.row, row, encoded, this::warn);
            for (IndexedField field : indexedInRow) {
                Wire.require(
                        ReadBack.isStoredAlike(field.valueIn(row), field.valueIn(later)),
                        "a constructor would change an indexed field. Store a new record");
            }
        } catch (IllegalArgumentException wrong) {
            throw invalid("a row", wrong);
        }
        TableContext call = context();
        Tracked<?> old = call.rows != null && layout.isMutable ? call.rows.get(idOf(key)) : null;
        if (old != null && old.lacksItems) {
            fail("storing a row would lose one of two items of a set that are now equal",
                    "Compare all fields, or delete the row before you store it");
        }
        writes++;
        call.isOk(ServerNative.put(call.txn(), layout.number, key, encoded, origin));
    }

    private void store(byte[] key, V row) {
        TableContext call = context();
        store(call, key, row, call.originOf(row));
    }

    private void store(TableContext call, byte[] key, V row, long origin) {
        byte[] encoded = encodeRow(row);
        write(key, row, encoded, origin);
        if (tracksArrays(call)) {
            arraysIn(call).forget(key);
            arraysIn(call).hold(key, row);
        }
        if (layout.isMutable) {
            call.rows.put(idOf(key), new Tracked<>(this, key, row, encoded, false));
        }
    }

    private boolean erase(byte[] key) {
        TableContext call = context();
        writes++;
        boolean existed = call.isOk(ServerNative.erase(call.txn(), layout.number, key));
        call.rows.remove(idOf(key));
        if (tracksArrays(call)) {
            arraysIn(call).forget(key);
        }
        return existed;
    }

    @Override
    public V get(Object key) {
        TableContext call = context();
        byte[] raw = encodeKey(key);
        byte[][] found = new byte[1][];
        long[] origin = new long[1];
        if (!call.isOk(ServerNative.get(call.txn(), layout.number, raw, found, origin))) {
            return null;
        }
        return read(call, raw, Wire.parse(found[0], Wire.CALL_DEPTH_MAX), origin[0]);
    }

    @Override
    public boolean containsKey(Object key) {
        TableContext call = context();
        return call.isOk(ServerNative.get(call.txn(), layout.number, encodeKey(key), null, null));
    }

    /** As {@link #put}, without reading the previous row. */
    public void set(K key, V row) {
        context();
        byte[] raw = encodeKey(key);
        if (key instanceof Record) {
            try {
                byte[] whole = Wire.encode(Encoder.BY_POSITION.value(key)); // with trailing zeros
                ReadBack.check(layout.key, key, whole, this::warn);
            } catch (IllegalArgumentException wrong) {
                throw invalid("a key", wrong);
            }
        }
        store(raw, row);
    }

    /** As {@link #remove}, without reading the row. Returns whether there was one. */
    public boolean delete(Object key) {
        return erase(encodeKey(key));
    }

    @Override
    public void clear() {
        keySet().clear();
    }

    @Override
    public V put(K key, V row) {
        V previous = get(key);
        set(key, row);
        return previous;
    }

    @Override
    public V remove(Object key) {
        V previous = get(key);
        delete(key);
        return previous;
    }

    /** Takes constant time. */
    @Override
    public int size() {
        long[] count = new long[1];
        context().isOk(ServerNative.count(context().txn(), layout.number, count));
        return Math.toIntExact(count[0]);
    }

    @Override
    public Set<Map.Entry<K, V>> entrySet() {
        return new AbstractSet<>() {
            @Override
            public Iterator<Map.Entry<K, V>> iterator() {
                return scan().iterator();
            }

            @Override
            public Spliterator<Map.Entry<K, V>> spliterator() {
                return spliteratorOf(this, Spliterator.DISTINCT);
            }

            @Override
            public int size() {
                return Table.this.size();
            }
        };
    }

    /** Reads no rows. */
    @Override
    public Set<K> keySet() {
        return new AbstractSet<>() {
            @Override
            public Iterator<K> iterator() {
                return new Cursor<>(scan(), false, Row::getKey);
            }

            @Override
            public Spliterator<K> spliterator() {
                return spliteratorOf(this, Spliterator.DISTINCT);
            }

            @Override
            public boolean contains(Object key) {
                return key != null && containsKey(key);
            }

            @Override
            public boolean remove(Object key) {
                return key != null && delete(key);
            }

            @Override
            public int size() {
                return Table.this.size();
            }
        };
    }

    @Override
    public Collection<V> values() {
        Collection<V> all = super.values();
        return new AbstractCollection<>() {
            @Override
            public Iterator<V> iterator() {
                return all.iterator();
            }

            @Override
            public Spliterator<V> spliterator() {
                return spliteratorOf(this, 0);
            }

            @Override
            public void clear() {
                all.clear();
            }

            @Override
            public int size() {
                return all.size();
            }
        };
    }

    /** A stream relies on the size of its source, which also counts the rows that scans skip. */
    private <T> Spliterator<T> spliteratorOf(Collection<T> view, int characteristics) {
        context();
        return layout.skipsUnreadable
                ? Spliterators.spliteratorUnknownSize(view.iterator(), characteristics)
                : Spliterators.spliterator(view, characteristics);
    }

    @Override
    public String toString() {
        return layout == null ? "a table" : "table '" + layout.name + "'";
    }

    /** All rows in key order. The methods of the result narrow it. */
    public Range scan() {
        return scanBy(null);
    }

    Range scanBy(TableIndex<K, V> index) {
        context();
        return new Range(index, null, null, null, false);
    }

    Map.Entry<K, V> findBy(TableIndex<K, V> index, byte[] value) {
        return new Cursor<>(scanBy(index), true, row -> row).lookUp(value);
    }

    /** A lazy scan. A bound is a key, or the leading elements of a tuple key or of an index. */
    public final class Range implements Iterable<Map.Entry<K, V>> {
        private final TableIndex<K, V> index; // null: in key order
        private final byte[] start;
        private final byte[] stop;
        private final byte[] prefix;
        private final boolean isReversed;

        private Range(TableIndex<K, V> index, byte[] start, byte[] stop, byte[] prefix,
                boolean isReversed) {
            this.index = index;
            this.start = start;
            this.stop = stop;
            this.prefix = prefix;
            this.isReversed = isReversed;
        }

        private byte[] encode(Object[] bound) {
            return index == null ? encodeKey(bound) : index.encode(bound);
        }

        /** The lowest key, inclusive. */
        public Range from(Object... bound) {
            return new Range(index, encode(bound), stop, prefix, isReversed);
        }

        /** The highest key, exclusive. */
        public Range until(Object... bound) {
            return new Range(index, start, encode(bound), prefix, isReversed);
        }

        /** The beginning of a string key, or whole leading elements of a tuple key or an index. */
        public Range prefix(Object... bound) {
            return new Range(index, start, stop, encode(bound), isReversed);
        }

        /** In the opposite order. {@link #from} is still the lower bound. */
        public Range reversed() {
            return new Range(index, start, stop, prefix, !isReversed);
        }

        /** The first rows, at most {@code count}. */
        public Page<K, V> page(long count) {
            List<V> rows = new ArrayList<>();
            K lastKey = null;
            for (var entries = iterator(); rows.size() < count && entries.hasNext(); ) {
                Map.Entry<K, V> entry = entries.next();
                rows.add(entry.getValue());
                lastKey = entry.getKey();
            }
            return new Page<>(rows, Optional.ofNullable(lastKey));
        }

        /** A sequential stream. */
        public Stream<Map.Entry<K, V>> stream() {
            return StreamSupport.stream(spliterator(), false);
        }

        @Override
        public Iterator<Map.Entry<K, V>> iterator() {
            return new Cursor<>(this, true, row -> row);
        }
    }

    /** Fetches rows in growing batches, and decodes only those that the method asks for. */
    private final class Cursor<T> implements Iterator<T> {
        private final Range range;
        private final boolean hasRows;
        private final Function<Row, T> view;
        private final TableContext call = context();
        private long writesSeen = writes;
        private int rowsMax = 1;
        private byte[] batch;
        private Unpacker unread;
        private long unreadCount;
        private long nextOrigin;
        private long indexScan; // the library's number for it
        private boolean isLastBatch;
        private byte[] lastKey;
        private byte[] takenKey;
        private Row promised; // hasNext() has found it, so next() returns it
        private int promisedOffset;

        Cursor(Range range, boolean hasRows, Function<Row, T> view) {
            this.range = range;
            this.hasRows = hasRows;
            this.view = view;
        }

        @Override
        public boolean hasNext() {
            long txn = call.txn();
            if (promised != null) {
                return true;
            } else if (range.index != null) {
                writeBackIndexedArrays(call, indexScan, lastKey);
            }
            if (writesSeen != writes) {
                writesSeen = writes;
                rowsMax = 1;
                fetch(txn, lastKey, false);
            } else if (unreadCount == 0 && !isLastBatch) {
                rowsMax = Math.min(rowsMax * BATCH_GROWTH, BATCH_ROWS_MAX);
                fetch(txn, lastKey, false);
            }
            promised = unreadCount > 0 ? decodeNext() : null;
            return promised != null;
        }

        Row lookUp(byte[] value) {
            writeBackIndexedArrays(call, indexScan, lastKey);
            fetch(call.txn(), value, true);
            return unreadCount > 0 ? decodeNext() : null;
        }

        private void fetch(long txn, byte[] after, boolean isLookup) {
            int source = range.index == null ? layout.number : range.index.number();
            byte[][] found = {new byte[0]};
            long[] numbers = {0, 0, 0, indexScan};
            int status =
                    ServerNative.fetch(
                            txn, source, range.start, range.stop, range.prefix, range.isReversed,
                            after, indexScan, isLookup, hasRows, rowsMax, found, numbers);
            batch = found[0];
            unread = new Unpacker(batch);
            unreadCount = numbers[0];
            nextOrigin = numbers[1];
            indexScan = numbers[3];
            isLastBatch = !call.isOk(status) || numbers[2] != 0;
        }

        @Override
        public T next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            if (writesSeen != writes) {
                failIfOutdated();
            }
            Row taken = promised;
            promised = null;
            takenKey = lastKey;
            return view.apply(taken);
        }

        /** The next hasNext() discards the batch that this fetches. */
        private boolean isStillNext() {
            byte[] before = Arrays.copyOfRange(batch, promisedOffset, unread.position());
            rowsMax = 1;
            fetch(call.txn(), takenKey, false);
            return Arrays.equals(before, batch);
        }

        /** The scan of an index cannot look ahead without losing its position. */
        private boolean isRowUnchanged() {
            byte[][] now = new byte[1][];
            call.isOk(ServerNative.get(call.txn(), layout.number, lastKey, now, new long[1]));
            int rowOffset = promisedOffset + lastKey.length;
            return Arrays.equals(Arrays.copyOfRange(batch, rowOffset, unread.position()), now[0]);
        }

        private void failIfOutdated() {
            if (range.index == null ? !isStillNext() : !isRowUnchanged()) {
                fail("a write has changed what comes next since hasNext() found a row",
                        "Call next() before you write");
            }
        }

        private Row decodeNext() {
            // The cursor advances before a constructor can throw.
            promisedOffset = unread.position();
            Object key = unread.parseNext(Wire.CALL_DEPTH_MAX);
            lastKey = Arrays.copyOfRange(batch, promisedOffset, unread.position());
            Object parsed = hasRows ? unread.parseNext(Wire.CALL_DEPTH_MAX) : null;
            long origin = nextOrigin == TableContext.ORIGIN_UNKNOWN ? nextOrigin : nextOrigin++;
            unreadCount--;
            V row = hasRows ? read(call, lastKey, parsed, origin) : null;
            return new Row(lastKey, decodeKey(key), row);
        }

        @Override
        public void remove() {
            if (takenKey == null) {
                throw new IllegalStateException("call next() before remove()");
            }
            erase(takenKey);
        }
    }

    @SuppressWarnings("serial")
    private final class Row extends AbstractMap.SimpleEntry<K, V> {
        private final byte[] storedKey;

        Row(byte[] storedKey, K key, V row) {
            super(key, row);
            this.storedKey = storedKey;
        }

        @Override
        public V setValue(V row) {
            store(storedKey, row);
            return super.setValue(row);
        }
    }
}
