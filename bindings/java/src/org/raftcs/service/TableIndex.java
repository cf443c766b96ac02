package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.raftcs.internal.Packer.Encoded;

/** An index of one instance's table. The library validates and maintains it. */
final class TableIndex<K, V> implements Table.UniqueIndex<K, V> {
    private final Table<K, V> table;
    private final boolean isUnique;
    private final List<String> fields;
    private String name; // null until it is bound
    private int number;

    TableIndex(Table<K, V> table, boolean isUnique, String... fields) {
        this.table = table;
        this.isUnique = isUnique;
        this.fields = List.of(fields);
        Wire.require(
                fields.length > 0 && this.fields.stream().allMatch(f -> f.matches("[\\w$.]+")),
                "an index cannot have the fields " + this.fields + ". Pass each name as an"
                        + " argument, as in index(\"state\", \"address.city\")");
    }

    /** Binds the index in a field after the service's tables, and returns its declaration. */
    static String bind(TableService service, Field field, int number) {
        String name = field.getName();
        field.setAccessible(true);
        if (!(new Shape.Member(name, null, field).get(service) instanceof TableIndex<?, ?> index)
                || Modifier.isStatic(field.getModifiers())
                || index.name != null
                || !index.table.belongsTo(service)) {
            throw new IllegalArgumentException("the index '" + name + "' must not be static, and"
                    + " needs its own call of index() or uniqueIndex() on a table of this service");
        }
        index.name = name;
        index.number = number;
        index.fields.forEach(each -> index.table.addIndexedField(name, each));
        return name + (index.isUnique ? ": unique index " : ": index ") + index.table.name()
                + "(" + String.join(", ", index.fields) + ")";
    }

    int number() {
        if (name == null) {
            throw new IllegalStateException("this index is not declared. Assign it to a final field"
                    + " of type Table.Index, and use it only inside the service's methods");
        }
        return number;
    }

    /** Encodes the leading fields, which the key of a row may follow. */
    byte[] encode(Object... given) {
        List<Object> values = new ArrayList<>();
        try {
            for (Object each : given == null ? new Object[1] : given) {
                Wire.require(each != null, "it is null. Pass Optional.empty() for an absent field");
                Object value = each instanceof Optional<?> optional ? optional.orElse(null) : each;
                values.add(value == null ? null : new Encoded(Encoder.key(value)));
            }
        } catch (IllegalArgumentException wrong) {
            throw new IllegalArgumentException("a value of " + this + ": " + wrong.getMessage());
        }
        return Wire.encode(values);
    }

    @Override
    public Table<K, V>.Range scan() {
        return table.scanBy(this);
    }

    @Override
    public Map.Entry<K, V> get(Object... values) {
        return table.findBy(this, encode(values));
    }

    @Override
    public String toString() {
        return name == null ? "an index" : "index '" + name + "'";
    }
}
