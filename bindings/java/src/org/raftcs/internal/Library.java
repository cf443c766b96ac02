package org.raftcs.internal;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;

/**
 * Finds and loads {@code libraftcs.so} once, after the JNI library from the jar.
 *
 * <p>It uses the file named by the JVM property {@code raftcs.library} or the variable
 * {@code RAFTCS_LIBRARY}, then the system loader's search path, and then the copy in the jar, if
 * there is one.
 */
final class Library {
    private static final int OLDEST_MINOR = 10; // a node names its own library for a service

    private static final String OF_SYSTEM = "libraftcs.so." + Version.MAJOR;

    static long loadedMinor; // set while Native is initialised

    private Library() {}

    static void load() {
        Path joint = unpacked("libraftcs_java.so");
        if (joint == null) {
            throw new UnsatisfiedLinkError(
                    "the jar of raftcs has no library for " + platform() + ": build it there");
        }
        try {
            System.load(joint.toString());
        } finally {
            delete(joint);
        }
        String named = System.getProperty("raftcs.library", System.getenv("RAFTCS_LIBRARY"));
        String reason = tryToLoad(named != null ? named : OF_SYSTEM);
        if (reason != null && (named != null || !loadOwn())) {
            throw new UnsatisfiedLinkError(
                    reason
                            + "; is raftcs installed, and ldconfig run? The variable"
                            + " RAFTCS_LIBRARY may name the file");
        }
    }

    private static boolean loadOwn() {
        Path own = unpacked("libraftcs.so");
        if (own == null) {
            return false;
        }
        try {
            String reason = tryToLoad(own.toString());
            if (reason != null) {
                throw new UnsatisfiedLinkError("the one in the jar: " + reason);
            }
            return true;
        } finally {
            delete(own);
        }
    }

    /** Returns null on success, and otherwise the reason why the file cannot be used. */
    private static String tryToLoad(String file) {
        byte[][] why = new byte[1][];
        long version = Native.load(Native.text(file), why);
        if (version < 0) {
            return "cannot load " + file + ": " + new String(why[0], StandardCharsets.UTF_8);
        }
        long major = version >> 24;
        long minor = version >> 16 & 255;
        if (major == Version.MAJOR && minor >= OLDEST_MINOR) {
            loadedMinor = minor;
            return null;
        }
        return String.format(
                "%s has version %d.%d, and this needs %d.%d or a later minor",
                file, major, minor, Version.MAJOR, OLDEST_MINOR);
    }

    private static String platform() {
        return "linux-" + System.getProperty("os.arch");
    }

    /** Extracts a resource of the jar to a temporary file. Returns null if the jar lacks it. */
    private static Path unpacked(String name) {
        try (InputStream in = Library.class.getResourceAsStream(platform() + "/" + name)) {
            if (in == null) {
                return null;
            }
            Path file = Files.createTempFile("raftcs-", ".so");
            Files.copy(in, file, StandardCopyOption.REPLACE_EXISTING);
            return file;
        } catch (IOException error) {
            throw new UncheckedIOException(
                    "cannot unpack " + name + "; -Djava.io.tmpdir may name another folder", error);
        }
    }

    /** A loaded library stays loaded after its file is deleted. */
    private static void delete(Path file) {
        try {
            Files.deleteIfExists(file);
        } catch (IOException error) {
            file.toFile().deleteOnExit();
        }
    }
}
