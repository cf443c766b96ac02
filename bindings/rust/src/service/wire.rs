//! All of MessagePack, in the shortest forms, as typed services require it.

use std::collections::BTreeMap;

const CALL_DEPTH_MAX: usize = 32;
pub(crate) const STATE_DEPTH_MAX: usize = 200;

/// A snapshot omits fields that have their default, and allows floats that are not finite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Call,
    State,
}

/// The names of the fields of each record type in a state.
pub type Layout = BTreeMap<&'static str, Vec<&'static str>>;

#[derive(Default)]
pub(crate) enum Form {
    /// Records omit the fields that have their default.
    #[default]
    Snapshot,
    /// A stored default: records have a mark and all their fields.
    Whole,
    /// The records of the layout have all their fields, so that their defaults do not matter.
    Digest(Layout),
}

/// What a [`Writer`] tracks while it writes state. A path lists the fields that lead to a value.
#[derive(Default)]
pub(crate) struct Writing {
    pub(crate) form: Form,
    pub(crate) path: String,
    /// By path: an omitted value, and its whole form.
    pub(crate) omitted: BTreeMap<String, (Vec<u8>, Vec<u8>)>,
}

/// A parsed value.
#[derive(Debug)]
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
    /// Exactly one value.
    pub(crate) fn parse(data: &'a [u8], depth_max: usize) -> Option<Value<'a>> {
        let mut parser = Parser(data);
        parser.value(depth_max).filter(|_| parser.0.is_empty())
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
}

/// Parses `[name, value...]`.
pub(crate) fn split_call(payload: &[u8]) -> Option<(&str, Vec<Value<'_>>)> {
    match Value::parse(payload, CALL_DEPTH_MAX)? {
        Value::Array(mut items) if !items.is_empty() => Some((items.remove(0).text()?, items)),
        _ => None,
    }
}

struct Parser<'a>(&'a [u8]);

impl<'a> Parser<'a> {
    fn take(&mut self, size: u64) -> Option<&'a [u8]> {
        let taken = self.0.get(..size as usize)?;
        self.0 = &self.0[taken.len()..];
        Some(taken)
    }

    fn number(&mut self, size: u64) -> Option<u64> {
        Some(self.take(size)?.iter().fold(0, |value, &byte| value << 8 | u64::from(byte)))
    }

    /// Grows with the input, so a false count allocates nothing.
    fn items(&mut self, count: u64, depth: usize) -> Option<Vec<Value<'a>>> {
        let depth = depth.checked_sub(1)?;
        let mut items = Vec::new();
        for _ in 0..count {
            items.push(self.value(depth)?);
        }
        Some(items)
    }

    fn value(&mut self, depth: usize) -> Option<Value<'a>> {
        let code = self.number(1)?;
        let number = match code {
            0x80..=0x9f => code & 15,
            0xa0..=0xbf => code & 31,
            0xc4..=0xc9 => self.number(1 << ((code - 0xc4) % 3))?,
            0xca..=0xd3 => self.number(1 << (code & 3))?,
            0xd4..=0xd8 => 1 << (code - 0xd4),
            0xd9..=0xdb => self.number(1 << (code - 0xd9))?,
            0xdc..=0xdf => self.number(2 << (code & 1))?,
            _ => 0,
        };
        Some(match code {
            0x80..=0x8f | 0xde | 0xdf => Value::Map(self.items(2 * number, depth)?),
            0x90..=0x9f | 0xdc | 0xdd => Value::Array(self.items(number, depth)?),
            0xa0..=0xbf | 0xc4..=0xc6 | 0xd9..=0xdb => Value::Raw(self.take(number)?),
            0xc0 => Value::Nil,
            0xc1 => return None,
            0xc2 | 0xc3 => Value::Bool(code == 0xc3),
            0xc7..=0xc9 | 0xd4..=0xd8 => self.take(1 + number).map(|_| Value::Extension)?,
            0xca => Value::Float(f32::from_bits(number as u32).into()),
            0xcb => Value::Float(f64::from_bits(number)),
            0xcc..=0xcf => Value::Integer(number.into()),
            0xd0..=0xd3 => {
                let unused = 64 - (8 << (code & 3));
                Value::Integer(((number as i64) << unused >> unused).into())
            }
            _ => Value::Integer((code as i8).into()),
        })
    }
}

/// What [`Data::write`](super::Data::write) writes to.
pub struct Writer {
    pub(crate) bytes: Vec<u8>,
    pub(crate) purpose: Purpose,
    /// False after a value that has no encoding.
    pub(crate) is_valid: bool,
    pub(crate) state: Writing,
}

impl Writer {
    pub(crate) fn new(purpose: Purpose) -> Writer {
        Writer { bytes: Vec::new(), purpose, is_valid: true, state: Writing::default() }
    }

    /// `code` is that of a number of one byte; the codes of larger ones follow it.
    fn sized(&mut self, code: u8, number: i128, power_min: u8) {
        let magnitude = if number < 0 { !number << 1 } else { number };
        let power = (power_min..3).find(|power| magnitude >> (8 << power) == 0).unwrap_or(3);
        self.bytes.push(code + power);
        self.bytes.extend_from_slice(&number.to_be_bytes()[16 - (1 << power)..]);
    }

    pub(crate) fn integer(&mut self, number: i128) {
        match number {
            -32..=127 => self.bytes.push(number as u8),
            _ => self.sized(if number < 0 { 0xd0 } else { 0xcc }, number, 0),
        }
    }

    pub(crate) fn array(&mut self, count: usize) -> &mut Writer {
        match count {
            0..=15 => self.bytes.push(0x90 | count as u8),
            _ => self.sized(0xdc - 1, count as i128, 1),
        }
        self
    }

    pub(crate) fn map(&mut self, count: usize) -> &mut Writer {
        match count {
            0..=15 => self.bytes.push(0x80 | count as u8),
            _ => self.sized(0xde - 1, count as i128, 1),
        }
        self
    }

    pub(crate) fn text(&mut self, text: &str) -> &mut Writer {
        match text.len() {
            size @ 0..=31 => self.bytes.push(0xa0 | size as u8),
            size => self.sized(0xd9, size as i128, 0),
        }
        self.bytes.extend_from_slice(text.as_bytes());
        self
    }

    /// Stands for a value that has no encoding. No type accepts this extension value.
    pub(crate) fn invalid(&mut self) {
        self.is_valid = false;
        self.bytes.extend([0xd4, 0, 0]);
    }

    pub(crate) fn binary(&mut self, data: &[u8]) {
        self.sized(0xc4, data.len() as i128, 0);
        self.bytes.extend_from_slice(data);
    }
}
