// StandinTest.java: tests the client on the mock library (../standin), for behaviour that the
// shared cases cannot express.
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.raftcs.CallOptions;
import org.raftcs.Client;
import org.raftcs.ClientOptions;
import org.raftcs.Codec;
import org.raftcs.Kv;
import org.raftcs.Outcome;
import org.raftcs.OutcomeUnknownException;
import org.raftcs.RaftcsException;
import org.raftcs.Reader;
import org.raftcs.Reply;
import org.raftcs.Request;
import org.raftcs.Status;
import org.raftcs.WorkQueue;
import org.raftcs.Worker;

final class StandinTest {
    private static final ClientOptions NOWHERE = ClientOptions.of("tcp://127.0.0.1:1");

    private StandinTest() {}

    private static CompletableFuture<Reply> submit(Client client, String text) {
        return client.submit("any", text.getBytes(StandardCharsets.UTF_8));
    }

    private static String said(CompletableFuture<Reply> call) {
        return new String(call.join().data(), StandardCharsets.UTF_8);
    }

    private static void outcomes() {
        try (Client client = new Client(NOWHERE)) {
            RaftcsException error = Tests.fails(
                    OutcomeUnknownException.class, () -> submit(client, "unknown").join());
            Tests.isTrue(error.mayHaveHappened() && !error.isSafeToRetry(), "it may have happened");
            Tests.equal(Status.TIMED_OUT, error.status());
            Tests.equal("TIMED_OUT: the stand-in says so", error.getMessage());
            // The waiting caller.
            Tests.equal("StandinTest", error.getStackTrace()[1].getClassName());

            Throwable late = Tests.fails(
                    ExecutionException.class, () -> submit(client, "late").get()).getCause();
            Tests.equal(Outcome.NOT_APPLIED, ((RaftcsException) late).outcome());
            Tests.isTrue(((RaftcsException) late).isSafeToRetry(), "late is safe to retry");
            // The exception passes through dependent stages unwrapped.
            Tests.fails(OutcomeUnknownException.class,
                    () -> submit(client, "unknown").thenApply(Reply::appCode).join());
            Tests.equal("FROM_THE_FUTURE", Tests.fails(RaftcsException.class,
                    () -> submit(client, "future").join()).status().name());
            for (String key : List.of("", "k".repeat(129))) {
                CompletableFuture<Reply> call =
                        client.submit("any", new byte[1], CallOptions.DEFAULTS.withName(key));
                error = Tests.fails(RaftcsException.class, call::join);
                Tests.equal(Status.INVALID_ARGUMENT, error.status());
                Tests.isTrue(error.getMessage().contains("1 to 128 bytes"), "it names the limit");
            }
        }
    }

    private static void givingUp() throws InterruptedException {
        try (Client client = new Client(NOWHERE)) {
            CompletableFuture<Reply> cancelled = submit(client, "never");
            Tests.equal(1L, client.info().outstanding());
            cancelled.cancel(true);
            Tests.fails(CancellationException.class, cancelled::join);
            CompletableFuture<Reply> late =
                    submit(client, "never").orTimeout(1, TimeUnit.MILLISECONDS);
            Tests.equal(TimeoutException.class,
                    Tests.fails(ExecutionException.class, late::get).getCause().getClass());
            while (client.info().outstanding() > 0) { // wait until the library has ended both
                Thread.sleep(1);
            }
            Tests.equal("still there", said(submit(client, "echo still there")));
        }
    }

    private static void waitingForRoom() {
        Client client = new Client(NOWHERE.withSetting("client.request.outstanding_max", "1"));
        CompletableFuture<Reply> held = submit(client, "hold");
        CompletableFuture<Reply> shed =
                client.submit("any", new byte[0], CallOptions.DEFAULTS.withoutWaiting());
        Tests.equal(Status.BUSY, Tests.fails(RaftcsException.class, shed::join).status());
        CompletableFuture<Reply> given = submit(client, "echo up");
        List<CompletableFuture<Reply>> waiting =
                Stream.of("a", "b", "c").map(text -> submit(client, "echo " + text)).toList();
        given.cancel(false);
        Tests.isTrue(waiting.stream().noneMatch(CompletableFuture::isDone), "they wait");
        held.cancel(false); // this frees a slot
        Tests.equal(List.of("a", "b", "c"), waiting.stream().map(StandinTest::said).toList());

        CompletableFuture<Reply> last = submit(client, "hold");
        CompletableFuture<Reply> never = submit(client, "echo never");
        client.close();
        Tests.equal(Status.CLOSED, Tests.fails(RaftcsException.class, last::join).status());
        RaftcsException refusal = Tests.fails(RaftcsException.class, never::join);
        Tests.equal(Outcome.NOT_APPLIED, refusal.outcome());
    }

