//! The binding's only reader and writer of MessagePack.
//!
//! No encoding may change. Typed services use the shortest forms, and replicas compare the bytes.
//! The kv, queue and SQL clients use longer headers, and a retry under an idempotency key must send
//! the same bytes as the first attempt, which an older program may have made.

use crate::{sys, Error, Result};

/// The limit on nested arrays and maps.
pub(crate) const DEPTH_MAX: usize = 200;

pub(crate) const NIL: u8 = 0xc0;
/// The codes of a bin and a str with a length of one byte.
pub(crate) const BIN: u8 = 0xc4;
pub(crate) const STR: u8 = 0xd9;

/// A parsed value.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<'a> {
    Nil,
    Bool(bool),
    Integer(i128),
    Float(f64),
    /// A str or a bin.
    Raw(&'a [u8]),
    Array(Vec<Value<'a>>),
    /// Keys and values alternate.
    Map(Vec<Value<'a>>),
    Extension,
}

impl<'a> Value<'a> {
    /// Reads exactly one value of a typed service.
    pub(crate) fn parse(data: &'a [u8], depth_max: usize) -> Option<Value<'a>> {
        let mut reader = Reader(data);
        reader.read(depth_max, true).filter(|_| reader.0.is_empty())
    }

    pub(crate) fn raw(&self) -> Option<&'a [u8]> {
        match self {
            Value::Raw(data) => Some(data),
            _ => None,
        }
    }

    pub(crate) fn text(&self) -> Option<&'a str> {
        std::str::from_utf8(self.raw()?).ok()
    }

    pub(crate) fn items(&self) -> Option<&[Value<'a>]> {
        match self {
            Value::Array(items) => Some(items),
            _ => None,
        }
    }

    pub(crate) fn pairs(&self) -> Option<std::slice::Chunks<'_, Value<'a>>> {
        match self {
            Value::Map(items) => Some(items.chunks(2)),
            _ => None,
        }
    }

    /// Returns 0 for another type. `bytes` and `array` return an empty vector in that case.
    pub(crate) fn int(&self) -> i64 {
        match self {
            Value::Integer(value) => *value as i64,
            _ => 0,
        }
    }

    pub(crate) fn bytes(&self) -> Vec<u8> {
        self.raw().unwrap_or_default().to_vec()
    }

    pub(crate) fn array(self) -> Vec<Value<'a>> {
        match self {
            Value::Array(items) => items,
            _ => Vec::new(),
        }
    }
}

impl<'a> From<&'a [u8]> for Value<'a> {
    fn from(value: &'a [u8]) -> Self {
        Value::Raw(value)
    }
}

impl<'a> From<&'a str> for Value<'a> {
    fn from(value: &'a str) -> Self {
        Value::Raw(value.as_bytes())
    }
}

impl From<i64> for Value<'_> {
    fn from(value: i64) -> Self {
        Value::Integer(value.into())
    }
}

impl From<bool> for Value<'_> {
    fn from(value: bool) -> Self {
        Value::Bool(value)
    }
}

impl<'a, T: Into<Value<'a>>> From<Option<T>> for Value<'a> {
    fn from(value: Option<T>) -> Self {
        value.map_or(Value::Nil, Into::into)
    }
}

/// Encodes a command of kv or queue as `[name, value...]`.
pub(crate) fn pack(name: &str, values: &[Value]) -> Vec<u8> {
    let mut out = Vec::new();
    pack_array(&mut out, 1 + values.len());
    pack_text(&mut out, name);
    values.iter().for_each(|value| pack_value(&mut out, value));
    out
}

fn pack_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Nil => out.push(NIL),
        Value::Bool(value) => pack_bool(out, *value),
        Value::Integer(value) => pack_integer(out, *value),
        Value::Raw(value) => pack_bytes(out, BIN, value),
        Value::Array(values) => {
            pack_sized(out, 0xdc - 1, values.len() as i128, 2);
            values.iter().for_each(|value| pack_value(out, value));
        }
        _ => unreachable!("no command of kv or queue has a float, a map or an extension"),
    }
}

