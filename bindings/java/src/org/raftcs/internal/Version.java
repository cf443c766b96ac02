// Made by bindings/gen/generate.py from raftcs.h: do not edit.
package org.raftcs.internal;

/** Of the header that the classes were written for. */
public final class Version {
    public static final int MAJOR = 0;
    public static final int MINOR = 11;

    private Version() {}
}
