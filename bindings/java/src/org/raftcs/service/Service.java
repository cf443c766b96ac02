package org.raftcs.service;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Marks the interface of a typed service. Each abstract method is a command or a query. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
public @interface Service {
    /** The type id, such as "org.example.seats". Its last part names the default service. */
    String value();

    /** The deadline of each command, query and hook of a {@link TableService}. */
    int timeoutMs() default 2000;

    /** The highest behaviour version, if no method has a higher one. */
    int version() default 1;

    /** The snapshot format that this build writes. */
    int snapshotVersion() default 1;

    /** False turns off replica comparison, which encodes the whole state. */
    boolean compare() default true;

    /** True replies after one commit instead of two; see execution-modes.md. */
    boolean earlyReplies() default false;
}