    private static void requests() {
        Client client = new Client(NOWHERE);
        submit(client, "push 3").join();
        try (Reader<Request> requests = new Reader<>(client.requests())) {
            Tests.equal(1L, requests.next().id());
            Tests.fails(IllegalStateException.class, () -> new Reader<>(client.requests()).next());
            Tests.equal(2L, requests.next().id());
        }
        Tests.equal("1", said(submit(client, "acked"))); // the reader may still work on 2
        Reader<Request> requests = new Reader<>(client.requests());
        Tests.equal(3L, requests.next().id());
        CompletableFuture<Boolean> next = CompletableFuture.supplyAsync(requests::hasNext);
        client.close();
        Tests.equal(false, next.join());
    }

    /** The mock's pushes are not jobs, so the worker reads them and runs nothing. */
    private static void workerAfterLoss() throws InterruptedException {
        try (Client client = new Client(NOWHERE);
                Worker worker = WorkQueue.of(client).work(job -> { })) {
            submit(client, "push 2").join();
            waitUntilRead(client, "2");
            submit(client, "lose").join();
            submit(client, "push 1").join();
            waitUntilRead(client, "3");
            Tests.isTrue(!worker.ended().isDone(), "it goes on");
        }
    }

    private static void waitUntilRead(Client client, String last) throws InterruptedException {
        while (!said(submit(client, "acked")).equals(last)) {
            Thread.sleep(1);
        }
    }

    private static void badArguments() {
        Tests.fails(RaftcsException.class, () -> new Client(NOWHERE.withSetting("nonsense", "1")));
        Tests.fails(IllegalArgumentException.class, () -> new Client("a\0b"));
        Tests.fails(IllegalArgumentException.class,
                () -> CallOptions.DEFAULTS.withTimeout(Duration.ofMillis(-1)));
        try (Client client = new Client(NOWHERE)) {
            Tests.fails(IllegalArgumentException.class, () -> client.submit("a\0b", new byte[0]));
            Tests.fails(NullPointerException.class, () -> client.submit("any", null));
            Tests.fails(NullPointerException.class, () -> Kv.of(client).put("key", null));
            Tests.fails(NullPointerException.class, () -> WorkQueue.of(client).put("mail", null));
            Kv<byte[], byte[]> bytes = Kv.of(client, "kv", Codec.BYTES, Codec.BYTES);
            Tests.fails(NullPointerException.class, () -> bytes.put(null, new byte[0]));
        }
    }

    private static void otherExecutor() {
        List<String> threads = new CopyOnWriteArrayList<>();
        ClientOptions own = NOWHERE.withExecutor(work -> new Thread(work, "own").start());
        try (Client client = new Client(own)) {
            CompletableFuture<Void> told = submit(client, "hold")
                    .thenRun(() -> threads.add(Thread.currentThread().getName()));
            submit(client, "release").join();
            told.join();
        }
        Tests.equal(List.of("own"), threads);
    }

    public static void main(String[] arguments) {
        Tests.test("an exception says what became of the command", StandinTest::outcomes);
        Tests.test("who gives up ends the operation", StandinTest::givingUp);
        Tests.test("calls wait for room, in order", StandinTest::waitingForRoom);
        Tests.test("requests go to one reader, who acknowledges them", StandinTest::requests);
        Tests.test("a worker goes on after a lost session", StandinTest::workerAfterLoss);
        Tests.test("bad arguments are told before anything is sent", StandinTest::badArguments);
        Tests.test("answers come where the program wants them", StandinTest::otherExecutor);
        Tests.end();
    }
}
