//! The value types of docs/extend/value-types.md that the standard library lacks.

use std::cmp::Ordering;
use std::fmt::{self, Display, Formatter};
use std::hash::{Hash, Hasher};
use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const SECONDS_PER_DAY: i128 = 86_400;
const NS_PER_SECOND: i128 = 1_000_000_000;

/// A text is not a [`Date`], [`Uuid`] or [`Decimal`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError(&'static str);

impl Display for ParseError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "expected {}", self.0)
    }
}

impl std::error::Error for ParseError {}

/// Whether a text has the punctuation of `shape`, and a digit wherever that has a `0`.
fn has_shape(text: &str, shape: &str, radix: u32) -> bool {
    let fits = |(given, wanted): (char, char)| match wanted {
        '0' => given.is_digit(radix),
        _ => given == wanted,
    };
    text.len() == shape.len() && text.chars().zip(shape.chars()).all(fits)
}

/// The text of one JSON value. The library checks it, and removes white space.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Json(pub String);

/// A duration that may be negative, which `std::time::Duration` cannot be.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Nanoseconds(pub i64);

/// Parses and displays as `0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Uuid(pub u128);

impl Display for Uuid {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let hex = format!("{:032x}", self.0);
        f.pad(&[&hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..]].join("-"))
    }
}

impl FromStr for Uuid {
    type Err = ParseError;
    fn from_str(text: &str) -> Result<Uuid, ParseError> {
        let number = u128::from_str_radix(&text.replace('-', ""), 16).ok();
        let number = number.filter(|_| has_shape(text, "00000000-0000-0000-0000-000000000000", 16));
        number.map(Uuid).ok_or(ParseError("a UUID with hyphens"))
    }
}

/// A day in the years 1 to 9999. Parses and displays as `2026-01-31`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Date(u16, u8, u8);

impl Date {
    /// None if there is no such day.
    pub fn new(year: u16, month: u8, day: u8) -> Option<Date> {
        let is_valid = (1..=9999).contains(&year) && (1..=12).contains(&month);
        (is_valid && (1..=month_length(year, month)).contains(&day)).then(|| Date(year, month, day))
    }

    /// The year, month and day.
    pub fn parts(self) -> (u16, u8, u8) {
        (self.0, self.1, self.2)
    }

    /// The days since 1970-01-01.
    pub fn unix_days(self) -> i64 {
        let years = i64::from(self.0) - 1;
        let months: i64 = (1..self.1).map(|month| i64::from(month_length(self.0, month))).sum();
        years * 365 + years / 4 - years / 100 + years / 400 + months + i64::from(self.2) - 719_163
    }

    pub fn from_unix_days(days: i64) -> Option<Date> {
        let guess = 1970 + days.checked_mul(400)?.div_euclid(146_097); // off by at most a year
        let mut years = (guess - 1..=guess + 1).rev();
        let first = years.find_map(|year| {
            Date::new(year.try_into().ok()?, 1, 1).filter(|first| first.unix_days() <= days)
        })?;
        let (mut month, mut day) = (1, days - first.unix_days() + 1);
        while month < 12 && day > month_length(first.0, month).into() {
            day -= i64::from(month_length(first.0, month));
            month += 1;
        }
        Date::new(first.0, month, day.try_into().ok()?)
    }
}

