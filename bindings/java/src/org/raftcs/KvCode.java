// Made by bindings/gen/generate.py from kv_commands.py: do not edit.
package org.raftcs;

import java.util.Map;

/** What the kv service answers when it refuses: {@link RefusedException#code}. */
public final class KvCode {
    /** No such key. */
    public static final int NOT_FOUND = 1;

    /** The comparison failed. */
    public static final int COMPARE_FAILED = 2;

    /** The value is not a number. */
    public static final int NOT_A_NUMBER = 3;

    /** Unknown or malformed kv command. */
    public static final int MALFORMED = 4;

    /** Key or value is too large, or there are too many watches. */
    public static final int TOO_LARGE = 5;

    /** The lock is not held, or was lost. */
    public static final int NOT_HELD = 6;

    /** A key and an election cannot share a name. */
    public static final int ELECTION = 7;

    /** The changes since this version are no longer retained. */
    public static final int FORGOTTEN = 8;

    static final Map<Integer, String> SENTENCES =
            Map.of(
                    1, "no such key",
                    2, "the comparison failed",
                    3, "the value is not a number",
                    4, "unknown or malformed kv command",
                    5, "key or value is too large, or there are too many watches",
                    6, "the lock is not held, or was lost",
                    7, "a key and an election cannot share a name",
                    8, "the changes since this version are no longer retained");

    private KvCode() {}
}
