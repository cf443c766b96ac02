package org.raftcs.service;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Finds the rows of one table whose indexed byte[] a command has changed in place. No other indexed
 * field can change so, because records are immutable.
 *
 * <p>Only a comparison reveals such a change, so each read of an index compares them all. A scan
 * skips the rows that it has yielded, since it yields none twice.
 */
final class IndexedArrays {
    private static final int SLOW_COMPARISONS = 10_000_000;

    /** A row's indexed arrays, and their stored contents. */
    private static final class Held {
        final byte[] key;
        final byte[][] arrays;
        final byte[][] stored;
        int position;

        Held(byte[] key, byte[][] arrays) {
            this.key = key;
            this.arrays = arrays;
            stored = Arrays.stream(arrays).map(byte[]::clone).toArray(byte[][]::new);
        }

        boolean hasChanged() {
            for (int i = 0; i < arrays.length; i++) {
                if (!Arrays.equals(arrays[i], stored[i])) {
                    return true;
                }
            }
            return false;
        }
    }

    private final Consumer<String> warn;
    private final Set<IndexedField> fields;
    private final Map<ByteBuffer, Held> rows = new HashMap<>();
    private final List<Held> all = new ArrayList<>();
    private long lastScan;
    private int yielded; // that scan has yielded so many of the first rows
    private long comparisons;

    IndexedArrays(Consumer<String> warn, Set<IndexedField> fields) {
        this.warn = warn;
        this.fields = fields;
    }

    /** The command has read or stored this row. */
    void hold(byte[] key, Object row) {
        rows.computeIfAbsent(ByteBuffer.wrap(key), absent -> {
            var arrays = fields.stream().map(field -> field.valueIn(row)).filter(Objects::nonNull);
            var held = new Held(key, arrays.toArray(byte[][]::new));
            held.position = all.size();
            all.add(held);
            return held;
        });
    }

    /** The command has replaced or deleted this row. */
    void forget(byte[] key) {
        Held held = rows.remove(ByteBuffer.wrap(key));
        if (held != null) {
            if (held.position < yielded) {
                move(held, --yielded);
            }
            move(held, all.size() - 1);
            all.remove(held.position);
        }
    }

    private void move(Held held, int to) {
        Held other = all.set(to, held);
        all.set(held.position, other);
        other.position = held.position;
        held.position = to;
    }

    /** The keys of the rows to write back before a read. A scan that continues has a last key. */
    List<byte[]> changedKeys(long scan, byte[] lastKey) {
        List<byte[]> changed = new ArrayList<>();
        for (int i = lastKey == null ? 0 : pass(scan, lastKey); i < all.size(); i++) {
            if (all.get(i).hasChanged()) {
                changed.add(all.get(i).key);
            }
            if (++comparisons == SLOW_COMPARISONS) {
                warn.accept("its indexed byte[] is compared at each read of an index, which is"
                        + " slow. Split the work into commands of about 1,000 rows");
            }
        }
        return changed;
    }

    /** Returns how many rows the scan may skip. */
    private int pass(long scan, byte[] key) {
        if (scan != lastScan) {
            lastScan = scan;
            yielded = 0;
        }
        Held held = rows.get(ByteBuffer.wrap(key));
        if (held != null && held.position >= yielded) {
            move(held, yielded++);
        }
        return yielded;
    }
}
