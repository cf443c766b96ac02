package org.raftcs;

import java.time.Duration;
import java.util.List;
import org.raftcs.internal.Unpacker;

/**
 * A job that was delivered to a worker.
 *
 * @param id its id in the service
 * @param attempt how often it was delivered
 * @param visibility how long this worker holds it without {@link WorkQueue#extend}
 */
public record Job(String queue, long id, long attempt, byte[] payload, Duration visibility) {
    /** Decodes {@code ["job", queue, id, attempt, payload, visibility]}, or returns null. */
    static Job of(Request request) {
        List<Object> row = Unpacker.items(request.data());
        if (row.size() < 6 || !Told.text(row.get(0)).equals("job")) {
            return null;
        }
        return new Job(
                Told.text(row.get(1)),
                (long) row.get(2),
                (long) row.get(3),
                (byte[]) row.get(4),
                Duration.ofMillis((long) row.get(5)));
    }
}
