package org.raftcs.service;

import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A table of a {@link TableService}, ordered by key. The field's name is that of the table:
 *
 * <pre>{@code private final Table<String, Account> accounts = new Table<>();}</pre>
 *
 * <p>A record as the key is a tuple of its fields. In a command, changing a collection or an array
 * inside a row changes the table, as with any map. The table may change during an iteration.
 */
public final class Table<K, V> extends AbstractMap<K, V> {
    /** What the field declares. */
    record Layout(int number, String name, Shape key, Shape row, boolean isMutable) {}

    /** A row that the command may change in place. */
    record Tracked<T>(Table<?, T> table, byte[] key, T row, byte[] stored) {
        void writeBack() {
            byte[] encoded = table.encodeRow(row);
            // The library writes some values in another form, such as tuples.
            if (!Arrays.equals(encoded, stored)
                    && !Arrays.equals(encoded, table.encodeRow(table.decodeRow(stored)))) {
                table.write(key, encoded);
            }
        }
    }

    private TableService owner;
    private Layout layout;

    /** Assign it to a final field of the service. */
    public Table() {}

    void bind(TableService service, Layout declared) {
        Wire.require(owner == null, "each instance needs a new Table for '" + declared.name + "'");
        owner = service;
        layout = declared;
    }

    private TableContext context() {
        if (owner == null) {
            throw new IllegalStateException(
                    "a Table must be a field of a TableService, and works only inside its methods");
        }
        return TableContext.of(owner);
    }

    /** Equal keys get equal bytes, so decimals lose their trailing zeros as in the library. */
    private byte[] encodeKey(Object... given) {
        boolean isTuple = given.length == 1 && given[0] instanceof Record;
        List<?> elements =
                (isTuple ? Encoder.elementsOf(given[0]).stream() : Arrays.stream(given))
                        .map(each -> each instanceof BigDecimal d ? d.stripTrailingZeros() : each)
                        .toList();
        return encode("a key", isTuple || given.length != 1 ? elements : elements.get(0));
    }

    private byte[] encodeRow(V row) {
        return encode("a row", row);
    }

    private byte[] encode(String what, Object value) {
        try {
            return Wire.encode(Encoder.TYPED.value(value));
        } catch (IllegalArgumentException wrong) {
            throw new IllegalArgumentException(what + " of " + this + ": " + wrong.getMessage());
        }
    }

    @SuppressWarnings("unchecked")
    private V decodeRow(byte[] stored) {
        return (V) Decoder.TYPED.value(layout.row, Wire.parse(stored, Wire.CALL_DEPTH_MAX));
    }

    private Object idOf(byte[] key) {
        return List.of(layout.number, ByteBuffer.wrap(key));
    }

    private V track(byte[] key, V row, byte[] stored) {
        if (layout.isMutable && context().rows != null) {
            context().rows.put(idOf(key), new Tracked<>(this, key, row, stored));
        }
        return row;
    }

    /** Returns the same object for a mutable row throughout a command. */
    @SuppressWarnings("unchecked")
    private V read(byte[] key, byte[] stored) {
        Tracked<?> tracked = context().rows == null ? null : context().rows.get(idOf(key));
        return tracked != null ? (V) tracked.row : track(key, decodeRow(stored), stored);
    }

    private void write(byte[] key, byte[] row) {
        TableContext.isOk(ServerNative.put(context().txn(), layout.number, key, row));
    }

    @Override
    public V get(Object key) {
        long txn = context().txn();
        byte[] raw = encodeKey(key);
        byte[][] found = new byte[2][];
        boolean exists = TableContext.isOk(ServerNative.get(txn, layout.number, raw, found));
        return exists ? read(raw, found[1]) : null;
    }

    @Override
    public boolean containsKey(Object key) {
        long txn = context().txn();
        return TableContext.isOk(ServerNative.get(txn, layout.number, encodeKey(key), null));
    }

    /** As {@link #put}, without reading the previous row. */
    public void set(K key, V row) {
        context();
        byte[] raw = encodeKey(key);
        byte[] encoded = encodeRow(row);
        write(raw, encoded);
        track(raw, row, encoded);
    }

    /** As {@link #remove}, without reading the row. Returns whether there was one. */
    public boolean delete(Object key) {
        long txn = context().txn();
        byte[] raw = encodeKey(key);
        boolean existed = TableContext.isOk(ServerNative.erase(txn, layout.number, raw));
        context().rows.remove(idOf(raw));
        return existed;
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
        TableContext.isOk(ServerNative.count(context().txn(), layout.number, count));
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
            public int size() {
                return Table.this.size();
            }
        };
    }

    @Override
    public String toString() {
        return layout == null ? "a table" : "table '" + layout.name + "'";
    }

    /** All rows in key order. The methods of the result narrow it. */
    public Range scan() {
        context();
        return new Range(null, null, null, false);
    }

    /** A lazy scan. A bound is a key, or the leading elements of a tuple key. */
    public final class Range implements Iterable<Map.Entry<K, V>> {
        private final byte[] start;
        private final byte[] stop;
        private final byte[] prefix;
        private final boolean isReversed;

        private Range(byte[] start, byte[] stop, byte[] prefix, boolean isReversed) {
            this.start = start;
            this.stop = stop;
            this.prefix = prefix;
            this.isReversed = isReversed;
        }

        /** The lowest key, inclusive. */
        public Range from(Object... bound) {
            return new Range(encodeKey(bound), stop, prefix, isReversed);
        }

        /** The highest key, exclusive. */
        public Range until(Object... bound) {
            return new Range(start, encodeKey(bound), prefix, isReversed);
        }

        /** The beginning of a string key, or whole leading elements of a tuple key. */
        public Range prefix(Object... bound) {
            return new Range(start, stop, encodeKey(bound), isReversed);
        }

        /** In the opposite order. */
        public Range reversed() {
            return new Range(start, stop, prefix, !isReversed);
        }

        /** A sequential stream; use {@code limit} to read a page. */
        public Stream<Map.Entry<K, V>> stream() {
            return StreamSupport.stream(spliterator(), false);
        }

        @Override
        public Iterator<Map.Entry<K, V>> iterator() {
            return new Cursor(this);
        }
    }

    private final class Cursor implements Iterator<Map.Entry<K, V>> {
        private final Range range;
        private final TableContext call = context();
        private byte[] after;
        private Map.Entry<K, V> next;
        private K last;

        Cursor(Range range) {
            this.range = range;
        }

        @Override
        @SuppressWarnings("unchecked")
        public boolean hasNext() {
            long txn = call.txn();
            byte[][] found = new byte[2][];
            if (next == null
                    && TableContext.isOk(
                            ServerNative.scan(
                                    txn, layout.number, range.start, range.stop, range.prefix,
                                    range.isReversed, after, found))) {
                after = found[0];
                Object key = Decoder.TYPED.key(layout.key, Wire.parse(after, Wire.CALL_DEPTH_MAX));
                next = new Row((K) key, read(after, found[1]));
            }
            return next != null;
        }

        @Override
        public Map.Entry<K, V> next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            Map.Entry<K, V> taken = next;
            next = null;
            last = taken.getKey();
            return taken;
        }

        @Override
        public void remove() {
            delete(last);
        }
    }

    @SuppressWarnings("serial")
    private final class Row extends AbstractMap.SimpleEntry<K, V> {
        Row(K key, V row) {
            super(key, row);
        }

        @Override
        public V setValue(V row) {
            set(getKey(), row);
            return super.setValue(row);
        }
    }
}
