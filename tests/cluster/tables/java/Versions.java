// Versions.java: the clients of test_versions.py in Java.
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Scanner;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.Outcome;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.service.*;

final class Versions {
    private Versions() {}

    @Service("org.test.shelf")
    interface Older {
        record Item(Optional<String> owner) {}

        @Command("item") List<Item> put(Item item);
        @Command Item take();
    }

    @Service("org.test.shelf")
    interface Newer {
        record Item(@Renamed("owner") Optional<String> holder, @Default("7") long level) {}

        @Command({"item", "count"}) List<Item> put(Item item, @Default("1") Long count);
    }

    @Service("org.test.shelf")
    interface ZeroCount {
        @Command({"item", "count"}) List<Newer.Item> put(Newer.Item item, @Default("0") long count);
    }

    private static String answer(Client client, String line) {
        Older older = Services.proxy(client, Older.class);
        if (line.equals("older")) {
            return older.put(new Older.Item(Optional.of("ann"))).get(0).owner().get();
        } else if (line.equals("take")) {
            return older.take().toString();
        }
        var item = new Newer.Item(Optional.of("bob"), line.equals("level") ? 2 : 7);
        if (line.equals("zero count")) {
            return Services.proxy(client, ZeroCount.class).put(item, 0).get(0).holder().get();
        }
        Long count = Map.of("count", 2L, "passed default", 1L).get(line);
        var items = Services.proxy(client, Newer.class).put(item, count);
        return items.get(0).holder().get() + " " + items.get(0).level() + " " + items.size();
    }

    public static void main(String[] arguments) {
        ClientOptions options = ClientOptions.of(arguments[0]);
        if (arguments.length > 1) {
            options = options.withSetting("client.reads_from", arguments[1]);
        }
        try (Client client = new Client(options); Scanner lines = new Scanner(System.in)) {
            while (lines.hasNextLine()) {
                try {
                    System.out.println(answer(client, lines.nextLine()));
                } catch (Refused refused) {
                    System.out.println(refused.code());
                } catch (RaftcsException error) {
                    boolean isExpected = error.status() == Status.MALFORMED
                            && error.outcome() == Outcome.APPLIED;
                    System.out.println(isExpected ? "malformed applied" : error);
                }
            }
        }
    }
}
