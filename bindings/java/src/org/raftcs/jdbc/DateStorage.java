package org.raftcs.jdbc;

import java.sql.Date;
import java.sql.SQLDataException;
import java.sql.Time;
import java.sql.Timestamp;
import java.text.ParsePosition;
import java.text.SimpleDateFormat;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.temporal.Temporal;
import java.util.Calendar;
import java.util.Locale;
import java.util.TimeZone;

/**
 * How a connection stores dates. The URL options and their formats are those of the Xerial driver.
 *
 * @param unitMs the unit of an integer
 * @param pattern of text, for {@link SimpleDateFormat}
 */
record DateStorage(Format format, long unitMs, String pattern) {
    enum Format {
        UTC_TEXT, // without any option: see Times
        INTEGER,
        REAL,
        TEXT
    }

    static final String PATTERN = "yyyy-MM-dd HH:mm:ss.SSS";
    static final DateStorage DEFAULT = new DateStorage(Format.UTC_TEXT, 1, PATTERN);

    private static final double DAY_MS = 86_400_000;
    private static final double JULIAN_DAY_OF_1970 = 2_440_587.5;

    /** Converts a parameter for the database. {@code calendar} may be null. */
    Object write(Object value, Calendar calendar) throws SQLDataException {
        if (format == Format.UTC_TEXT) {
            return calendar != null && value instanceof java.util.Date time
                    ? Times.at(time, calendar)
                    : Values.packed(value);
        } else if (!(value instanceof java.util.Date date)) {
            return value instanceof Temporal ? value.toString() : Values.packed(value);
        } else if (format == Format.INTEGER) {
            return date.getTime() / unitMs;
        } else if (format == Format.REAL) {
            return date.getTime() / DAY_MS + JULIAN_DAY_OF_1970;
        } else {
            return formatter(zoneOf(calendar)).format(date);
        }
    }

    /** Converts a stored value for the program. {@code calendar} may be null. */
    <T> T read(Object value, Class<T> type, Calendar calendar) throws SQLDataException {
        boolean isTime = java.util.Date.class.isAssignableFrom(type)
                || Temporal.class.isAssignableFrom(type);
        if (value == null || !isTime) {
            return Values.as(value, type);
        }
        TimeZone zone = zoneOf(calendar);
        Long ms = format == Format.UTC_TEXT ? null : epochMs(value, zone);
        if (ms == null && calendar != null && (type == Date.class || type == Time.class)) {
            LocalDateTime local = type == Date.class
                    ? Times.local(value).toLocalDate().atStartOfDay()
                    : Times.timeOfDay(value).atDate(LocalDate.EPOCH);
            ms = Times.epochMs(local, zone);
        }
        if (ms == null) {
            return type == Timestamp.class && (calendar != null || format != Format.UTC_TEXT)
                    ? type.cast(Timestamp.from(Times.instant(value, zone.toZoneId())))
                    : Values.as(value, type);
        } else if (type == Date.class) {
            return type.cast(new Date(ms));
        } else if (type == Time.class) {
            return type.cast(new Time(ms));
        }
        return Values.as(Instant.ofEpochMilli(ms).atZone(zone.toZoneId()).toOffsetDateTime(), type);
    }

    /** Null for text that does not match the pattern. */
    private Long epochMs(Object value, TimeZone zone) throws SQLDataException {
        if (value instanceof Number day && (format == Format.REAL || value instanceof Double)) {
            return Math.round((day.doubleValue() - JULIAN_DAY_OF_1970) * DAY_MS);
        } else if (value instanceof Long) {
            return Values.whole(value, Long.MIN_VALUE / unitMs, Long.MAX_VALUE / unitMs) * unitMs;
        }
        String text = Values.text(value);
        if (pattern.equals(PATTERN) && text.length() != PATTERN.length()) {
            return null; // SimpleDateFormat would read the fraction .5 as 5 ms
        }
        ParsePosition end = new ParsePosition(0);
        java.util.Date date = formatter(zone).parse(text, end);
        return date != null && end.getIndex() == text.length() ? date.getTime() : null;
    }

    private SimpleDateFormat formatter(TimeZone zone) {
        SimpleDateFormat formatter = new SimpleDateFormat(pattern, Locale.US);
        formatter.setTimeZone(zone);
        formatter.setLenient(false);
        return formatter;
    }

    private static TimeZone zoneOf(Calendar calendar) {
        return calendar == null ? TimeZone.getDefault() : calendar.getTimeZone();
    }
}
