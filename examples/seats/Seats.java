import java.util.*;
import org.raftcs.service.*;

/** Seat reservations: a hold expires unless it is confirmed, and its client is notified. */
@Service("org.example.seats")
public interface Seats {
    @Command({"seat", "who", "ms"})
    long hold(String seat, String who, long ms);

    @Command("seat")
    void confirm(String seat);

    @Query("seat")
    Optional<String> owner(String seat);

    final class State extends StateMachine implements Seats {
        private record Holder(String who, long session) {}

        private final Map<String, Holder> held = new TreeMap<>();

        @Override
        public long hold(String seat, String who, long ms) {
            if (held.putIfAbsent(seat, new Holder(who, context().session())) != null) {
                throw new Refused(1, "taken");
            }
            context().after(ms, seat);
            return context().index();
        }

        @Override
        public void confirm(String seat) {
            if (!held.containsKey(seat)) {
                throw new Refused(2, "not held");
            }
            context().cancel(seat);
        }

        @Override
        public Optional<String> owner(String seat) {
            return Optional.ofNullable(held.get(seat)).map(Holder::who);
        }

        @Override
        public void onTimer(String seat) {
            Holder holder = Objects.requireNonNull(held.remove(seat), "unknown timer " + seat);
            context().push(holder.session(), "expired", seat);
        }
    }

    /** Started by the script seats.run. */
    static void main(String[] arguments) {
        Services.serve(arguments, ServiceType.of(Seats.class, State::new));
    }
}
