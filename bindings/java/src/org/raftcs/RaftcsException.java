package org.raftcs;

import java.time.Duration;
import java.util.concurrent.CompletionException;

/**
 * A call that failed. {@link #outcome} says whether its command was applied.
 *
 * <p>It is a {@link CompletionException}, so that {@code join()} throws it as it is, and {@code
 * catch (RaftcsException error)} around it works. {@code get()} wraps it into an {@code
 * ExecutionException}, as always.
 *
 * <p>To handle every command that may have been applied, whatever the status, catch
 * {@link OutcomeUnknownException}.
 */
public class RaftcsException extends CompletionException {
    private static final long serialVersionUID = 1;

    private final int status;
    private final String sentence;
    private final Outcome outcome;
    private final long retryAfterMs;
    private final int appCode;

    RaftcsException(Status status, Outcome outcome, String sentence, long retryAfterMs) {
        this(status, outcome, sentence, retryAfterMs, 0);
    }

    RaftcsException(
            Status status, Outcome outcome, String sentence, long retryAfterMs, int appCode) {
        super(status.name() + ": " + (sentence.isEmpty() ? status.text() : sentence));
        this.status = status.code();
        this.sentence = sentence.isEmpty() ? status.text() : sentence;
        this.outcome = outcome;
        this.retryAfterMs = retryAfterMs;
        this.appCode = appCode;
    }

    /** The exception for a status; an {@link OutcomeUnknownException} if that is its outcome. */
    public static RaftcsException of(Status status, Outcome outcome, String sentence) {
        return of(status, outcome, sentence, 0, 0);
    }

    static RaftcsException of(
            Status status, Outcome outcome, String sentence, long retryAfterMs, int appCode) {
        return outcome == Outcome.UNKNOWN
                ? new OutcomeUnknownException(status, sentence, retryAfterMs)
                : new RaftcsException(status, outcome, sentence, retryAfterMs, appCode);
    }

    /** Returns the error of a call that the library did not accept. */
    static RaftcsException refusal(Status status) {
        return of(status, Outcome.NOT_APPLIED, "");
    }

    /** Was the session lost? */
    static boolean isExpired(Throwable error) {
        return error instanceof RaftcsException found
                && found.status() == Status.SESSION_EXPIRED;
    }

    /** Turns an unknown outcome into NOT_APPLIED, for an attempt that leaves no effect behind. */
    RaftcsException withoutEffect() {
        return outcome == Outcome.UNKNOWN
                ? of(status(), Outcome.NOT_APPLIED, sentence, retryAfterMs, appCode)
                : this;
    }

    /** The reason for the failure. */
    public Status status() {
        return Status.of(status);
    }

    /** {@code Refused.OVER_QUOTA} at the memory quota, a {@link RefusedException}'s code, or 0. */
    public int appCode() {
        return appCode;
    }

    /** The message without the name of the status. */
    public String sentence() {
        return sentence;
    }

    /** Returns whether the command was applied. */
    public Outcome outcome() {
        return outcome;
    }

    /** Whether the command may have been applied, at most once, although the call failed. */
    public boolean mayHaveHappened() {
        return outcome == Outcome.UNKNOWN;
    }

    /** The call had no effect and never will, and the same call may succeed later. */
    public boolean isSafeToRetry() {
        return outcome == Outcome.NOT_APPLIED && status().isRetriable();
    }

    /** With BUSY, a suggested delay before a retry; otherwise zero. */
    public Duration retryAfter() {
        return Duration.ofMillis(retryAfterMs);
    }
}
