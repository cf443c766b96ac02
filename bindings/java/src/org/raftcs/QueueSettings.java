package org.raftcs;

import java.time.Duration;
import java.util.Locale;

/** The settings of a new queue. It is immutable: each method returns a copy. */
public final class QueueSettings {
    /** The service's defaults (plugins/queue/README.md). */
    public static final QueueSettings DEFAULTS = new QueueSettings(null, null, null, null, null);

    private final Policy policy;
    private final Long visibilityMs;
    private final Long graceMs;
    private final Long attemptsMax;
    private final Long jobsMax;

    /** Selects the worker for the next job. */
    public enum Policy {
        /** The free workers in turn. */
        ROUND_ROBIN,
        /** The one with the fewest jobs. */
        LEAST_LOADED
    }

    private QueueSettings(
            Policy policy, Long visibilityMs, Long graceMs, Long attemptsMax, Long jobsMax) {
        this.policy = policy;
        this.visibilityMs = visibilityMs;
        this.graceMs = graceMs;
        this.attemptsMax = attemptsMax;
        this.jobsMax = jobsMax;
    }

    public QueueSettings withPolicy(Policy other) {
        return new QueueSettings(other, visibilityMs, graceMs, attemptsMax, jobsMax);
    }

    /** How long a worker has a job without extending it. */
    public QueueSettings withVisibility(Duration time) {
        return new QueueSettings(policy, time.toMillis(), graceMs, attemptsMax, jobsMax);
    }

    /** How long a worker that is not connected keeps its jobs. */
    public QueueSettings withGrace(Duration time) {
        return new QueueSettings(policy, visibilityMs, time.toMillis(), attemptsMax, jobsMax);
    }

    /** How often a job is delivered before it becomes a dead letter. */
    public QueueSettings withAttempts(long most) {
        return new QueueSettings(policy, visibilityMs, graceMs, most, jobsMax);
    }

    /** The maximum number of jobs in the queue. */
    public QueueSettings withJobs(long most) {
        return new QueueSettings(policy, visibilityMs, graceMs, attemptsMax, most);
    }

    /** The command that makes such a queue. */
    Object[] command(String name) {
        String word = policy == null ? null : policy.name().toLowerCase(Locale.ROOT);
        return new Object[] {"create", name, word, visibilityMs, graceMs, attemptsMax, jobsMax};
    }
}
