// JobsClient.java: the client of test_jobs.py.
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Scanner;
import org.raftcs.Client;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.service.Refused;
import org.raftcs.service.Services;

final class JobsClient {
    private final Jobs.Second jobs;
    private final Client.Watch<List<String>> names;
    private final Client.Watch<Long> found;
    private final Client.Watch<Long> session;

    private JobsClient(Client client) {
        jobs = Services.proxy(client, Jobs.Second.class);
        names = Services.watch(jobs, j -> j.next_up(2));
        found = Services.watch(jobs, j -> j.find("z"));
        session = Services.watch(jobs, Jobs.Second::whoami);
    }

    private long put(long id, String name) {
        return Services.logIndexOf(jobs, j -> j.put(id, name, "done", 0, Optional.empty(), false));
    }

    private Object answer(String line) throws InterruptedException {
        return switch (line) {
            case "next" -> String.join(",", names.next());
            case "quiet" -> String.join(",", names.next(Duration.ofMillis(200)));
            case "async" ->
                    found.nextAsync().thenApply(String::valueOf)
                            .exceptionally(error -> textOf(error.getCause())).join();
            case "whoami" -> session.next();
            case "duplicate" -> put(90, "a");
            case "index" -> {
                long index = put(91, "own");
                yield index + " " + Services.withMinIndex(jobs, index).find("own");
            }
            default -> throw new IllegalArgumentException(line);
        };
    }

    private static String textOf(Throwable error) {
        Status status = error instanceof RaftcsException failure ? failure.status() : null;
        if (status == Status.TIMED_OUT || status == Status.ALREADY_EXISTS) {
            return status == Status.TIMED_OUT ? "timeout" : "duplicate";
        }
        return error instanceof Refused refusal ? "refused " + refusal.code() : "error " + error;
    }

    public static void main(String[] endpoints) throws InterruptedException {
        try (Client client = new Client(endpoints); Scanner input = new Scanner(System.in)) {
            JobsClient program = new JobsClient(client);
            while (input.hasNextLine()) {
                try {
                    System.out.println(program.answer(input.nextLine()));
                } catch (RaftcsException error) {
                    System.out.println(textOf(error));
                }
            }
        }
    }
}
