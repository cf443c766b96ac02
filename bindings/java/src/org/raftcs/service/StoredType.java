package org.raftcs.service;

import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * Decodes the keys or the rows of a table, and finds indexed fields that a record changes when it
 * is read. An index has the stored value, so it would miss such a row.
 */
final class StoredType {
    private record Indexed(String index, String name, IndexedField field,
            UnaryOperator<Object> storedIn) {}

    private final Shape shape;
    private final Decoder decoder;
    private final Consumer<String> fail;
    private final List<Indexed> indexed = new ArrayList<>();

    StoredType(Shape shape, Consumer<String> warn, Consumer<String> fail) {
        this.shape = shape;
        this.fail = fail;
        decoder = Decoder.forRows(warn);
    }

    void addIndexed(String index, String name, IndexedField field) {
        if (!field.path().isEmpty()) { // only a record has code
            indexed.add(new Indexed(index, name, field, field.storedReader()));
        }
    }

    boolean isChecked() {
        return !indexed.isEmpty();
    }

    long skippedItems() {
        return decoder.skippedItems;
    }

    Object decode(Object parsed) {
        Object[] stored = new Object[indexed.size()];
        for (int i = 0; i < stored.length; i++) {
            stored[i] = indexed.get(i).storedIn.apply(parsed);
        }
        Object read = decoder.value(shape, parsed);
        for (int i = 0; i < stored.length; i++) {
            Indexed each = indexed.get(i);
            if (!IndexedField.isSame(stored[i], each.field.valueIn(read))) {
                fail.accept("field '" + each.name + "' is read as another value than the stored"
                        + " one in index '" + each.index + "'");
            }
        }
        return read;
    }
}
