package org.raftcs;

/**
 * The command may have been applied or may yet be, at most once. Check its effect before you repeat
 * it: the library has already retried as often as was safe.
 */
public final class OutcomeUnknownException extends RaftcsException {
    private static final long serialVersionUID = 1;

    OutcomeUnknownException(Status status, String sentence, long retryAfterMs) {
        super(status, Outcome.UNKNOWN, sentence, retryAfterMs);
    }
}
