// Locks.java: the verbs of locks and elections.
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.raftcs.Grant;
import org.raftcs.Holder;
import org.raftcs.Kv;
import org.raftcs.Leadership;

final class Locks {
    private final Runner runner;
    private final Map<String, Grant> grants = new HashMap<>(); // by caller
    private final Map<String, CompletableFuture<Grant>> turns = new HashMap<>();
    private Kv<String, String> kv;

    Locks(Runner runner) {
        this.runner = runner;
        Map<String, Runner.Verb> verbs = runner.verbs;
        verbs.put("lock", words -> keep(
                words.get(0), kv.lock(words.get(1), Calls.ms(words.get(2))).join()));
        verbs.put("lead", words -> keep(words.get(0),
                kv.campaign(words.get(1), words.get(2), Calls.ms(words.get(3))).join()));
        runner.act("ask", words -> turns.put(words.get(0), kv.lock(words.get(1))));
        verbs.put("turn", words -> keep(words.get(0), turns.get(words.get(0)).join()));
        verbs.put("held", words -> Words.yes(grants.get(words.get(0)).isHeld()));
        runner.act("lost", words -> {
            while (grants.get(words.get(0)).isHeld()) {
                Thread.sleep(10);
            }
        });
        runner.act("proclaim", words -> leadership(words).proclaim(words.get(1)).join());
        runner.act("unlock", words -> grants.get(words.get(0)).close());
        runner.act("resign", words -> grants.get(words.get(0)).close());
        verbs.put("holder", words -> standing(kv.holder(words.get(0)).join()));
        verbs.put("leads", words -> standing(kv.leader(words.get(0)).join()));
    }

    void renew() {
        kv = Kv.of(runner.client);
    }

    @SuppressWarnings("unchecked")
    private Leadership<String> leadership(List<String> words) {
        return (Leadership<String>) grants.get(words.get(0));
    }

    private String keep(String caller, Grant grant) {
        grants.put(caller, grant);
        return String.valueOf(grant.fence());
    }

    private static String standing(Optional<Holder<String>> found) {
        return found.map(holder -> {
            byte[] value = holder.value().orElse("").getBytes();
            return holder.fence() + " " + Words.word(value) + " " + holder.waiting();
        }).orElse("-");
    }
}
