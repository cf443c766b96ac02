package org.raftcs.service;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** A value in a row that an index covers: the members that lead to it, and its class. */
record IndexedField(List<Shape.Member> path, Class<?> type) {
    /** Takes a name from a declaration. A tuple gives several values, and a part of a key none. */
    static List<IndexedField> find(Shape row, String name) {
        List<String> names = List.of(name.split("\\.", -1));
        return find(row, names, names.get(0).equals("$row") ? 1 : 0);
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
}
