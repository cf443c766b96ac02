package org.raftcs.service;

import java.lang.reflect.Field;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import org.raftcs.internal.Packer.Encoded;
import org.raftcs.internal.Packer.Pairs;

/** The fields of an automatic snapshot, and the defaults that are stored with them. */
final class StateCodec {
    private final Map<String, byte[]> initial = new HashMap<>();
    private final Set<String> inAccessOrder = new HashSet<>();
    private final StateMachine spare; // gets no commands
    private final Set<String> shared = new HashSet<>(); // its fields that have changed anyway

    /** Runs before any command, because a field may start as a static map that commands change. */
    StateCodec(StateMachine fresh) {
        spare = fresh;
        for (Shape.Member member : Shape.membersOf(fresh.getClass())) {
            if (Encoder.isInAccessOrder(member.get(fresh))) {
                inAccessOrder.add(member.name());
            }
            initial.put(member.name(), alone(member, fresh, false));
        }
    }

    /** Reports each field once whose initial value is shared, and has changed. */
    List<String> newWarnings() {
        List<String> warnings = new ArrayList<>();
        for (Shape.Member member : Shape.membersOf(spare.getClass())) {
            if (!shared.contains(member.name()) && hasChangedInSpare(member)) {
                shared.add(member.name());
                warnings.add("the initial value of the field '" + member.name() + "' is shared,"
                        + " and has changed. A restore from a snapshot sets only the field, so"
                        + " other references to that value are stale on a restored replica. Copy"
                        + " the value in the constructor");
            }
        }
        return warnings;
    }

    private boolean hasChangedInSpare(Shape.Member member) {
        try {
            return !Arrays.equals(alone(member, spare, false), initial.get(member.name()));
        } catch (RuntimeException error) {
            return true; // the value could be encoded at the start
        }
    }

    /** Changes with the names of the fields, as the digest of an equal state does. */
    static int layoutHash(Class<?> type) {
        return Shape.membersOf(type).stream().map(Shape.Member::name).toList().hashCode();
    }

    private byte[] alone(Shape.Member member, StateMachine state, boolean isWhole) {
        return encoded(Encoder.forState(isWhole), member, state);
    }

    private byte[] encoded(Encoder encoder, Shape.Member member, StateMachine state) {
        try {
            return Wire.encodeField(
                    encoder.field(member.checked(state), inAccessOrder.contains(member.name())));
        } catch (IllegalArgumentException refusal) {
            throw new IllegalArgumentException(
                    "cannot snapshot the field '" + member.name() + "': " + refusal.getMessage());
        }
    }

    /** A digest covers all fields, so that it does not depend on their defaults. */
    Pairs encode(StateMachine state, boolean isForDigest) {
        Encoder encoder = Encoder.forState(false);
        List<Object> written = new ArrayList<>();
        List<Object> defaults = new ArrayList<>();
        for (Shape.Member member : Shape.membersOf(state.getClass())) {
            byte[] now = encoded(encoder, member, state);
            if (!isForDigest && Arrays.equals(now, initial.get(member.name()))) {
                Collections.addAll(defaults, member.name(), alone(member, state, true));
            } else {
                Collections.addAll(written, member.name(), new Encoded(now));
            }
        }
        if (defaults.isEmpty()) {
            return new Pairs(written);
        } else if (written.isEmpty()) {
            String name = firstDeclared(state.getClass());
            Collections.addAll(written, name, new Encoded(initial.get(name)));
        }
        // The defaults go under a repeated key, which release 0.4 skips.
        written.addAll(0, List.of(written.get(0), Wire.encode(new Pairs(defaults))));
        return new Pairs(written);
    }

    private String firstDeclared(Class<?> type) {
        return Arrays.stream(type.getDeclaredFields())
                .map(Field::getName)
                .filter(initial::containsKey)
                .findFirst()
                .orElseGet(() -> firstDeclared(type.getSuperclass()));
    }

    /** Gives a new instance the fields that encode() wrote. */
    static void restore(StateMachine fresh, Object parsed, Refill refill)
            throws IllegalAccessException {
        List<?> items = Wire.as(Pairs.class, parsed).items();
        Map<String, Object> defaults =
                items.size() > 2 && Objects.deepEquals(items.get(0), items.get(2))
                        ? Decoder.byName(parse(items.get(1)))
                        : Map.of();
        Map<String, Object> given = Decoder.byName(parsed);
        given.keySet().removeAll(defaults.keySet());
        Decoder decoder = new Decoder(new Constants(fresh.getClass()));
        for (Shape.Member member : Shape.membersOf(fresh.getClass())) {
            Object stored = defaults.get(member.name());
            if (stored != null && !isOwnDefault(parse(stored), member.get(fresh))) {
                given.put(member.name(), parse(stored));
            }
            if (given.containsKey(member.name())) {
                Object value = decoder.value(member.shape(), given.remove(member.name()));
                Object own = member.get(fresh);
                Object ordered = inOrderOf(own, value);
                Object wanted = member.isFinal() ? refill.merge(own, ordered) : ordered;
                // From Java 26 on, the JVM warns when reflection sets a final field.
                boolean isScalar = member.shape().parts().isEmpty() && !(own instanceof Record);
                if (wanted != own && !(isScalar && Objects.equals(wanted, own))) {
                    member.field().set(fresh, wanted);
                }
            }
        }
        Decoder.refuseUnknown(given, fresh.getClass());
    }

    private static Object parse(Object bytes) {
        return Wire.parse(Wire.as(byte[].class, bytes), Wire.STATE_DEPTH_MAX);
    }

    private static Object inOrderOf(Object initial, Object value) {
        if (!(value instanceof LinkedHashMap<?, ?> map) || !Encoder.isInAccessOrder(initial)) {
            return value;
        }
        Map<Object, Object> ordered = new LinkedHashMap<>(16, 0.75f, true);
        ordered.putAll(map);
        return ordered;
    }

    private static boolean isOwnDefault(Object stored, Object own) {
        try {
            Object whole = Encoder.forState(true).field(own, Encoder.isInAccessOrder(own));
            return agrees(stored, parse(Wire.encode(whole)));
        } catch (IllegalArgumentException unsupported) {
            return false; // possible in a service that now writes its own snapshots
        }
    }

    private static boolean isRecord(Object parsed) {
        return parsed instanceof Pairs pairs
                && !pairs.items().isEmpty()
                && Objects.deepEquals(pairs.items().get(0), Wire.utf8(Encoder.RECORD_MARK));
    }

    /** Whether two parsed defaults are equal, apart from fields that only one build has. */
    private static boolean agrees(Object stored, Object own) {
        if (isRecord(stored) && isRecord(own)) {
            Map<String, Object> fields = Decoder.byName(own);
            return Decoder.byName(stored).entrySet().stream()
                    .filter(field -> fields.containsKey(field.getKey()))
                    .allMatch(field -> agrees(field.getValue(), fields.get(field.getKey())));
        } else if (stored instanceof Pairs a && own instanceof Pairs b) {
            return agrees(a.items(), b.items());
        } else if (stored instanceof List<?> a && own instanceof List<?> b) {
            return a.size() == b.size()
                    && IntStream.range(0, a.size()).allMatch(i -> agrees(a.get(i), b.get(i)));
        }
        return Objects.deepEquals(stored, own);
    }
}
