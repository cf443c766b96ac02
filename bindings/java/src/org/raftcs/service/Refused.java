package org.raftcs.service;

import java.util.Objects;

/**
 * Thrown by a method to refuse a call, and to its caller. In a {@link TableService}, any
 * exception discards the effects of that call. In a {@link StateMachine}, nothing is rolled back,
 * and any other exception in a command halts the service.
 */
public final class Refused extends RuntimeException {
    public static final int NO_SUCH_METHOD = 1_000_001;
    public static final int WRONG_ARGUMENTS = 1_000_002;

    /** The code of a reply whose result could not be sent. It is not thrown as a refusal. */
    public static final int BAD_RESULT = 1_000_003;

    /** Not a refusal: the {@code appCode()} of a PLUGIN_FAILED at the memory quota. */
    public static final int OVER_QUOTA = 1_000_004;

    private static final long serialVersionUID = 1;

    private final int code;

    /** A method's own codes are 1 to 999,999. */
    public Refused(int code, String message) {
        super(Objects.requireNonNull(message));
        this.code = code;
    }

    public int code() {
        return code;
    }
}
