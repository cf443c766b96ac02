package org.raftcs.service;

import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.function.Consumer;

/**
 * Compares a value with what a later call would read. A table stores neither a collection's class
 * nor its comparator, and each read runs the constructors of records again.
 */
final class ReadBack {
    private static final String CHANGED =
            "a record's constructor would change it at each read. Compute the value in a factory"
                    + " method, and store only values that the constructor keeps";
    private static final String RESTORE = "Rebuild the collection in the record's constructor";

    @SuppressWarnings("serial")
    private static final class Changed extends IllegalArgumentException {
        Changed(String text) {
            super(text);
        }
    }

    private final Consumer<String> warn;
    private final List<String> path = new ArrayList<>();
    private Changed derived; // in a record whose collections may have changed since it was made

    private ReadBack(Consumer<String> warn) {
        this.warn = warn;
    }

    /**
     * Throws an IllegalArgumentException if data would be lost, and warns if it might be. Returns
     * what a later call would read.
     */
    static Object check(Shape shape, Object given, byte[] byPosition, Consumer<String> warn) {
        Object read = decoded(shape, byPosition);
        ReadBack check = new ReadBack(warn);
        check.compare(shape, given, read);
        if (check.derived != null) {
            // A constructor that sorts or sums a list changes nothing when it runs once more.
            ReadBack again = new ReadBack(text -> {});
            again.compare(shape, read, decoded(shape, encoded(read).array()));
            if (again.derived != null) {
                throw again.derived;
            }
            warn.accept(check.derived.getMessage());
        }
        return read;
    }

    static boolean isStoredAlike(Object a, Object b) {
        return a == null || b == null ? a == b : a.equals(b) || encoded(a).equals(encoded(b));
    }

    private static Object decoded(Shape shape, byte[] byPosition) {
        return Decoder.BY_POSITION.value(shape, Wire.parse(byPosition, Wire.CALL_DEPTH_MAX));
    }

    private String located(String problem) {
        return path.isEmpty() ? problem : "field '" + String.join(".", path) + "': " + problem;
    }

    private void require(boolean condition, String problem) {
        if (!condition) {
            throw new IllegalArgumentException(located(problem));
        }
    }

    private void requireKept(boolean isEqual) {
        if (!isEqual) {
            throw new Changed(located(CHANGED));
        }
    }

    private static ByteBuffer encoded(Object value) {
        return ByteBuffer.wrap(Wire.encode(Encoder.BY_POSITION.value(value)));
    }

    /** A record's own equals() may skip fields, and compares arrays by identity. */
    private void compare(Shape shape, Object given, Object read) {
        requireKept(read != null);
        switch (shape.kind()) {
            case "record" -> {
                require(given.getClass() == shape.raw(), "it is not of the declared class");
                for (Shape.Member member : Shape.membersOf(shape.raw())) {
                    path.add(member.name());
                    try {
                        compare(member.shape(), member.get(given), member.get(read));
                    } catch (Changed changed) {
                        if (!shape.isMutable()) {
                            throw changed;
                        }
                        derived = changed;
                    } finally {
                        path.remove(path.size() - 1);
                    }
                }
            }
            case "optional" -> {
                Optional<?> other = (Optional<?>) read;
                requireKept(((Optional<?>) given).isPresent() == other.isPresent());
                if (other.isPresent()) {
                    compare(shape.parts().get(0), ((Optional<?>) given).get(), other.get());
                }
            }
            case "list" -> compareLists(shape, (List<?>) given, (List<?>) read);
            case "map" -> compareMaps(shape, (Map<?, ?>) given, (Map<?, ?>) read);
            case "set" -> compareSets(shape, (Set<?>) given, (Set<?>) read);
            default -> requireKept(isStoredAlike(given, read));
        }
    }

    private void compareLists(Shape shape, List<?> given, List<?> read) {
        checkClass(given, read);
        requireKept(given.size() == read.size());
        Iterator<?> other = read.iterator();
        given.forEach(item -> compare(shape.parts().get(0), item, other.next()));
    }

    private void compareMaps(Shape shape, Map<?, ?> given, Map<?, ?> read) {
        checkClass(given, read);
        if (given instanceof SortedMap) {
            checkOrder(orderOf(given), orderOf(read), given.keySet(), read.keySet());
        } else if (Encoder.isInAccessOrder(given)) {
            require(Encoder.isInAccessOrder(read),
                    "the map would be read back without its access order. " + RESTORE);
        }
        requireKept(given.size() == read.size());
        Map<ByteBuffer, Object> byKey = new HashMap<>();
        read.forEach((key, item) -> byKey.put(encoded(key), item));
        given.forEach((key, item) -> compare(shape.parts().get(1), item, byKey.get(encoded(key))));
    }

    private void compareSets(Shape shape, Set<?> given, Set<?> read) {
        checkClass(given, read);
        if (given instanceof SortedSet) {
            checkOrder(orderOf(given), orderOf(read), given, read);
        } else if (given.getClass() == LinkedHashSet.class || shape.raw() == LinkedHashSet.class) {
            warn.accept(located("a LinkedHashSet is read back in key order. Use a List if the order"
                    + " of insertion matters, and otherwise a HashSet in a field of type Set"));
        }
        requireKept(encoded(given).equals(encoded(read)));
    }

    /** Null unless the collection is sorted. */
    private static Comparator<?> orderOf(Object all) {
        Comparator<?> order;
        if (all instanceof SortedMap<?, ?> map) {
            order = map.comparator();
        } else if (all instanceof SortedSet<?> set) {
            order = set.comparator();
        } else {
            return null;
        }
        return order != null ? order : Comparator.naturalOrder();
    }

    /** An unknown comparator may be the natural order, until its items show otherwise. */
    private void checkOrder(
            Comparator<?> wanted, Comparator<?> found, Collection<?> given, Collection<?> read) {
        if (found == null) {
            warn.accept(located("the collection is read back as one that does not sort its items."
                    + " If the order matters, declare a SortedMap or a SortedSet"));
        } else if (!wanted.equals(found)) {
            String lost = "a table does not store a comparator. " + RESTORE;
            require(encoded(List.copyOf(given)).equals(encoded(List.copyOf(read))), lost);
            if (found.equals(Comparator.naturalOrder())) {
                require(!wanted.equals(Comparator.reverseOrder()), lost);
                require(!wanted.equals(String.CASE_INSENSITIVE_ORDER), lost);
                warn.accept(located(lost));
            }
        }
    }

    /** Finds a user's subclass of a JDK collection, such as a map that evicts entries. */
    private void checkClass(Object given, Object read) {
        Class<?> type = given.getClass();
        Class<?> base = type.getSuperclass();
        if (type != read.getClass()
                && type.getClassLoader() != null
                && base.getPackageName().equals("java.util")
                && !Encoder.behavesAs(type, base)) {
            String lost = "only the items of " + type.getName()
                    + " are stored, without its own fields and methods. Use a record";
            // The fields of a subclass of AbstractList or the like may just hold its items.
            require(Modifier.isAbstract(base.getModifiers())
                            || Arrays.stream(type.getDeclaredFields()).noneMatch(ReadBack::isState),
                    lost + ", or make its fields transient");
            warn.accept(located(lost));
        }
    }

    private static boolean isState(Field field) {
        return !field.isSynthetic()
                && (field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) == 0;
    }
}
