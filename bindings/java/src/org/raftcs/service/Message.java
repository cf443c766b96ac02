package org.raftcs.service;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The array [name, field...] of calls, pushes and the plugin protocol. */
record Message(String name, List<?> fields) {
    /** The name is empty if the payload is something else. */
    static Message parse(byte[] payload) {
        try {
            List<?> items = Wire.as(List.class, Wire.parse(payload, Wire.CALL_DEPTH_MAX));
            Wire.require(!items.isEmpty(), "a call has no name");
            return new Message(Wire.text(items.get(0)), items.subList(1, items.size()));
        } catch (IllegalArgumentException malformed) {
            return new Message("", List.of());
        }
    }

    static byte[] encode(Encoder encoder, String name, Object[] values) {
        List<Object> items = new ArrayList<>(List.of(name));
        Collections.addAll(items, values);
        return Wire.encode(encoder.value(items));
    }
}
