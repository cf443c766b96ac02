package org.raftcs.service;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** A method that runs on one replica, and must not change the state. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface Query {
    /** The names of the arguments. */
    String[] value() default {};

    /** The behaviour version that added the method. */
    int since() default 1;
}
