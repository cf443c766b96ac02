package org.raftcs.jdbc;

import java.sql.SQLDataException;
import java.sql.Timestamp;
import java.text.SimpleDateFormat;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoField;
import java.time.temporal.TemporalAccessor;
import java.util.Calendar;
import java.util.GregorianCalendar;
import java.util.Locale;
import java.util.TimeZone;

/**
 * Times as the texts that SQLite's own functions read. Those without a zone are in UTC, as {@code
 * CURRENT_TIMESTAMP} is.
 */
final class Times {
    private static final DateTimeFormatter LOCAL =
            new DateTimeFormatterBuilder()
                    .appendPattern("uuuu-MM-dd HH:mm:ss")
                    .appendFraction(ChronoField.NANO_OF_SECOND, 0, 9, true)
                    .toFormatter();
    private static final DateTimeFormatter ALL =
            new DateTimeFormatterBuilder()
                    .appendPattern("uuuu-MM-dd[[' ']['T']HH:mm[:ss]")
                    .appendFraction(ChronoField.NANO_OF_SECOND, 0, 9, true)
                    .optionalStart()
                    .appendOffset("+HH:MM", "Z")
                    .optionalEnd()
                    .optionalEnd()
                    .toFormatter();
    private static final DateTimeFormatter OF_DAY =
            new DateTimeFormatterBuilder()
                    .appendPattern("HH:mm[:ss]")
                    .appendFraction(ChronoField.NANO_OF_SECOND, 0, 9, true)
                    .toFormatter();

    private Times() {}

    /** In UTC, so that texts sort as their times do, and among those of CURRENT_TIMESTAMP. */
    static String text(Instant time) {
        return text(LocalDateTime.ofInstant(time, ZoneOffset.UTC)) + "+00:00";
    }

    static String text(LocalDateTime time) {
        return LOCAL.format(time);
    }

    /** What a clock on the wall says in the zone of a calendar. */
    static String at(java.util.Date time, Calendar calendar) {
        if (!(time instanceof Timestamp)) {
            String pattern = time instanceof java.sql.Time ? "HH:mm:ss" : "yyyy-MM-dd";
            SimpleDateFormat format = new SimpleDateFormat(pattern, Locale.US);
            format.setTimeZone(calendar.getTimeZone());
            return format.format(time);
        }
        ZoneId zone = calendar.getTimeZone().toZoneId();
        return text(LocalDateTime.ofInstant(time.toInstant(), zone));
    }

    /** By the calendar of java.sql.Date, which differs from java.time before 1900. */
    static long epochMs(LocalDateTime time, TimeZone zone) {
        Calendar calendar = new GregorianCalendar(zone);
        calendar.clear();
        calendar.set(time.getYear(), time.getMonthValue() - 1, time.getDayOfMonth(),
                time.getHour(), time.getMinute(), time.getSecond());
        return calendar.getTimeInMillis();
    }

    /** The instant of a value; {@code zone} is that of a text that has none. */
    static Instant instant(Object value, ZoneId zone) throws SQLDataException {
        TemporalAccessor found = parsed(value);
        return found instanceof OffsetDateTime exact
                ? exact.toInstant()
                : localOf(found).atZone(zone).toInstant();
    }

    /** What a clock on the wall says, in the zone that the text has. */
    static LocalDateTime local(Object value) throws SQLDataException {
        return localOf(parsed(value));
    }

    static LocalTime timeOfDay(Object value) throws SQLDataException {
        try {
            return value instanceof String text && text.indexOf('-') < 0
                    ? LocalTime.parse(text, OF_DAY)
                    : local(value).toLocalTime();
        } catch (DateTimeParseException error) {
            throw refusal(value);
        }
    }

    private static LocalDateTime localOf(TemporalAccessor found) {
        if (found instanceof OffsetDateTime exact) {
            return exact.toLocalDateTime();
        }
        return found instanceof LocalDate day ? day.atStartOfDay() : (LocalDateTime) found;
    }

    private static TemporalAccessor parsed(Object value) throws SQLDataException {
        if (value instanceof OffsetDateTime exact) {
            return exact;
        } else if (value instanceof Number) {
            throw new SQLDataException(
                    "cannot read the number " + value + " as a date, because its unit is unknown. "
                            + NumericDates.ADVICE,
                    "22007");
        }
        try {
            return ALL.parseBest(
                    String.valueOf(value),
                    OffsetDateTime::from, LocalDateTime::from, LocalDate::from);
        } catch (DateTimeParseException error) {
            throw refusal(value);
        }
    }

    private static SQLDataException refusal(Object value) {
        return new SQLDataException("not a valid date or time: " + value, "22007");
    }
}
