package org.raftcs.service;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.UnaryOperator;

/** A value in a key or row that an index covers: the members that lead to it, and its class. */
record IndexedField(List<Shape.Member> path, Class<?> type) {
    /** Takes a name from a declaration, and "$key" or "$row". A tuple gives several values. */
    static List<IndexedField> find(Shape shape, String name, String whole) {
        List<String> names = List.of(name.split("\\.", -1));
        return find(shape, names, names.get(0).equals(whole) ? 1 : 0);
    }

    private static List<IndexedField> find(Shape shape, List<String> names, int depth) {
        List<IndexedField> found = new ArrayList<>();
        if (shape.raw() == Optional.class) {
            return find(shape.parts().get(0), names, depth);
        } else if (shape.raw().isRecord()) {
            List<Shape.Member> members = Shape.membersOf(shape.raw());
            for (int i = 0; i < members.size(); i++) {
                Shape.Member member = members.get(i);
                if (depth >= names.size() || isNamed(member, i, names.get(depth))) {
                    List<IndexedField> inner = find(member.shape(), names, depth + 1);
                    inner.forEach(field -> field.path.add(0, member));
                    found.addAll(inner);
                }
            }
        } else if (depth >= names.size()) {
            found.add(new IndexedField(new ArrayList<>(), shape.raw()));
        }
        return found;
    }

    private static boolean isNamed(Shape.Member member, int position, String name) {
        Renamed renamed = member.field().getAnnotation(Renamed.class);
        return name.equals(member.name())
                || name.equals(Integer.toString(position))
                || renamed != null && List.of(renamed.value()).contains(name);
    }

    private static Object unwrapped(Object value) {
        return value instanceof Optional<?> optional ? optional.orElse(null) : value;
    }

    /** Null if it is absent. */
    Object valueIn(Object row) {
        Object value = unwrapped(row);
        for (Shape.Member member : path) {
            value = value == null ? null : unwrapped(member.get(value));
        }
        return value;
    }

    /** Returns {@link #valueIn} for parsed rows, which runs no constructor. */
    UnaryOperator<Object> storedReader() {
        Shape shape = Shape.of(type);
        int[] positions = path.stream()
                .mapToInt(each -> Shape.membersOf(each.field().getDeclaringClass()).indexOf(each))
                .toArray();
        return parsed -> {
            Object value = parsed;
            for (int position : positions) {
                value = value == null ? null : ((List<?>) value).get(position);
            }
            value = value == null ? null : Decoder.BY_POSITION.value(shape, value);
            return value instanceof byte[] bytes ? bytes.clone() : value;
        };
    }

    /** Whether two values are equal in an index. */
    static boolean isSame(Object a, Object b) {
        return a instanceof BigDecimal first && b instanceof BigDecimal second
                ? first.compareTo(second) == 0
                : Objects.deepEquals(a, b);
    }
}
