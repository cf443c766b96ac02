// NegativeSessionTest.java: a deterministic service discards a push to a session that cannot exist.
import org.raftcs.service.*;

final class NegativeSessionTest {
    @Service("org.test.pusher")
    interface Pusher {
        @Command("to") boolean push(long to);
    }

    static final class State extends StateMachine implements Pusher {
        public boolean push(long to) { return context().push(to, "hello"); }
    }

    private NegativeSessionTest() {}

    public static void main(String[] arguments) {
        try (var cluster = new TestCluster(1, ServiceType.of(Pusher.class, State::new))) {
            Pusher pusher = Services.proxy(cluster.node(0).client(), Pusher.class);
            for (long to : new long[] {1L << 40, -1, Long.MIN_VALUE}) {
                Tests.test("a push to " + to, () -> Tests.equal(true, pusher.push(to)));
            }
        }
        Tests.end();
    }
}
