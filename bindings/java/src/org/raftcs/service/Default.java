package org.raftcs.service;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * The default of an argument or a record's field in a table service. A field that is added to a
 * stored row needs one, unless it is an Optional.
 */
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.FIELD, ElementType.PARAMETER})
public @interface Default {
    /**
     * The text that the type parses, such as "5", "PT1M" or an enum constant. For a collection it
     * is "", which is empty, and for a record "", which gives each field its own default.
     */
    String value();
}
