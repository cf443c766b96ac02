package org.raftcs.service;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Lists what each method of a class file does. See chapters 4 and 6 of the JVM specification. */
final class ClassFile {
    enum Kind {
        GET_STATIC, PUT_STATIC, GET_FIELD, PUT_FIELD, // in the order of their opcodes
        CALL, LAMBDA, LOAD, STORE, PUT_ELEMENT, CONSTANT, CAST,
        OTHER; // also the place where the branches of an expression join

        boolean isOnlyOnStack() {
            return this == CONSTANT || this == CAST || this == OTHER;
        }
    }

    /** An instruction. The name of a local variable is its slot, and a type is a descriptor. */
    record Step(Kind kind, String owner, String name, String type) {
        Step(Kind kind, String name) {
            this(kind, "", name, "");
        }
    }

    private static final Step OTHER = new Step(Kind.OTHER, "");

    /** The length of each instruction by opcode, or 0 if it varies. */
    private static final String LENGTHS =
            "1111111111111111" + "2323322222111111" + "1111111111111111" + "1111112222211111"
                    + "1111111111111111".repeat(4) + "1111311111111111" + "1111111113333333"
                    + "3333333332001111" + "1133333335532311" + "3311043355";

    private final ByteBuffer data;
    private final int[] constants; // the offset after each tag
    private final List<Integer> bootstraps = new ArrayList<>(); // offsets

    ClassFile(byte[] bytes) {
        data = ByteBuffer.wrap(bytes).position(8);
        constants = new int[data.getChar()];
        for (int i = 1; i < constants.length; i++) {
            int tag = data.get();
            constants[i] = data.position();
            switch (tag) {
                case 1 -> skip(data.getChar());
                case 7, 8, 16, 19, 20 -> skip(2);
                case 15 -> skip(3);
                case 3, 4, 9, 10, 11, 12, 17, 18 -> skip(4);
                case 5, 6 -> { // A long or a double takes two entries.
                    skip(8);
                    i++;
                }
                default -> throw new IllegalArgumentException("unknown constant tag " + tag);
            }
        }
    }

    /** The methods that have code, by name and descriptor. Call it once. */
    Map<String, List<Step>> readMethods() {
        skip(6);
        skip(2 * data.getChar()); // the interfaces
        readMembers(); // the fields
        Map<String, Integer> offsets = readMembers();
        int table = readAttributes("BootstrapMethods");
        for (int at = table + 2; table != 0 && bootstraps.size() < data.getChar(table); ) {
            bootstraps.add(at);
            at += 4 + 2 * data.getChar(at + 2);
        }
        Map<String, List<Step>> methods = new LinkedHashMap<>();
        offsets.forEach((name, at) -> methods.put(name, stepsOf(at + 8, data.getInt(at + 4))));
        return methods;
    }

    private void skip(int count) {
        data.position(data.position() + count);
    }

    private Map<String, Integer> readMembers() {
        Map<String, Integer> offsets = new LinkedHashMap<>();
        for (int left = data.getChar(); left > 0; left--) {
            String name = text(data.position() + 2) + text(data.position() + 4);
            skip(6);
            int code = readAttributes("Code");
            if (code != 0) {
                offsets.put(name, code);
            }
        }
        return offsets;
    }

    /** Returns the offset of the wanted attribute's content, or 0. */
    private int readAttributes(String wanted) {
        int found = 0;
        for (int left = data.getChar(); left > 0; left--) {
            if (text(data.position()).equals(wanted)) {
                found = data.position() + 6;
            }
            skip(2);
            skip(data.getInt());
        }
        return found;
    }

    /** The offset of the constant whose index is at this offset. */
    private int constant(int at) {
        return constants[data.getChar(at)];
    }

    private String text(int at) {
        int start = constant(at);
        return new String(data.array(), start + 2, data.getChar(start), StandardCharsets.UTF_8);
    }

    private Step member(Kind kind, int at) {
        int owner = constant(constant(at));
        int name = constant(constant(at) + 2);
        return new Step(kind, text(owner), text(name), text(name + 2));
    }

    private List<Step> stepsOf(int start, int length) {
        List<Step> steps = new ArrayList<>();
        String allocated = ""; // A method that allocates an array is assumed to fill that one.
        BitSet joins = new BitSet();
        for (int at = start; at < start + length; at = endOfInstruction(start, at)) {
            int op = data.get(at) & 255;
            if (joins.get(at)) {
                steps.add(OTHER);
            }
            int count = steps.size();
            if (op == 0x12 || op == 0x13) { // ldc, ldc_w
                steps.add(new Step(Kind.CONSTANT, ""));
            } else if (op == 0xc0) { // checkcast
                steps.add(new Step(Kind.CAST, ""));
            } else if (op == 0xa7 || op == 0xc8) { // goto, goto_w
                joins.set(at + (op == 0xa7 ? data.getShort(at + 1) : data.getInt(at + 1)));
            } else if (op == 0x84 || op == 0xc4 && data.get(at + 1) == (byte) 0x84) { // iinc
                String slot = op == 0x84 ? slot(-1, at) : Integer.toString(data.getChar(at + 2));
                steps.addAll(List.of(new Step(Kind.LOAD, slot), OTHER, new Step(Kind.STORE, slot)));
            } else if (op >= 0x15 && op <= 0x2d) { // iload to aload_3
                steps.add(new Step(Kind.LOAD, slot(op - 0x1a, at)));
            } else if (op >= 0x36 && op <= 0x4e) { // istore to astore_3
                steps.add(new Step(Kind.STORE, slot(op - 0x3b, at)));
            } else if (op >= 0x4f && op <= 0x56) { // iastore to sastore
                char element = "IJFDLBCS".charAt(op - 0x4f);
                if (allocated.indexOf(element) < 0) {
                    steps.add(new Step(Kind.PUT_ELEMENT, "[" + element, "", ""));
                }
            } else if (op >= 0xb2 && op <= 0xb9) { // getstatic to invokeinterface
                steps.add(member(op <= 0xb5 ? Kind.values()[op - 0xb2] : Kind.CALL, at + 1));
            } else if (op == 0xba) { // invokedynamic
                int bootstrap = bootstraps.get(data.getChar(constant(at + 1)));
                Step factory = member(Kind.CALL, constant(bootstrap) + 1);
                if (factory.owner.equals("java/lang/invoke/LambdaMetafactory")) {
                    steps.add(member(Kind.LAMBDA, constant(bootstrap + 6) + 1));
                }
            } else if (op == 0xbc || op == 0xbd) { // newarray, anewarray
                allocated += op == 0xbd ? 'L' : "BCFDBSIJ".charAt(data.get(at + 1) - 4);
            }
            if (steps.size() == count) {
                steps.add(OTHER);
            }
        }
        return steps;
    }

    /** Each type has four short forms, which imply the slot. */
    private String slot(int shortForm, int at) {
        return Integer.toString(shortForm < 0 ? data.get(at + 1) & 255 : shortForm % 4);
    }

    private int endOfInstruction(int start, int at) {
        int op = data.get(at) & 255;
        int table = at + 4 - (at - start) % 4; // of a tableswitch or a lookupswitch
        return switch (op) {
            case 0xaa -> table + 16 + 4 * (data.getInt(table + 8) - data.getInt(table + 4));
            case 0xab -> table + 8 + 8 * data.getInt(table + 4);
            case 0xc4 -> at + (data.get(at + 1) == (byte) 0x84 ? 6 : 4); // wide, of iinc or another
            default -> at + LENGTHS.charAt(op) - '0';
        };
    }
}
