package org.raftcs.service;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.Timer;
import java.util.concurrent.CompletionService;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.ForkJoinTask;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.raftcs.service.ClassFile.Kind;
import org.raftcs.service.ClassFile.Step;

/**
 * Searches a table service's bytecode at load time for losses that a call cannot observe. It knows
 * the types of objects but not their identities, so it rejects only the field of an index.
 */
final class CodeChecks {
    private static final List<Class<?>> SCHEDULERS =
            List.of(Runnable.class, Executor.class, Timer.class, ForkJoinTask.class,
                    CompletionStage.class, CompletionService.class);
    private static final String SCHEDULES =
            "(start|execute|submit|schedule|fork|then|when|handle|exceptionally).*|.*Async";
    private static final String CHANGES =
            "(add|put|set|remove|retain|replace|clear|compute|merge|offer|poll|push|pop|append"
                    + "|increment|decrement|getAnd|compareAnd|update|accumulate|sort|shuffle|fill"
                    + "|swap)([A-Z].*)?|reverse";
    private static final String CONTAINERS = "java/util/(?!regex|logging).*|java/lang/ThreadLocal";
    private static final String FREEZES = "of|ofEntries|copyOf|toList|(unmodifiable|empty).*";
    private static final String CLOCKS =
            "java/time/.*\\.(now|instant|millis)\\(.*|java/lang/System\\.currentTimeMillis.*"
                    + "|java/util/(Date\\.<init>\\(\\)|Calendar\\.getInstance).*";

    private final CallGraph graph;
    private final Consumer<String> warn;
    private final boolean hasMutableRows;
    private final List<Step> indirect = new ArrayList<>(); // any method may run these

    CodeChecks(Class<?> implementation, Collection<Table.Layout> tables, Consumer<String> warn) {
        this.warn = warn;
        graph = new CallGraph(implementation);
        hasMutableRows = tables.stream().anyMatch(Table.Layout::isMutable);
        var constructors = Stream.of(implementation.getDeclaredConstructors());
        indirect.addAll(callbacksIn(graph.reach(constructors.map(CallGraph::callOf).toList())));
    }

    private static Step constructorOf(Class<?> record) {
        return CallGraph.callOf(Shape.constructorOf(record));
    }

    private List<Step> callbacksIn(Set<Step> steps) {
        return steps.stream().flatMap(step -> graph.callbacksOf(step).stream()).toList();
    }

    private static boolean changesContainer(Step step) {
        return step.kind() == Kind.PUT_ELEMENT
                || step.owner().matches(CONTAINERS) && step.name().matches(CHANGES);
    }

    void checkMethod(Method method, boolean isQuery, List<Shape> arguments) {
        List<Step> roots = new ArrayList<>(indirect);
        roots.add(CallGraph.callOf(method));
        arguments.stream().flatMap(Shape::records).forEach(type -> roots.add(constructorOf(type)));
        Set<Step> steps = graph.reach(roots);
        List<Step> callbacks = new ArrayList<>(indirect);
        callbacks.addAll(callbacksIn(steps));
        if (!isQuery
                && steps.stream().anyMatch(this::schedules)
                && graph.reach(callbacks).stream().anyMatch(this::needsTransaction)) {
            warn.accept("the method '" + method.getName() + "' passes work to a thread, an executor"
                    + " or a future. Its changes to tables and rows are lost once the method has"
                    + " returned. Make them in the method, or in a timer: context().after");
        }
        for (Step step : steps) {
            if (step.kind() == Kind.PUT_STATIC
                    || step.kind() == Kind.GET_STATIC && isChanged(step, steps, new HashSet<>())) {
                warn.accept(Warnings.mutableField(graph.ownerOf(step), step.name()));
            }
        }
    }

    private boolean schedules(Step step) {
        return step.name().matches(SCHEDULES)
                && (step.owner().startsWith("java/lang/Thread$Builder")
                        || SCHEDULERS.stream().anyMatch(
                                type -> type.isAssignableFrom(graph.ownerOf(step))));
    }

    private boolean needsTransaction(Step step) {
        return (step.owner() + step.type()).contains("org/raftcs/service/Table")
                || changesContainer(step)
                        && (hasMutableRows || Map.class.isAssignableFrom(graph.ownerOf(step)));
    }

    /** Whether the steps change an object of the field's type, or one that it holds. */
    private boolean isChanged(Step field, Set<Step> steps, Set<Step> seen) {
        // The compiler's own fields, such as the table of a switch, have a $ in their names.
        if (!seen.add(field) || field.name().contains("$") || isFrozen(field)) {
            return false;
        }
        String type = field.type().startsWith("[")
                ? field.type().replaceAll("\\[+(.).*", "[$1").replace('Z', 'B')
                : field.type().replaceAll("^L|;$", "");
        return steps.stream().filter(step -> step.owner().equals(type)).anyMatch(
                step -> switch (step.kind()) {
                    case PUT_FIELD -> true;
                    case GET_FIELD ->
                            !graph.ownerOf(step).isRecord() && isChanged(step, steps, seen);
                    default -> changesContainer(step) || step.name().equals("append");
                });
    }

    /** Whether a field belongs to a library, or is initialized by a call such as List.of. */
    private boolean isFrozen(Step field) {
        Class<?> owner = graph.ownerOf(field);
        return !graph.isOwn(owner) || graph.initializerOf(owner, field.name()).matches(FREEZES);
    }

    /** ReadBack misses a value such as today's date, because it decodes the row at once. */
    void checkStoredRecord(Class<?> type) {
        List<Step> body = graph.bodyOf(constructorOf(type));
        int slot = 1;
        for (Shape.Member member : Shape.membersOf(type)) {
            Step load = new Step(Kind.LOAD, Integer.toString(slot));
            Step store = new Step(Kind.STORE, load.name());
            List<Step> before = body.stream().takeWhile(step -> !step.equals(store)).toList();
            if (!before.contains(load) && graph.reach(before).stream().anyMatch(
                    step -> (step.owner() + "." + step.name() + step.type()).matches(CLOCKS))) {
                warn.accept("the constructor of " + type.getSimpleName() + " reads a clock and"
                        + " ignores the stored field '" + member.name() + "', so a later read may"
                        + " return another value. Compute the value in a factory method");
            }
            slot += slotsOf(member);
        }
    }

    private static int slotsOf(Shape.Member member) {
        return member.shape().raw() == long.class || member.shape().raw() == double.class ? 2 : 1;
    }

    /** A lookup that misses a row does not read it, so no later check could report a change. */
    void checkIndexedMember(Shape.Member member) {
        Class<?> type = member.field().getDeclaringClass();
        int slot = 1 + Shape.membersOf(type).stream()
                .takeWhile(each -> !each.name().equals(member.name()))
                .mapToInt(CodeChecks::slotsOf).sum();
        String refusal = "an index cannot have the field " + type.getSimpleName() + "."
                + member.name() + ": the index would miss rows if ";
        Wire.require(
                RecordCode.constructorKeeps(member, slot),
                refusal + "the constructor's assignment changed a stored value. Validate the field"
                        + " without assigning it, and compute it in a factory method");
        Wire.require(
                RecordCode.accessorKeeps(member),
                refusal + "its accessor changed a stored value. Return only the field or its"
                        + " clone(), or give that method another name");
    }
}
