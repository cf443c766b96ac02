package org.raftcs.service;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Finds the rows of one table whose indexed byte[] a command has changed in place. No other indexed
 * field can change so, because records are immutable.
 *
 * <p>Only a comparison reveals such a change. To keep the cost linear, a command that has used up
 * its budget compares only its recent rows. A change to an older row then fails the call, because a
 * read of an index may have missed it.
 */
final class IndexedArrays {
    private static final int COMPARISONS_MAX = 2_000_000;
    private static final int RECENT_ROWS = 64;

    /** A row's indexed arrays, and their stored contents. */
    private static final class Held {
        final byte[] key;
        final byte[][] arrays;
        final byte[][] stored;
        long comparedAt; // the value of `reads`

        Held(byte[] key, byte[][] arrays) {
            this.key = key;
            this.arrays = arrays;
            stored = Arrays.stream(arrays).map(byte[]::clone).toArray(byte[][]::new);
        }

        boolean hasChanged() {
            return !Arrays.deepEquals(arrays, stored);
        }
    }

    private final String table;
    private final Set<List<Shape.Member>> paths;
    private final Map<ByteBuffer, Held> rows = new HashMap<>();
    private final Set<Held> recent = new LinkedHashSet<>(); // oldest first
    private long reads;
    private long comparisons;
    private boolean hasMissedChange;

    IndexedArrays(String table, Set<List<Shape.Member>> paths) {
        this.table = table;
        this.paths = paths;
    }

    /** The paths from a row to the arrays in one field of an index. */
    static List<List<Shape.Member>> pathsOf(Shape row, String field) {
        List<String> names = List.of(field.split("\\.", -1));
        return pathsOf(row, names, names.get(0).equals("$row") ? 1 : 0);
    }

    private static List<List<Shape.Member>> pathsOf(Shape shape, List<String> names, int depth) {
        List<List<Shape.Member>> found = new ArrayList<>();
        if (shape.raw() == Optional.class) {
            return pathsOf(shape.parts().get(0), names, depth);
        } else if (shape.raw() == byte[].class && depth >= names.size()) {
            found.add(new ArrayList<>());
        } else if (shape.raw().isRecord()) {
            List<Shape.Member> members = Shape.membersOf(shape.raw());
            for (int i = 0; i < members.size(); i++) {
                Shape.Member member = members.get(i);
                if (depth >= names.size() || isNamed(member, i, names.get(depth))) {
                    List<List<Shape.Member>> inner = pathsOf(member.shape(), names, depth + 1);
                    inner.forEach(path -> path.add(0, member));
                    found.addAll(inner);
                }
            }
        }
        return found;
    }

    private static boolean isNamed(Shape.Member member, int position, String name) {
        Renamed renamed = member.field().getAnnotation(Renamed.class);
        return name.equals(member.name())
                || name.equals(Integer.toString(position))
                || renamed != null && List.of(renamed.value()).contains(name);
    }

    private static byte[] arrayAt(Object row, List<Shape.Member> path) {
        Object value = row instanceof Optional<?> optional ? optional.orElse(null) : row;
        if (value == null) {
            return new byte[0];
        }
        return path.isEmpty()
                ? (byte[]) value
                : arrayAt(path.get(0).get(value), path.subList(1, path.size()));
    }

    /** The command has read or stored this row. */
    void hold(byte[] key, Object row) {
        Held held = release(key);
        if (held == null) {
            held = new Held(key, paths.stream().map(p -> arrayAt(row, p)).toArray(byte[][]::new));
        }
        held.comparedAt = reads;
        rows.put(ByteBuffer.wrap(key), held);
        recent.add(held);
    }

    /** The command has replaced or deleted this row. */
    void forget(byte[] key) {
        release(key);
    }

    private Held release(byte[] key) {
        Held held = rows.remove(ByteBuffer.wrap(key));
        if (held != null) {
            recent.remove(held);
            hasMissedChange |= wasMissed(held);
        }
        return held;
    }

    private boolean wasMissed(Held held) {
        return held.comparedAt != reads && held.hasChanged();
    }

    /** The keys of the rows to write back before an index is read. */
    List<byte[]> changedKeys() {
        reads++;
        comparisons += recent.size();
        List<byte[]> changed = new ArrayList<>();
        for (var each = recent.iterator(); each.hasNext(); ) {
            Held held = each.next();
            held.comparedAt = reads;
            if (held.hasChanged()) {
                changed.add(held.key);
            }
            if (comparisons > COMPARISONS_MAX && recent.size() > RECENT_ROWS) {
                each.remove();
            }
        }
        return changed;
    }

    /** Runs after the method, so that the method cannot catch the error. */
    void check() {
        if (hasMissedChange || rows.values().stream().anyMatch(this::wasMissed)) {
            throw new IllegalStateException("an indexed byte[] of table '" + table + "' was changed"
                    + " in place, and a read of an index may have missed that, because the command"
                    + " holds too many rows to compare. Store a row with a new array instead");
        }
    }
}
