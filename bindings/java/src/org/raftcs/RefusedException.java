package org.raftcs;

import java.util.Map;

/** The state machine has refused the command, as it does on every server. Nothing has changed. */
public final class RefusedException extends RaftcsException {
    private static final long serialVersionUID = 1;

    RefusedException(int code, String sentence) {
        super(Status.APPLY_REJECTED, Outcome.APPLIED, sentence, 0, code);
    }

    static RefusedException of(int code, Map<Integer, String> sentences) {
        return new RefusedException(code, sentences.getOrDefault(code, "code " + code));
    }

    static boolean is(Throwable error, int code) {
        return error instanceof RefusedException refusal && refusal.code() == code;
    }

    /** The number that the state machine gives its refusal; for kv see {@link KvCode}. */
    public int code() {
        return appCode();
    }
}
