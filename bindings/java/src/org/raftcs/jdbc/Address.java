package org.raftcs.jdbc;

import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.sql.SQLNonTransientConnectionException;
import java.text.SimpleDateFormat;
import java.time.Duration;
import java.util.Locale;
import java.util.Map;
import java.util.Properties;
import java.util.TreeMap;

/**
 * What a URL says, as {@code jdbc:raftcs:127.0.0.1:7001,127.0.0.1:7002/shop?stale=true}.
 *
 * @param endpoints those of the servers; empty: of the variable RAFTCS_ENDPOINTS
 * @param settings of the client
 * @param isStale any member answers what only reads outside a transaction
 * @param isLocking transactions wait for each other, as after BEGIN IMMEDIATE
 */
record Address(
        String endpoints,
        String service,
        Map<String, String> settings,
        boolean isStale,
        boolean isLocking,
        DateStorage dates) {
    static final String PREFIX = "jdbc:raftcs:";

    /** {@code more} has options, too, and what others give to every driver. */
    static Address of(String url, Properties more) throws SQLNonTransientConnectionException {
        String[] parts = url.substring(PREFIX.length()).split("\\?", 2);
        Map<String, String> options = new TreeMap<>();
        more.stringPropertyNames().forEach(name -> options.put(name, more.getProperty(name)));
        options.remove("user"); // as there are keys instead: the setting security.key
        options.remove("password");
        if (parts.length > 1) {
            for (String each : parts[1].split("&")) {
                String[] pair = each.split("=", 2);
                options.put(pair[0], pair.length < 2 ? "" : decoded(pair[1]));
            }
        }
        // The slashes of tcp://host:port are none before a service.
        int slash = parts[0].lastIndexOf('/');
        boolean hasService = slash == 0 || slash > 0 && parts[0].charAt(slash - 1) != '/';
        String endpoints = hasService ? parts[0].substring(0, slash) : parts[0];
        String service = hasService ? parts[0].substring(slash + 1) : "";
        return of(endpoints, service.isEmpty() ? "sql" : service, options);
    }

    private static String decoded(String value) {
        return URLDecoder.decode(value, StandardCharsets.UTF_8);
    }

    private static Address of(String endpoints, String service, Map<String, String> options)
            throws SQLNonTransientConnectionException {
        // What a client loses with its session, no connection would miss.
        Map<String, String> settings = new TreeMap<>(Map.of("client.expiry", "renew_any"));
        DateStorage dates = takeDates(options);
        boolean isStale = false;
        boolean isLocking = false;
        for (Map.Entry<String, String> each : options.entrySet()) {
            String name = each.getKey();
            String value = each.getValue();
            if (name.startsWith("client.") || name.startsWith("network.")
                    || name.startsWith("security.")) {
                settings.put(name, value); // the library knows which ones there are
            } else if (name.equals("timeout")) {
                settings.put("client.request.timeout_ms", milliseconds(value));
            } else if (name.equals("stale")) {
                isStale = choice(name, value, "true", "false");
            } else if (name.equals("transaction_mode")) { // as other drivers for SQLite call it
                isLocking = choice(name, value.toLowerCase(), "immediate", "deferred");
            } else {
                throw refusal("unknown option " + name
                        + ": use timeout, stale, transaction_mode, date_class,"
                        + " date_precision, date_string_format and client.SETTING");
            }
        }
        return new Address(endpoints, service, settings, isStale, isLocking, dates);
    }

    /** Removes the date options. If any is given, the others have the Xerial driver's defaults. */
    private static DateStorage takeDates(Map<String, String> options)
            throws SQLNonTransientConnectionException {
        String kind = options.remove("date_class");
        String unit = options.remove("date_precision");
        String pattern = options.remove("date_string_format");
        if (kind == null && unit == null && pattern == null) {
            return DateStorage.DEFAULT;
        }
        var format = switch (kind == null ? "integer" : kind.toLowerCase(Locale.ROOT)) {
            case "integer" -> DateStorage.Format.INTEGER;
            case "real" -> DateStorage.Format.REAL;
            case "text" -> DateStorage.Format.TEXT;
            default -> throw refusal("date_class must be integer, real or text, not " + kind);
        };
        boolean isSeconds = unit != null && choice(
                "date_precision", unit.toLowerCase(Locale.ROOT), "seconds", "milliseconds");
        try {
            return new DateStorage(format, isSeconds ? 1000 : 1, pattern == null
                    ? DateStorage.PATTERN
                    : new SimpleDateFormat(pattern).toPattern());
        } catch (IllegalArgumentException error) {
            throw refusal("the option date_string_format is not a SimpleDateFormat pattern: "
                    + error.getMessage());
        }
    }

    private static boolean choice(String name, String value, String yes, String no)
            throws SQLNonTransientConnectionException {
        if (!value.equals(yes) && !value.equals(no)) {
            throw refusal("option " + name + " must be " + yes + " or " + no + ", not " + value);
        }
        return value.equals(yes);
    }

    private static String milliseconds(String seconds) throws SQLNonTransientConnectionException {
        try {
            long ms = (long) (Double.parseDouble(seconds) * 1000);
            return String.valueOf(Duration.ofMillis(Math.max(1, ms)).toMillis());
        } catch (NumberFormatException error) {
            throw refusal("the option timeout must be a number of seconds, not " + seconds);
        }
    }

    private static SQLNonTransientConnectionException refusal(String sentence) {
        return new SQLNonTransientConnectionException("raftcs: " + sentence, "08001");
    }
}
