package org.raftcs;

import java.util.Arrays;
import java.util.List;

/**
 * One page of a range of keys.
 *
 * @param next the start of the next page, or null
 */
record Page(List<Entry<byte[], byte[]>> entries, byte[] next) {
    /** Decodes {@code [more, [[key, value, version], ...]]}. */
    static Page of(List<Object> answer) {
        List<Entry<byte[], byte[]>> entries =
                ((List<?>) answer.get(1)).stream().map(row -> entryOf((List<?>) row)).toList();
        boolean hasMore = (boolean) answer.get(0) && !entries.isEmpty();
        return new Page(
                entries, hasMore ? endOf(entries.get(entries.size() - 1).key(), false) : null);
    }

    private static Entry<byte[], byte[]> entryOf(List<?> row) {
        return new Entry<>((byte[]) row.get(0), (byte[]) row.get(1), (long) row.get(2));
    }

    /** Returns the first key after this key or prefix, or null if there is none. */
    static byte[] endOf(byte[] key, boolean isPrefix) {
        if (!isPrefix) {
            return Arrays.copyOf(key, key.length + 1);
        }
        int last = key.length - 1;
        while (last >= 0 && key[last] == (byte) 0xff) {
            last--;
        }
        if (last < 0) {
            return null;
        }
        byte[] end = Arrays.copyOf(key, last + 1);
        end[last]++;
        return end;
    }
}
