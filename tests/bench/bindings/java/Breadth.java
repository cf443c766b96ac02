// Breadth.java: the Java client of ../../breadth.py. A proxy blocks, so each of its calls in flight
// has a thread. Those of kv are futures.
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.LongSupplier;
import org.raftcs.Client;
import org.raftcs.Kv;
import org.raftcs.service.Command;
import org.raftcs.service.Query;
import org.raftcs.service.Service;
import org.raftcs.service.Services;

@Service("org.bench.breadth")
public interface Breadth {
    String VALUE = "v".repeat(256);

    record Account(long id, long branch, long opened, long cents, String owner, String email) {}

    @Query long get_one();
    @Query List<Long> get_scalars();
    @Query List<Account> get_records();
    @Query byte[] get_bytes();
    @Command("value") long put_one(long value);
    @Command("value") long put_scalars(List<Long> value);
    @Command("value") long put_records(List<Account> value);
    @Command("value") long put_bytes(byte[] value);

    private static void put(Kv<String, String> kv, int left, CountDownLatch ended) {
        kv.put("key", VALUE).whenComplete((version, error) -> {
            if (error != null) {
                error.printStackTrace();
                System.exit(1);
            }
            ended.countDown();
            if (left > 1) {
                put(kv, left - 1, ended);
            }
        });
    }

    private static long run(ExecutorService threads, LongSupplier call, int inFlight, int count)
            throws Exception {
        Callable<Long> repeat = () -> {
            long items = 0;
            for (int left = count / inFlight; left > 0; left--) {
                items += call.getAsLong();
            }
            return items;
        };
        long items = 0;
        for (Future<Long> total : threads.invokeAll(Collections.nCopies(inFlight, repeat))) {
            items += total.get();
        }
        return items;
    }

    static void main(String[] arguments) throws Exception {
        ExecutorService threads = Executors.newCachedThreadPool();
        try (Client client = new Client(); Scanner input = new Scanner(System.in)) {
            Breadth service = Services.proxy(client, Breadth.class);
            List<Long> scalars = service.get_scalars();
            List<Account> records = service.get_records();
            byte[] bytes = service.get_bytes();
            Map<String, LongSupplier> calls = Map.of(
                    "get_one", service::get_one,
                    "get_scalars", () -> service.get_scalars().size(),
                    "get_records", () -> service.get_records().size(),
                    "get_bytes", () -> service.get_bytes().length,
                    "put_one", () -> service.put_one(1),
                    "put_scalars", () -> service.put_scalars(scalars),
                    "put_records", () -> service.put_records(records),
                    "put_bytes", () -> service.put_bytes(bytes));
            while (input.hasNext()) {
                LongSupplier call = calls.get(input.next());
                int inFlight = input.nextInt();
                int count = input.nextInt();
                if (call != null) {
                    System.out.println(run(threads, call, inFlight, count));
                    continue;
                }
                CountDownLatch ended = new CountDownLatch(count);
                for (int i = 0; i < inFlight; i++) {
                    put(Kv.of(client), count / inFlight, ended);
                }
                ended.await();
                System.out.println(count);
            }
        } finally {
            threads.shutdown();
        }
    }
}
