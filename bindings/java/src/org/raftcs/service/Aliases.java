package org.raftcs.service;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.util.Collection;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.raftcs.internal.Packer.Pairs;

/**
 * Finds transient references to collections that a restore replaces. Reflection cannot look inside
 * the JDK's views, so this restores a spare instance and asks the garbage collector which of the
 * replaced collections are still reachable.
 */
final class Aliases {
    private Aliases() {}

    static List<String> warnings(StateMachine spare, Supplier<? extends StateMachine> factory) {
        if (!Refill.hasTransientReference(spare.getClass())) {
            return List.of();
        }
        Map<Reference<?>, String> replaced;
        try {
            replaced = restoreAndListReplaced(spare, factory);
        } catch (IllegalAccessException | RuntimeException error) {
            return unchecked("a trial restore fails with " + error);
        }
        if (replaced.isEmpty()) {
            return List.of();
        }
        Reference<?> garbage = new WeakReference<>(new Object());
        System.gc();
        if (!garbage.refersTo(null)) {
            return unchecked("this JVM ignores System.gc()");
        }
        replaced.keySet().removeIf(each -> each.refersTo(null));
        Reference.reachabilityFence(spare);
        return replaced.values().stream().distinct().sorted().map(Aliases::stale).toList();
    }

    private static String stale(String field) {
        return "a transient field refers to a part of the field '" + field + "' that a restore from"
                + " a snapshot replaces, so it is stale on a restored replica. Keep that collection"
                + " in a final field of its own, get the view at each use, or keep a copy";
    }

    private static List<String> unchecked(String reason) {
        return List.of("cannot check the transient fields, because " + reason + ". Make sure that"
                + " they refer to no collection in the state, except those in final fields");
    }

    /** A method of its own, so that no local variable keeps the replaced objects alive. */
    private static Map<Reference<?>, String> restoreAndListReplaced(
            StateMachine spare, Supplier<? extends StateMachine> factory)
            throws IllegalAccessException {
        Map<Object, String> originals = mutableParts(spare);
        mutableParts(factory.get()).keySet().forEach(originals::remove); // the static ones
        if (originals.isEmpty()) {
            return Map.of();
        }
        Pairs allFields = new StateCodec(spare).encode(spare, true);
        Object parsed = Wire.parse(Wire.encode(allFields), Wire.STATE_DEPTH_MAX);
        StateCodec.restore(spare, parsed, new Refill(spare, factory));
        mutableParts(spare).keySet().forEach(originals::remove);
        Map<Reference<?>, String> replaced = new HashMap<>();
        originals.forEach((part, field) -> replaced.put(new WeakReference<>(part), field));
        return replaced;
    }

    /** Maps each part to the name of its field. */
    private static Map<Object, String> mutableParts(StateMachine state) {
        Map<Object, String> parts = new IdentityHashMap<>();
        Shape.membersOf(state.getClass()).forEach(each -> add(each.get(state), each.name(), parts));
        return parts;
    }

    private static void add(Object value, String field, Map<Object, String> parts) {
        if (value instanceof Map<?, ?> map) {
            parts.put(map, field);
            for (Map.Entry<?, ?> entry : map.entrySet()) {
                parts.put(entry, field);
                add(entry.getValue(), field, parts);
            }
        } else if (value instanceof Collection<?> items) {
            parts.put(items, field);
            items.forEach(item -> add(item, field, parts));
        } else if (value instanceof byte[]) {
            parts.put(value, field);
        } else if (value instanceof Optional<?> optional) {
            optional.ifPresent(item -> add(item, field, parts));
        } else if (value instanceof Record) {
            Shape.membersOf(value.getClass()).forEach(each -> add(each.get(value), field, parts));
        }
    }
}
