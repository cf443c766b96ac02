// Rig.java: a harness whose service runs the code that a test gives it.
import java.util.List;
import java.util.function.Supplier;
import org.raftcs.service.*;

final class Rig<C extends Rig.Code> {
    interface Body<C> {
        void run(C code) throws Exception;
    }

    @Service("org.test.rig")
    interface Script {
        @Command void run() throws Exception;
    }

    abstract static class Code extends TableService implements Script {
        public void run() throws Exception { pending.run(this); }
    }

    private static Body<Code> pending;
    final Harness harness;

    Rig(Supplier<C> code) {
        this(new Harness(ServiceType.ofTables(Script.class, code)));
    }

    private Rig(Harness harness) {
        this.harness = harness;
    }

    <D extends Code> Rig<D> deploy(Supplier<D> code) {
        harness.deploy(ServiceType.ofTables(Script.class, code));
        return new Rig<>(harness);
    }

    /** Runs a command, which must cause no warning. */
    Rig<C> run(Body<C> body) throws Exception {
        call(body);
        return hasWarned();
    }

    Rig<C> warns(String text, Body<C> body) throws Exception {
        call(body);
        return hasWarned(text);
    }

    Rig<C> fails(String reason, Body<C> body) {
        HarnessTest.failsWith(reason, () -> call(body));
        return this;
    }

    Rig<C> hasWarned(String... texts) {
        checkWarnings(harness.warnings(), texts);
        return this;
    }

    /** Requires one line for each text, and no other. */
    static void checkWarnings(List<String> warnings, String... texts) {
        String all = String.join("\n", warnings);
        Tests.isTrue(all.lines().count() == texts.length, texts.length + " warnings in: " + all);
        for (String text : texts) {
            Tests.isTrue(all.contains(text), text + " in " + all);
        }
    }

    @SuppressWarnings("unchecked")
    private void call(Body<C> body) throws Exception {
        pending = (Body<Code>) body;
        harness.proxy(Script.class).run();
    }
}
