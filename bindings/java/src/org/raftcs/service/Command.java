package org.raftcs.service;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * A method that may change the state. In a {@link TableService} it is a transaction. In a {@link
 * StateMachine} it runs once on every replica, in log order, and must be deterministic.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface Command {
    /** The names of the arguments. */
    String[] value() default {};

    /** The behaviour version that added the method. */
    int since() default 1;

    /** Whether a key with the role {@code read} may send it. */
    boolean subscription() default false;
}
