// TaskCases.java: tasks and capabilities in a harness.
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import org.raftcs.RaftcsException;
import org.raftcs.Status;
import org.raftcs.service.*;

final class TaskCases {
    record Order(List<String> seats, Duration stay) {}

    @Service("org.test.seats")
    interface Orders extends Tasks {
        @Command("how") void order(String how);
        @Query int capabilityCount();
    }

    // These three have the members that kotlinc 1.3 generates for TaskCall.of(this::ship, ...).
    record KotlinClass(Class<?> getJClass) {}

    record KotlinReference(Object getBoundReceiver, KotlinClass getOwner, String getSignature) {}

    record Kotlin$sam$0(Object function) implements TaskCall.Method2<Order, Long> {
        public void run(Order order, Long price) { throw new AssertionError("it must not run"); }
    }

    /** Inherits two tasks, of which one is private. */
    static final class Code extends Tasks.Code implements Orders {
        public void order(String how) {
            Order order = new Order(List.of("A1", "A2"), Duration.ofSeconds(7));
            context().schedule(SECOND, switch (how) {
                case "record" -> TaskCall.of(this::ship, order, 1L);
                case "default" -> TaskCall.of(this::ship, order, null);
                case "periodic" -> TaskCall.byName("tick");
                case "type" -> TaskCall.byName("ship", "A1", 1);
                case "count" -> TaskCall.byName("ship");
                case "command" -> TaskCall.of(this::keep, "A1");
                case "lambda" -> TaskCall.of(() -> release("A1", 1));
                case "kotlin" -> TaskCall.of(shipIn(Code.class), order, 1L);
                case "kotlin extension" -> TaskCall.of(shipIn(TaskCases.class), order, 1L);
                case "kotlin lambda" -> TaskCall.of(new Kotlin$sam$0(new Object()), order, 1L);
                default -> TaskCall.of(how::length);
            });
        }

        private Kotlin$sam$0 shipIn(Class<?> owner) {
            return new Kotlin$sam$0(
                    new KotlinReference(this, new KotlinClass(owner), "ship(LTaskCases$Order;J)V"));
        }

        public int capabilityCount() { return context().capabilities().size(); }

        @TableTask({"order", "price"})
        private void ship(Order order, @Default("100") long price) {
            order.seats.forEach(seat -> release(seat, price * order.stay.toSeconds()));
        }
    }

    @Service("org.test.seats")
    interface Empty {}

    @Service("org.test.seats")
    interface Exposed {
        @TableTask void prune();
    }

    interface Mixin {
        @TableTask default void prune() {}
    }

    private static final Duration SECOND = Duration.ofSeconds(1);
    private static final ServiceType TYPE = ServiceType.ofTables(Orders.class, Code::new);
    private static Harness harness;
    private static Orders orders;

    private TaskCases() {}

    private static void arguments() {
        orders.order("record");
        orders.order("default");
        Tests.equal(0L, orders.count("A2"));
        harness.advance(SECOND);
        Tests.equal(707L, orders.count("A2"));
    }

    private static void kotlin() {
        orders.order("kotlin");
        harness.advance(SECOND);
        Tests.equal(7L, orders.count("A2"));
        HarnessTest.failsWith("Use TaskCall.byName", () -> orders.order("kotlin extension"));
        HarnessTest.failsWith("Use TaskCall.byName", () -> orders.order("kotlin lambda"));
    }

    private static void names() {
        List.of("", "", "kept").forEach(seat -> orders.hold(seat, 5));
        orders.keep("kept");
        harness.advance(SECOND);
        Tests.equal(List.of(1L, 0L), List.of(orders.count(""), orders.count("kept")));
    }

    private static void periods() {
        harness.advance(Duration.ZERO);
        Tests.equal(1L, orders.count("tick"));
        orders.order("periodic");
        harness.advance(Duration.ofHours(2));
        Tests.equal(4L, orders.count("tick"));
    }

    private static void wrongCalls() {
        HarnessTest.failsWith("'ship' with wrong arguments", () -> orders.order("type"));
        HarnessTest.failsWith("wrong number of arguments", () -> orders.order("count"));
        HarnessTest.failsWith("'keep' is not a task", () -> orders.order("command"));
        HarnessTest.failsWith("Pass a reference", () -> orders.order("lambda"));
        HarnessTest.failsWith("Pass a reference", () -> orders.order("another object"));
    }

    private static void capabilities() {
        harness.useCapabilities("gpu=a100,zone=eu");
        orders.keep("A1");
        var late = Tests.fails(RaftcsException.class, () -> harness.useCapabilities("zone=us"));
        Tests.equal(Status.BAD_STATE, late.status());
        harness.useSession(2, "");
        orders.keep("A1");
        Tests.equal(1L, orders.count("zone:eu"));
        HarnessTest.failsWith("only in onSessionStart", orders::capabilityCount);
    }

    private static void isRefused(String reason, Supplier<TableService> code) {
        var error = Tests.fails(RuntimeException.class,
                () -> new Harness(ServiceType.ofTables(Empty.class, code)).close());
        Tests.isTrue(error.getMessage().contains(reason), reason + " in " + error);
    }

    private static void declarations() {
        class Base extends TableService implements Empty {}
        class Mixed extends Base implements Mixin {}
        class Deterministic extends StateMachine implements Empty {
            @TableTask void prune() {}
        }
        isRefused("in an interface", Mixed::new);
        isRefused("static", () -> new Base() { @TableTask static void prune() {} });
        isRefused("no result", () -> new Base() { @TableTask int prune() { return 0; } });
        isRefused("not a Duration", () -> new Base() { @TableTask(every = "1h") void prune() {} });
        isRefused("from 1 ms", () -> new Base() { @TableTask(every = "PT0S") void prune() {} });
        isRefused("overload", () -> new Base() {
            @TableTask void prune() {}
            void prune(int limit) {}
        });
        HarnessTest.isRefused("in an interface", () -> harness.proxy(Exposed.class));
        HarnessTest.isRefused("no tasks", () -> ServiceType.of(Empty.class, Deterministic::new));
    }

    private static void test(String name, Tests.Body test) {
        try (Harness fresh = new Harness(TYPE)) {
            harness = fresh;
            orders = fresh.proxy(Orders.class);
            Tests.test(name, test);
        }
    }

    static void testAll() {
        test("a task takes records and defaults", TaskCases::arguments);
        test("a Kotlin reference names its task", TaskCases::kotlin);
        test("a name replaces and cancels a task", TaskCases::names);
        test("a periodic task runs at once, and can be scheduled", TaskCases::periods);
        test("a wrong task fails the call that schedules it", TaskCases::wrongCalls);
        test("only the start hook has capabilities", TaskCases::capabilities);
        test("wrong declarations of tasks are explained", TaskCases::declarations);
    }
}
