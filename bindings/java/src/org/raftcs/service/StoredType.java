package org.raftcs.service;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/**
 * Decodes the keys or the rows of a table, and finds indexed fields that a record changes when it
 * is read. An index has the stored value, so it would miss such a row. It checks only what
 * {@link RecordCode} cannot: arrays, which can change in place, and records without a class file.
 */
final class StoredType {
    private record Indexed(String index, String name, IndexedField field) {}

    private static final int SAMPLE_COUNT = 200;

    /** The fields of a record that no sample changes. Each instance of a service asks again. */
    private static final ClassValue<Set<IndexedField>> PROBED =
            new ClassValue<>() {
                @Override
                protected Set<IndexedField> computeValue(Class<?> type) {
                    return ConcurrentHashMap.newKeySet();
                }
            };

    private final Shape shape;
    private final Decoder decoder;
    private final Consumer<String> fail;
    private final List<Indexed> indexed = new ArrayList<>();

    StoredType(Shape shape, Consumer<String> warn, Consumer<String> fail) {
        this.shape = shape;
        this.fail = fail;
        decoder = Decoder.forRows(warn);
    }

    /** Throws an IllegalArgumentException if reading a sample changes the field. */
    void addIndexed(String index, String name, IndexedField field) {
        if (field.path().stream()
                .allMatch(each -> field.type() != byte[].class && RecordCode.isReadable(each))) {
            return;
        }
        Set<IndexedField> probed = PROBED.get(field.path().get(0).field().getDeclaringClass());
        Wire.require(
                probed.contains(field) || !changesASample(field),
                "index '" + index + "' cannot have the field '" + name + "': a constructor changes"
                        + " it when it is read, so the index would miss rows. Compute the field in"
                        + " a factory method instead");
        probed.add(field);
        indexed.add(new Indexed(index, name, field));
    }

    boolean isChecked() {
        return !indexed.isEmpty();
    }

    private boolean changesASample(IndexedField field) {
        Samples samples = new Samples();
        for (int i = 0; i < SAMPLE_COUNT; i++) {
            try {
                Object parsed = samples.next(shape);
                Object stored = field.storedIn(parsed);
                Object read = Decoder.BY_POSITION.value(shape, parsed);
                if (!IndexedField.isSame(stored, field.valueIn(read))) {
                    return true;
                }
            } catch (RuntimeException | AssertionError rejected) {
                // A record may reject any sample.
            }
        }
        return false;
    }

    private List<Object> storedValues(Object parsed) {
        return indexed.stream().map(each -> each.field.storedIn(parsed)).toList();
    }

    Object decode(Object parsed) {
        List<Object> stored = isChecked() ? storedValues(parsed) : List.of();
        Object read = decoder.value(shape, parsed);
        for (int i = 0; i < stored.size(); i++) {
            Indexed each = indexed.get(i);
            if (!IndexedField.isSame(stored.get(i), each.field.valueIn(read))) {
                fail.accept("field '" + each.name + "' is read as another value than the stored"
                        + " one in index '" + each.index + "'");
            }
        }
        return read;
    }
}