/// Writes a code and a number of at least `1 << power_min` bytes. `code` is that of a number of one
/// byte; the codes of larger ones follow it.
#[inline]
fn pack_sized(out: &mut Vec<u8>, code: u8, number: i128, power_min: u8) {
    let magnitude = if number < 0 { !number << 1 } else { number } as u64;
    let [.., a, b, c, d] = (number as u64).to_be_bytes();
    match (magnitude, power_min) {
        (0..=0xff, 0) => out.extend([code, d]),
        (0..=0xffff, 0..=1) => out.extend([code + 1, c, d]),
        (0..=0xffff_ffff, _) => out.extend([code + 2, a, b, c, d]),
        _ => {
            out.push(code + 3);
            out.extend((number as u64).to_be_bytes());
        }
    }
}

pub(crate) fn pack_bool(out: &mut Vec<u8>, value: bool) {
    out.push(0xc2 + u8::from(value));
}

/// The value must fit an i64 or a u64.
pub(crate) fn pack_integer(out: &mut Vec<u8>, value: impl Into<i128>) {
    match value.into() {
        number @ -32..=127 => out.push(number as u8),
        number => pack_sized(out, if number < 0 { 0xd0 } else { 0xcc }, number, 0),
    }
}

pub(crate) fn pack_float(out: &mut Vec<u8>, value: f64) {
    out.push(0xcb);
    out.extend(value.to_be_bytes());
}

/// `code` is BIN or STR. Unlike `pack_text`, this always writes a separate length.
pub(crate) fn pack_bytes(out: &mut Vec<u8>, code: u8, value: &[u8]) {
    pack_sized(out, code, value.len() as i128, 0);
    out.extend_from_slice(value);
}

pub(crate) fn pack_text(out: &mut Vec<u8>, text: &str) {
    match text.len() {
        size @ 0..=31 => out.push(0xa0 | size as u8),
        size => pack_sized(out, STR, size as i128, 0),
    }
    out.extend_from_slice(text.as_bytes());
}

pub(crate) fn pack_array(out: &mut Vec<u8>, count: usize) {
    match count {
        0..=15 => out.push(0x90 | count as u8),
        _ => pack_sized(out, 0xdc - 1, count as i128, 1),
    }
}

pub(crate) fn pack_map(out: &mut Vec<u8>, count: usize) {
    match count {
        0..=15 => out.push(0x80 | count as u8),
        _ => pack_sized(out, 0xde - 1, count as i128, 1),
    }
}

/// Decodes a reply of kv or queue, which must be an array of at least `length` items.
pub(crate) fn unpack(data: &[u8], length: usize) -> Result<Vec<Value<'_>>> {
    let found = Reader(data).value().map_or_else(Vec::new, Value::array);
    if found.len() < length {
        return Err(Error::refusal(sys::ERR_MALFORMED, "unexpected MessagePack in the reply"));
    }
    Ok(found)
}

