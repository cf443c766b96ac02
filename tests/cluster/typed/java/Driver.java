import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Request;
import org.raftcs.service.Refused;
import org.raftcs.service.Server;
import org.raftcs.service.ServiceType;
import org.raftcs.service.Services;
import org.raftcs.service.TestCluster;

/** The Java driver that languages.py describes. */
final class Driver {
    private static final ServiceType SEATS = ServiceType.of(Seats.class, Seats.State::new);

    private record Expired(String seat) {}

    private static final class FirstPush extends CompletableFuture<Request>
            implements Flow.Subscriber<Request> {
        public void onSubscribe(Flow.Subscription subscription) { subscription.request(1); }
        public void onNext(Request request) { complete(request); }
        public void onError(Throwable error) { completeExceptionally(error); }
        public void onComplete() { cancel(false); }
    }

    private static void runNode(Map<String, String> settings) throws InterruptedException {
        Server node = Server.start(settings, SEATS, ServiceType.of(Probe.class, Probe.State::new));
        node.onLeader(
                term -> {
                    System.out.println("leads " + term);
                    try {
                        Thread.sleep(Long.MAX_VALUE);
                    } finally {
                        System.out.println("follows " + term);
                    }
                });
        System.out.println("ready language=java");
        if (settings.containsKey("server.join")) {
            node.join(Duration.ofMinutes(1));
            Seats seats = Services.proxy(node.client(), Seats.class);
            System.out.println(seats.owner("A1").get() + " owns A1 here");
        }
        Thread.sleep(Long.MAX_VALUE);
    }

    private static Client connect(Map<String, String> settings) {
        ClientOptions options = ClientOptions.of();
        for (String name : settings.keySet()) {
            options = options.withSetting(name, settings.get(name));
        }
        return new Client(options);
    }

    private static void runOverflow(Map<String, String> settings) {
        try (Client client = connect(settings)) {
            Services.proxy(client, Probe.class).square(1e200);
        } catch (RaftcsException error) {
            int applied = error.outcome() == Outcome.APPLIED ? 1 : 0;
            System.out.println("applied=" + applied + " " + error.getMessage());
        }
    }

    private static void runClient(Map<String, String> settings, String seat) {
        try (Client client = connect(settings)) {
            Seats seats = Services.proxy(client, Seats.class);
            FirstPush push = new FirstPush();
            client.requests().subscribe(push);
            seats.hold(seat, "bob", 1);
            Expired expired = Services.readPush(push.join(), "expired", Expired.class).get();
            System.out.println(expired.seat() + " expired");
            CallOptions named = CallOptions.DEFAULTS.withName(seat);
            for (int i = 0; i < 2; i++) {
                Services.proxy(client, Seats.class, "seats", named).hold(seat, "ann", 3_600_000);
            }
            seats.confirm(seat);
            report(() -> seats.hold(seat, "bob", 1));
            System.out.println(seats.owner(seat).get());
        }
    }

    private static void report(Runnable failing) {
        try {
            failing.run();
        } catch (Refused refused) {
            System.out.println(refused.code() + " " + refused.getMessage());
        } catch (RaftcsException error) {
            System.out.println(error.getMessage());
        }
    }

    private static void runCluster() {
        report(() -> Server.start(Map.of(), SEATS));
        try (TestCluster cluster = new TestCluster(3, SEATS)) {
            Services.proxy(cluster.node(0).client(), Seats.class).hold("A1", "ann", 3_600_000);
            cluster.stop(0);
            cluster.start(0);
            Server node = cluster.node(0);
            System.out.println(Services.proxy(node.client(), Seats.class).owner("A1").get());
            report(() -> node.admin("nonsense", "{}"));
            System.out.println(node.admin("metrics", "{}"));
        }
    }

    public static void main(String[] words) throws InterruptedException {
        Map<String, String> settings = new HashMap<>();
        for (String word : words) {
            String[] pair = word.split("=", 2);
            if (pair.length == 2) {
                settings.put(pair[0], pair[1]);
            }
        }
        switch (words[0]) {
            case "node" -> runNode(settings);
            case "client" -> runClient(settings, words[1]);
            case "overflow" -> runOverflow(settings);
            default -> runCluster();
        }
    }
}
