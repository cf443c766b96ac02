package org.raftcs;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;

/** A change as the service reports it, before its key and value are decoded. */
record Told(Change.Event event, byte[] key, byte[] value, long version) {
    /** Decodes {@code [event, key, value, version]}. It is empty for another kind of push. */
    static Optional<Told> of(List<Object> row) {
        if (row.size() < 3 || !(row.get(1) instanceof byte[] key)) {
            return Optional.empty();
        }
        return switch (text(row.get(0))) {
            case "put" -> told(Change.Event.PUT, key, row);
            case "del" -> told(Change.Event.DELETE, key, row);
            case "lost" -> Optional.of(lost(key));
            default -> Optional.empty();
        };
    }

    private static Optional<Told> told(Change.Event event, byte[] key, List<Object> row) {
        byte[] value = event == Change.Event.PUT ? (byte[]) row.get(2) : null;
        return Optional.of(new Told(event, key, value, (long) row.get(3)));
    }

    static Told lost(byte[] key) {
        return new Told(Change.Event.LOST, key, null, 0);
    }

    static String text(Object word) {
        return word instanceof byte[] bytes
                ? new String(bytes, StandardCharsets.UTF_8)
                : String.valueOf(word);
    }

    <K, V> Change<K, V> decoded(Kv<K, V> kv) {
        Optional<V> found = Optional.ofNullable(value).map(kv.values()::decode);
        return new Change<>(event, kv.keys().decode(key), found, version);
    }
}
