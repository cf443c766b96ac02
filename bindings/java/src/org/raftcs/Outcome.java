package org.raftcs;

/** Whether the command was applied. */
public enum Outcome {
    /** The call was not a command. */
    NONE,
    /** The command was applied exactly once. */
    APPLIED,
    /** The command was not applied, and never will be. */
    NOT_APPLIED,
    /** The command may have been applied or may yet be, at most once. */
    UNKNOWN;

    private static final Outcome[] ALL = values();

    static Outcome of(int number) {
        return number >= 0 && number < ALL.length ? ALL[number] : UNKNOWN;
    }
}
