package org.raftcs.service;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * A command that only timers can call: see {@link TableContext#schedule}. It is a void method of
 * the class that extends {@link TableService}, not of the interface, and may be private.
 */
// The name Task would be ambiguous in programs that import this package and their own with a *.
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface TableTask {
    /** The names of the arguments. */
    String[] value() default {};

    /** Makes the task periodic. The period is a {@link java.time.Duration}, such as "PT1H". */
    String every() default "";
}
