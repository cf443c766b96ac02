package org.raftcs.service;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/** A snapshot preserves what code can observe, or refuses the state. */
final class StateTest {
    private enum Colour { RED }

    private record Tree(int size, Optional<Colour> colour, List<Tree> children) {}

    private static final class State extends StateMachine {
        Map<Long, String> ordered = new LinkedHashMap<>();
        Map<Long, String> sorted;
        Set<String> names;
        Tree tree;
        String label = "none";
        double real;

        @Override
        public String toString() {
            return Arrays.asList(ordered, sorted, names, tree, label, real).toString();
        }
    }

    private static State restored(State state) throws IllegalAccessException {
        byte[] snapshot = Wire.encode(Encoder.forState().changedFields(state, new State()));
        State copy = new State();
        Decoder.restoreFields(copy, Wire.parse(snapshot, Wire.STATE_DEPTH_MAX));
        return copy;
    }

    private static void expectRefusal(State state, String words) throws IllegalAccessException {
        try {
            throw new AssertionError("restored " + restored(state));
        } catch (IllegalArgumentException refusal) {
            Wire.require(refusal.getMessage().contains(words), refusal.getMessage());
        }
    }

    public static void main(String[] arguments) throws IllegalAccessException {
        State state = new State();
        for (long key : new long[] {Long.MAX_VALUE, -129, 65_536, -128, Long.MIN_VALUE, 255}) {
            state.ordered.put(key, null);
        }
        state.sorted = new TreeMap<>(state.ordered);
        state.names = new TreeSet<>(Set.of("b"));
        state.tree = new Tree(1, Optional.of(Colour.RED), new ArrayList<>());
        state.tree.children().add(new Tree(0, Optional.empty(), null));
        state.label = null;
        state.real = -0.0;
        State copy = restored(state);
        for (State each : List.of(state, copy)) {
            each.ordered.put(0L, "last");
            each.sorted.put(0L, "middle");
            each.names.add("a");
        }
        Wire.require(copy.toString().equals(state.toString()), copy + " differs from " + state);
        state.sorted = state.ordered;
        expectRefusal(state, "occurs twice");
        state.sorted = new HashMap<>();
        expectRefusal(state, "change the order");
    }
}
