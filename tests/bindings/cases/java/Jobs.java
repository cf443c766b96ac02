// Jobs.java: the verbs of the queue service.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.stream.Collectors;
import org.raftcs.ClientOptions;
import org.raftcs.Job;
import org.raftcs.Reader;
import org.raftcs.WorkQueue;
import org.raftcs.Worker;

final class Jobs {
    private final Runner runner;
    private WorkQueue queue;
    private Job job;

    Jobs(Runner runner) {
        this.runner = runner;
        Map<String, Runner.Verb> verbs = runner.verbs;
        runner.act("worker", words -> runner.open(WorkQueue.worker(
                ClientOptions.of(), Integer.parseInt(words.get(1)), words.get(0))));
        runner.act("qcreate", words -> queue.create(words.get(0)).join());
        runner.act("qput", words -> queue.put(words.get(0), Words.value(words.get(1))).join());
        verbs.put("job", words -> next());
        runner.act("done", words -> queue.done(job).join());
        runner.act("fail", words ->
                queue.fail(job, Words.text(words.get(0)), Duration.ZERO).join());
        verbs.put("work", this::work);
    }

    void renew() {
        queue = WorkQueue.of(runner.client);
    }

    private String next() {
        try (Reader<Job> jobs = new Reader<>(queue.jobs())) {
            job = jobs.next();
            return job.queue() + " " + Words.word(job.payload());
        }
    }

    private String work(List<String> words) throws InterruptedException {
        CountDownLatch left = new CountDownLatch(Integer.parseInt(words.get(0)));
        var seen = new ConcurrentLinkedQueue<String>();
        Worker worker = queue.work(found -> {
            String payload = Words.word(found.payload());
            seen.add(payload);
            left.countDown();
            if (payload.equals("bad") && found.attempt() == 1) {
                throw new IllegalStateException(payload);
            }
            if (payload.equals("bare") && found.attempt() == 1) {
                throw new AssertionError();
            }
            if (payload.equals("lost")) {
                queue.done(found).join();
                new CountDownLatch(1).await();
            }
        });
        left.await();
        worker.close();
        return seen.stream().sorted().collect(Collectors.joining(" "));
    }
}
