package org.raftcs.service;

import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;

/** Named timers, ordered by deadline and then by the UTF-8 bytes of the name. */
final class Timers {
    private static final Comparator<String> BY_NAME =
            Comparator.comparing(Wire::utf8, Arrays::compareUnsigned);

    record Timer(long deadlineMs, String name) {}

    private final Map<String, Long> deadlinesMs = new HashMap<>();
    private final TreeSet<Timer> order =
            new TreeSet<>(
                    Comparator.comparingLong(Timer::deadlineMs)
                            .thenComparing(Timer::name, BY_NAME));

    void set(String name, long deadlineMs) {
        Wire.utf8(name); // fails now instead of in a snapshot
        cancel(name);
        deadlinesMs.put(name, deadlineMs);
        order.add(new Timer(deadlineMs, name));
    }

    void cancel(String name) {
        Long deadlineMs = deadlinesMs.remove(name);
        if (deadlineMs != null) {
            order.remove(new Timer(deadlineMs, name));
        }
    }

    /** Null if there is none. */
    Timer first() {
        return order.isEmpty() ? null : order.first();
    }

    Map<String, Long> byName() {
        Map<String, Long> sorted = new TreeMap<>(BY_NAME);
        sorted.putAll(deadlinesMs);
        return sorted;
    }
}
