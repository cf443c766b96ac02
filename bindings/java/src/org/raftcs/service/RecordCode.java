package org.raftcs.service;

import java.util.List;
import java.util.Map;
import org.raftcs.service.ClassFile.Kind;
import org.raftcs.service.ClassFile.Step;

/** Proves from a record's bytecode that a component has the value which its constructor got. */
final class RecordCode {
    private static final ClassValue<Map<String, List<Step>>> METHODS =
            new ClassValue<>() {
                @Override
                protected Map<String, List<Step>> computeValue(Class<?> type) {
                    return CallGraph.read(type);
                }
            };

    private RecordCode() {}

    /** If the record has no class file, the other methods accept it. */
    static boolean isReadable(Shape.Member member) {
        return !METHODS.get(member.field().getDeclaringClass()).isEmpty();
    }

    private static List<Step> bodyOf(Shape.Member member, String method) {
        return METHODS.get(member.field().getDeclaringClass()).getOrDefault(method, List.of());
    }

    /** The slot is that of the member's parameter. */
    static boolean constructorKeeps(Shape.Member member, int slot) {
        Class<?> type = member.field().getDeclaringClass();
        Step constructor = CallGraph.callOf(Shape.constructorOf(type));
        List<Step> body = bodyOf(member, constructor.name() + constructor.type());
        Step load = new Step(Kind.LOAD, Integer.toString(slot));
        for (int i = 0; i < body.size(); i++) {
            Step step = body.get(i);
            boolean assigns = switch (step.kind()) {
                case STORE -> step.name().equals(load.name());
                case PUT_FIELD -> step.name().equals(member.name())
                        && step.owner().equals(constructor.owner());
                default -> false;
            };
            if (assigns && !body.get(sourceOf(body, i)).equals(load)) {
                return false;
            }
        }
        return true;
    }

    static boolean accessorKeeps(Shape.Member member) {
        String result = member.field().getType().descriptorString();
        List<Step> body = bodyOf(member, member.name() + "()" + result);
        return body.isEmpty()
                || sourceOf(body, body.size() - 1) == 1
                        && body.get(0).equals(new Step(Kind.LOAD, "0"))
                        && body.get(1).kind() == Kind.GET_FIELD
                        && body.get(1).name().equals(member.name());
    }

    /** The position of the step that produces another's operand, ignoring those that pass it on. */
    private static int sourceOf(List<Step> body, int consumer) {
        int at = consumer - 1;
        for (; at > 0; at--) {
            Step step = body.get(at);
            if (step.owner().equals("java/util/Objects") && step.name().equals("requireNonNull")) {
                boolean hasMessage = !step.type().startsWith("(Ljava/lang/Object;)");
                if (hasMessage && body.get(at - 1).kind() != Kind.CONSTANT) {
                    break;
                }
                at -= hasMessage ? 1 : 0;
            } else if (step.kind() != Kind.CAST
                    && !(step.owner().equals("[B") && step.name().equals("clone"))) {
                break;
            }
        }
        return at;
    }
}
