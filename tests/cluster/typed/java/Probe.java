import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.raftcs.service.Command;
import org.raftcs.service.Query;
import org.raftcs.service.Refused;
import org.raftcs.service.Service;
import org.raftcs.service.ServiceType;
import org.raftcs.service.Services;
import org.raftcs.service.StateMachine;

/** The services of probe.hpp in Java. */
@Service("org.test.probe")
interface Probe {
    record Guest(String name, Optional<Long> age) {}

    record Sample(boolean flag, double real, byte[] blob, Map<Long, List<Guest>> rooms) {}

    @Command("n") long add(long n);
    @Command("path") long risky(String path);
    @Command("code") void refuse(long code);
    @Command(value = "x", subscription = true) double square(double x);
    @Command(value = "size", subscription = true) byte[] zeros(long size);
    @Command({"name", "ms"}) void alarm(String name, Optional<Long> ms);
    @Command(value = "text", since = 2) void relabel(String text);
    @Query("sample") Sample echo(Sample sample);
    @Query long get();
    @Query List<String> history();

    final class State extends StateMachine implements Probe {
        private long total;
        private final List<String> events = new ArrayList<>();
        private String label = "none";

        public long add(long n) {
            if (n < 0 || n > 1_000_000) {
                throw new Refused(7, "out of range");
            }
            return total += n;
        }

        public long risky(String path) {
            total += 1000;
            if (new File(path).exists()) {
                throw new IllegalStateException("half done");
            }
            return total;
        }

        public void alarm(String name, Optional<Long> ms) {
            ms.ifPresentOrElse(delay -> context().after(delay, name), () -> context().cancel(name));
        }

        public void refuse(long code) { throw new Refused((int) code, "no"); }
        public double square(double x) { return x * x; }
        public byte[] zeros(long size) { return new byte[(int) size]; }
        public void relabel(String text) { label = text; }
        public Sample echo(Sample sample) { return sample; }
        public long get() { return total; }
        public List<String> history() { return events; }
        public void onTimer(String name) { context().push(3, "rang", name, context().nowMs()); }
        public void onSessionStart() { events.add(context().session() + "+"); }
        public void onSessionEnd() { events.add(context().session() + "-"); }
        public void onIndexJump(long index) { total = index; }
    }

    @Service(value = "org.test.tape", snapshotVersion = 2, earlyReplies = true)
    interface Tape {
        @Command("more") void append(String more);
    }

    final class TapeState extends StateMachine implements Tape {
        private String text = "";

        public void append(String more) { text += more; }

        public void writeSnapshot(OutputStream out) throws IOException {
            byte[] raw = text.getBytes(StandardCharsets.UTF_8);
            out.write(ByteBuffer.allocate(8).putLong(Long.reverseBytes(raw.length)).array());
            out.write(raw);
        }

        public void readSnapshot(InputStream in, int snapshotVersion) throws IOException {
            in.skipNBytes(8);
            text = new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }

    static void main(String[] arguments) {
        ServiceType probe = ServiceType.of(Probe.class, State::new);
        Services.serve(arguments, probe, ServiceType.of(Tape.class, TapeState::new));
    }
}
