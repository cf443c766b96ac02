// Tests.java: minimal test helpers, so that the tests need no framework.
import java.util.Objects;

final class Tests {
    private static int failed;

    private Tests() {}

    interface Body {
        void run() throws Throwable;
    }

    static void test(String name, Body body) {
        try {
            body.run();
            System.out.println("ok " + name);
        } catch (Throwable error) {
            failed++;
            System.out.println("FAILED " + name);
            error.printStackTrace(System.out);
        }
    }

    static void equal(Object wanted, Object found) {
        if (!Objects.deepEquals(wanted, found)) {
            throw new AssertionError("it is " + found + ", not " + wanted);
        }
    }

    static void isTrue(boolean is, String what) {
        if (!is) {
            throw new AssertionError("not so: " + what);
        }
    }

    /** Runs the body, and returns its exception, which must have this type. */
    static <E extends Throwable> E fails(Class<E> type, Body body) {
        try {
            body.run();
        } catch (Throwable error) {
            if (type.isInstance(error)) {
                return type.cast(error);
            }
            throw new AssertionError("it is no " + type.getName(), error);
        }
        throw new AssertionError("it did not fail with a " + type.getName());
    }

    /** Exits with status 1 if a test has failed, and otherwise with 0. */
    static void end() {
        System.exit(failed == 0 ? 0 : 1);
    }
}