fn month_length(year: u16, month: u8) -> u8 {
    match month {
        2 => 28 + u8::from(year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

impl Display for Date {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{:04}-{:02}-{:02}", self.0, self.1, self.2))
    }
}

impl FromStr for Date {
    type Err = ParseError;
    fn from_str(text: &str) -> Result<Date, ParseError> {
        let parse = || {
            has_shape(text, "0000-00-00", 10).then(|| ())?;
            Date::new(text[..4].parse().ok()?, text[5..7].parse().ok()?, text[8..].parse().ok()?)
        };
        parse().ok_or(ParseError("a date such as 2026-01-31"))
    }
}

/// The canonical form; None outside the years 1 to 9999.
pub(super) fn timestamp_text(time: SystemTime) -> Option<String> {
    let ns = match time.duration_since(UNIX_EPOCH) {
        Ok(after) => after.as_nanos() as i128,
        Err(before) => -(before.duration().as_nanos() as i128),
    };
    let (seconds, ns) = (ns.div_euclid(NS_PER_SECOND), ns.rem_euclid(NS_PER_SECOND));
    let date = Date::from_unix_days(seconds.div_euclid(SECONDS_PER_DAY) as i64)?;
    let clock = seconds.rem_euclid(SECONDS_PER_DAY);
    Some(format!("{date}T{:02}:{:02}:{:02}.{ns:09}Z", clock / 3600, clock / 60 % 60, clock % 60))
}

/// Reads the canonical form, which is the only one that the library gives out.
pub(super) fn parse_timestamp(text: &str) -> Option<SystemTime> {
    has_shape(text, "0000-00-00T00:00:00.000000000Z", 10).then(|| ())?;
    let number = |from: usize, to: usize| text[from..to].parse::<i64>().ok();
    let hours = text[..10].parse::<Date>().ok()?.unix_days() * 24 + number(11, 13)?;
    let seconds = (hours * 60 + number(14, 16)?) * 60 + number(17, 19)?;
    let whole = Duration::from_secs(seconds.unsigned_abs());
    let time = if seconds < 0 { UNIX_EPOCH - whole } else { UNIX_EPOCH + whole };
    Some(time + Duration::from_nanos(number(20, 29)? as u64))
}

/// Reads the forms that the library accepts: any offset, and up to nine decimals.
pub(super) fn parse_rfc3339(text: &str) -> Option<SystemTime> {
    let (date, rest) = (text.get(..10)?, text.get(11..)?);
    let (clock, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-'])?);
    let (clock, decimals) = clock.split_once('.').unwrap_or((clock, ""));
    let local = parse_timestamp(&format!("{date}T{clock}.{decimals:0<9}Z"))?;
    let (hours, minutes) = zone[1..].split_once(':').unwrap_or(("0", "0"));
    let number = |digits: &str| digits.parse::<u8>().ok().map(u64::from);
    let offset = Duration::from_secs(number(hours)? * 3600 + number(minutes)? * 60);
    Some(if zone.starts_with('-') { local + offset } else { local - offset })
}

/// An exact decimal number of any length, such as `-12.50`. It keeps trailing zeros, and compares
/// by value. For arithmetic, convert it to and from whole units.
#[derive(Clone, Debug)]
pub struct Decimal(String);

impl Decimal {
    /// `Decimal::from_units(1250, 2)` is 12.50.
    pub fn from_units(units: i128, decimals: usize) -> Decimal {
        let digits = format!("{:01$}", units.unsigned_abs(), decimals + 1);
        let (whole, fraction) = digits.split_at(digits.len() - decimals);
        let sign = if units < 0 { "-" } else { "" };
        Decimal(format!("{sign}{whole}{}{fraction}", if decimals > 0 { "." } else { "" }))
    }

    /// 12.5 has 1250 units of two decimals. None if that would round or overflow.
    pub fn to_units(&self, decimals: usize) -> Option<i128> {
        let (is_negative, _, whole, fraction) = self.significant();
        let sign = if is_negative { "-" } else { "" };
        let zeros = "0".repeat(decimals.checked_sub(fraction.len())?);
        format!("{sign}0{whole}{fraction}{zeros}").parse().ok()
    }

    /// The sign, and then parts whose order is that of the magnitude.
    fn significant(&self) -> (bool, usize, &str, &str) {
        let digits = self.0.trim_start_matches(['-', '0']);
        let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
        let fraction = fraction.trim_end_matches('0');
        let is_zero = whole.is_empty() && fraction.is_empty();
        (self.0.starts_with('-') && !is_zero, whole.len(), whole, fraction)
    }
}

impl Default for Decimal {
    fn default() -> Decimal {
        Decimal::from_units(0, 0)
    }
}

impl Display for Decimal {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for Decimal {
    type Err = ParseError;
    fn from_str(text: &str) -> Result<Decimal, ParseError> {
        let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
        let is_valid = text.strip_prefix('-').unwrap_or(text).splitn(2, '.').all(is_digits);
        is_valid.then(|| Decimal(text.to_owned())).ok_or(ParseError("a decimal such as -12.50"))
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Decimal) -> Ordering {
        match (self.significant(), other.significant()) {
            (own @ (false, ..), others @ (false, ..)) => own.cmp(&others),
            (own, others) => others.cmp(&own),
        }
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Decimal) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for Decimal {
    fn eq(&self, other: &Decimal) -> bool {
        self.significant() == other.significant()
    }
}

impl Eq for Decimal {}

impl Hash for Decimal {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.significant().hash(state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_follow_each_other() {
        let (first, last) = (Date(1, 1, 1).unix_days(), Date(9999, 12, 31).unix_days());
        assert_eq!((first, Date(1970, 1, 1).unix_days(), last), (-719_162, 0, 2_932_896));
        for year in 1..=9999 {
            for date in [Date(year, 1, 1), Date(year, 3, 1), Date(year, 12, 31)] {
                assert_eq!(Date::from_unix_days(date.unix_days()), Some(date));
            }
        }
        for outside in [i64::MIN, first - 1, last + 1, last + 400, i64::MAX] {
            assert_eq!(Date::from_unix_days(outside), None);
        }
        assert!("1900-02-29".parse::<Date>().is_err() && "2000-02-29".parse::<Date>().is_ok());
    }

    #[test]
    fn decimals_compare_by_value_and_never_round() {
        let number = |text: &str| text.parse::<Decimal>().unwrap();
        let rising = ["-10", "-9.5", "-0.01", "0", "0.09", "0.1", "9", "10.0"].map(number);
        assert!(rising.windows(2).all(|pair| pair[0] < pair[1] && pair[1] > pair[0]));
        assert_eq!([number("-0.0"), number("01.50")], [number("0"), number("1.5")]);
        assert_eq!(
            [2, 1, 0].map(|n| number("-12.50").to_units(n)),
            [Some(-1250), Some(-125), None]
        );
        assert_eq!(Decimal::from_units(-5, 2).to_string(), "-0.05");
        assert!(["", "-", "1.", "1e3", "1.2.3"].iter().all(|it| it.parse::<Decimal>().is_err()));
    }
}