/// Reads consecutive values. Its methods return None for truncated input or an unexpected type.
pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, size: u64) -> Option<&'a [u8]> {
        let taken = self.0.get(..size.try_into().ok()?)?;
        self.0 = &self.0[taken.len()..];
        Some(taken)
    }

    /// Reads the first byte of the next value.
    pub fn code(&mut self) -> Option<u8> {
        Some(self.take(1)?[0])
    }

    pub fn number(&mut self, size: u64) -> Option<u64> {
        Some(self.take(size)?.iter().fold(0, |value, byte| value << 8 | u64::from(*byte)))
    }

    /// Reads the integer that starts with `code`. A u64 above `i64::MAX` wraps.
    pub fn integer(&mut self, code: u8) -> Option<i64> {
        Some(match code {
            0..=0x7f | 0xe0.. => (code as i8).into(),
            0xcc..=0xcf => self.number(1 << (code - 0xcc))? as i64,
            0xd0..=0xd3 => {
                let unused = 64 - (8 << (code - 0xd0));
                (self.number(1 << (code - 0xd0))? << unused) as i64 >> unused
            }
            _ => return None,
        })
    }

    /// Reads the str or bin that starts with `code`.
    pub fn bytes(&mut self, code: u8) -> Option<&'a [u8]> {
        let size = match code {
            0xa0..=0xbf => u64::from(code & 31),
            0xc4..=0xc6 => self.number(1 << (code - BIN))?,
            0xd9..=0xdb => self.number(1 << (code - STR))?,
            _ => return None,
        };
        self.take(size)
    }

    /// Reads the header of an array and returns the number of its items, which come next.
    pub fn count(&mut self) -> Option<u64> {
        let code = self.code().filter(|code| matches!(code, 0x90..=0x9f | 0xdc | 0xdd))?;
        self.length(code)
    }

    /// As `count`, for a map.
    pub fn pair_count(&mut self) -> Option<u64> {
        let code = self.code().filter(|code| matches!(code, 0x80..=0x8f | 0xde | 0xdf))?;
        self.length(code)
    }

    /// Reads the length of the array or map that starts with `code`.
    fn length(&mut self, code: u8) -> Option<u64> {
        match code {
            0x80..=0x9f => Some(u64::from(code & 15)),
            _ => self.number(2 << (code & 1)),
        }
    }

    /// Reads a value that holds no float, map or extension.
    pub fn value(&mut self) -> Option<Value<'a>> {
        self.read(DEPTH_MAX, false)
    }

    /// Reads a value of any kind.
    pub fn typed_value(&mut self) -> Option<Value<'a>> {
        self.read(DEPTH_MAX, true)
    }

    fn read(&mut self, depth: usize, is_typed: bool) -> Option<Value<'a>> {
        let code = self.code()?;
        Some(match code {
            0..=0x7f | 0xcc..=0xce | 0xd0..=0xd3 | 0xe0.. => self.integer(code)?.into(),
            0xcf => Value::Integer(self.number(8)?.into()),
            0x90..=0x9f | 0xdc | 0xdd => Value::Array(self.items(code, 1, depth, is_typed)?),
            0xa0..=0xbf | 0xc4..=0xc6 | 0xd9..=0xdb => Value::Raw(self.bytes(code)?),
            NIL => Value::Nil,
            0xc1 => return None,
            0xc2 | 0xc3 => Value::Bool(code == 0xc3),
            _ if !is_typed => return None,
            0x80..=0x8f | 0xde | 0xdf => Value::Map(self.items(code, 2, depth, is_typed)?),
            0xca => Value::Float(f32::from_bits(self.number(4)? as u32).into()),
            0xcb => Value::Float(f64::from_bits(self.number(8)?)),
            0xc7..=0xc9 => {
                let size = self.number(1 << (code - 0xc7))?;
                self.take(1 + size).map(|_| Value::Extension)?
            }
            0xd4..=0xd8 => self.take(1 + (1 << (code - 0xd4))).map(|_| Value::Extension)?,
        })
    }

    /// Each entry has `width` values. The vector grows with the input, so a false count allocates
    /// little.
    fn items(&mut self, code: u8, width: u64, depth: usize, typed: bool) -> Option<Vec<Value<'a>>> {
        let (count, depth) = (width * self.length(code)?, depth.checked_sub(1)?);
        let mut items = Vec::with_capacity(count.min(32) as usize);
        for _ in 0..count {
            items.push(self.read(depth, typed)?);
        }
        Some(items)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_come_back_in_their_shortest_form() {
        for (value, size) in [
            (0, 1),
            (127, 1),
            (128, 2),
            (255, 2),
            (256, 3),
            (65536, 5),
            (1 << 32, 9),
            (i64::MAX, 9),
            (-32, 1),
            (-33, 2),
            (-128, 2),
            (-129, 3),
            (-32769, 5),
            (i64::MIN, 9),
        ] {
            let packed = pack("x", &[value.into()]);
            assert_eq!(packed.len(), 3 + size, "{}", value);
            assert_eq!(unpack(&packed, 2).unwrap()[1], Value::from(value));
        }
    }

    #[test]
    fn truncated_input_is_an_error() {
        let packed = pack("put", &["key".into(), Value::Raw(&[7; 70000]), true.into()]);
        assert_eq!(unpack(&packed, 4).unwrap()[2], Value::Raw(&[7; 70000]));
        for length in 0..20 {
            assert!(unpack(&packed[..length], 1).is_err());
        }
    }
}
