package org.raftcs.service;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.URISyntaxException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.jar.Manifest;
import java.util.zip.CRC32;
import java.util.zip.CheckedInputStream;

/** The version of a plugin program, and whether it has code outside the plugin's file. */
record PluginCode(String version, boolean loadsFiles) {
    private static final Path PLUGIN_FILE = Path.of("/proc/self/fd/3"); // the node passes it
    private static final Path INSTALLED_JARS = Path.of("/usr/share/java");

    static PluginCode of(List<ServiceType> types) {
        try {
            if (isSelfContained(types)) {
                return new PluginCode(checksum(), false);
            }
        } catch (IOException | URISyntaxException | IllegalArgumentException unknown) {
            // Code of unknown origin may come from any file.
        }
        return new PluginCode(ServiceType.version(types), true);
    }

    private static boolean isSelfContained(List<ServiceType> types)
            throws IOException, URISyntaxException {
        for (ServiceType type : types) {
            if (!isPluginFile(originOf(type.implementation))
                    || readsBesideItself(type.implementation)) {
                return false;
            }
        }
        Path binding = originOf(PluginCode.class);
        for (Path entry : classPath()) {
            if (Files.exists(entry)
                    && !entry.startsWith(INSTALLED_JARS)
                    && !Files.isSameFile(entry, binding)
                    && !isPluginFile(entry)) {
                return false;
            }
        }
        return true;
    }

    /** Whether a class of the service's organization asks for the path of its jar. */
    private static boolean readsBesideItself(Class<?> service)
            throws IOException, URISyntaxException {
        String organization = organizationOf(service.getName().replace('.', '/'));
        try (JarFile jar = new JarFile(originOf(service).toFile())) {
            for (JarEntry entry : Collections.list(jar.entries())) {
                String name = entry.getName();
                boolean isOwn = organization.isEmpty()
                        ? !name.contains("/") : name.startsWith(organization);
                if (!name.endsWith(".class") || !isOwn) {
                    continue;
                }
                byte[] bytes = jar.getInputStream(entry).readAllBytes();
                String constants = new String(bytes, StandardCharsets.ISO_8859_1);
                if (constants.contains("getCodeSource") || constants.contains("java.class.path")) {
                    return true;
                }
            }
        }
        return false;
    }

    /** The first two directories, or three for a code host such as io/github/NAME/. */
    private static String organizationOf(String entry) {
        return entry.replaceFirst("^(\\w+/git(hub|lab)/\\w+/|(\\w+/){0,2}).*", "$1");
    }

    /** Compares the contents, because a program may run from a copy of its file. */
    private static boolean isPluginFile(Path path) throws IOException {
        return Files.isRegularFile(path)
                && Files.isRegularFile(PLUGIN_FILE)
                && Files.mismatch(path, PLUGIN_FILE) < 0;
    }

    private static Path originOf(Class<?> type) throws IOException, URISyntaxException {
        CodeSource source = type.getProtectionDomain().getCodeSource();
        if (source == null
                || source.getLocation() == null
                || !source.getLocation().getProtocol().equals("file")) {
            throw new IOException(type + " was not loaded from a file");
        }
        return Path.of(source.getLocation().toURI());
    }

    private static List<Path> classPath() throws IOException {
        List<Path> entries = new ArrayList<>();
        for (String property : List.of("java.class.path", "jdk.module.path")) {
            for (String entry : System.getProperty(property, "").split(":")) {
                if (!entry.isEmpty()) {
                    entries.add(Path.of(entry));
                    entries.addAll(manifestClassPath(Path.of(entry)));
                }
            }
        }
        return entries;
    }

    private static List<Path> manifestClassPath(Path path) throws IOException {
        if (!Files.isRegularFile(path)) {
            return List.of();
        }
        try (JarFile jar = new JarFile(path.toFile())) {
            Manifest manifest = jar.getManifest();
            String urls =
                    manifest == null ? null : manifest.getMainAttributes().getValue("Class-Path");
            return List.of(urls == null ? new String[0] : urls.split(" ")).stream()
                    .filter(url -> !url.isEmpty())
                    .map(url -> path.toUri().resolve(url))
                    .filter(uri -> uri.getScheme().equals("file"))
                    .map(Path::of)
                    .toList();
        }
    }

    private static String checksum() throws IOException {
        CRC32 checksum = new CRC32();
        try (InputStream in = new CheckedInputStream(Files.newInputStream(PLUGIN_FILE), checksum)) {
            in.transferTo(OutputStream.nullOutputStream());
        }
        return Long.toHexString(checksum.getValue());
    }
}
