// Runner.java: the runner of the shared cases for Java; ../runner.py lists the verbs.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.RaftcsException;
import org.raftcs.RefusedException;

public final class Runner {
    /** Runs a verb with its arguments and returns the reply. */
    interface Verb {
        String run(List<String> words) throws Exception;
    }

    /** A verb that returns no value. */
    interface Act {
        void run(List<String> words) throws Exception;
    }

    static final PrintStream OUT = new PrintStream(System.out, true, StandardCharsets.US_ASCII);

    final Map<String, Verb> verbs = new HashMap<>();
    Client client;
    private final List<Runnable> followers; // called for each new client

    private Runner() {
        Calls calls = new Calls(this);
        Keys keys = new Keys(this);
        Locks locks = new Locks(this);
        Jobs jobs = new Jobs(this);
        new Databases(this);
        followers = List.of(calls::renew, keys::renew, locks::renew, jobs::renew);
        act("open", words -> open(options(words)));
        act("at", words -> open(ClientOptions.of(words.get(0))));
        act("resume", words -> open(options(words.subList(1, words.size()))
                .withSession(HexFormat.of().parseHex(words.get(0)))));
        verbs.put("export", words -> HexFormat.of().formatHex(client.exportSession()));
        act("reopen", words -> client.reopen());
        act("close", words -> client.close());
        act("leave", words -> client.closeKeepingSession().join());
    }

    void act(String name, Act act) {
        verbs.put(name, words -> {
            act.run(words);
            return "ok";
        });
    }

    private static ClientOptions options(List<String> pairs) {
        ClientOptions options = ClientOptions.of();
        for (String pair : pairs) {
            String[] both = pair.split("=", 2);
            options = options.withSetting(both[0], both[1]);
        }
        return options;
    }

    void open(ClientOptions options) {
        if (client != null) {
            client.close();
        }
        client = new Client(options);
        followers.forEach(Runnable::run);
    }

    private String answer(String line) throws Exception {
        List<String> words = Arrays.asList(line.split(" "));
        try {
            return verbs.get(words.get(0)).run(words.subList(1, words.size()));
        } catch (RefusedException refusal) {
            return "refused " + refusal.code();
        } catch (RaftcsException error) {
            return "error " + error.status() + " " + error.outcome().name().toLowerCase();
        }
    }

    public static void main(String[] arguments) throws Exception {
        Runner runner = new Runner();
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            OUT.println(runner.answer(line));
        }
        if (runner.client != null) {
            runner.client.close();
        }
    }
}
