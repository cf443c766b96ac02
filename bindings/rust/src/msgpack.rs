//! The part of msgpack that the services need: kv and queue in whole values, sql piece by piece.

use crate::{sys, Error, Result};

/// A simple value. Texts are read as bytes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Nil,
    Bool(bool),
    Int(i64),
    Bytes(Vec<u8>),
    Array(Vec<Value>),
}

impl Value {
    pub fn int(&self) -> i64 {
        if let Value::Int(value) = self {
            return *value;
        }
        0
    }

    pub fn bytes(self) -> Vec<u8> {
        if let Value::Bytes(value) = self {
            return value;
        }
        Vec::new()
    }

    pub fn array(self) -> Vec<Value> {
        if let Value::Array(value) = self {
            return value;
        }
        Vec::new()
    }
}

impl From<&[u8]> for Value {
    fn from(value: &[u8]) -> Value {
        Value::Bytes(value.to_owned())
    }
}

impl From<&str> for Value {
    fn from(value: &str) -> Value {
        value.as_bytes().into()
    }
}

impl From<i64> for Value {
    fn from(value: i64) -> Value {
        Value::Int(value)
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Value {
        Value::Bool(value)
    }
}

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Value {
        value.map_or(Value::Nil, Into::into)
    }
}

/// A command: its name and its values.
pub(crate) fn pack(name: &str, values: &[Value]) -> Vec<u8> {
    let mut out = vec![0x91 + values.len() as u8, 0xa0 | name.len() as u8];
    out.extend(name.as_bytes());
    values.iter().for_each(|value| pack_value(&mut out, value));
    out
}

fn pack_value(out: &mut Vec<u8>, value: &Value) {
    match value {
        Value::Nil => out.push(0xc0),
        Value::Bool(value) => out.push(0xc2 + u8::from(*value)),
        Value::Int(value) => pack_integer(out, *value),
        Value::Bytes(value) => pack_bytes(out, BIN, value),
        Value::Array(values) => {
            out.push(0xdd);
            out.extend((values.len() as u32).to_be_bytes());
            values.iter().for_each(|value| pack_value(out, value));
        }
    }
}

/// What the codes of bytes and of texts begin with, up to 255 of them; two more are for longer ones.
pub(crate) const BIN: u8 = 0xc4;
pub(crate) const STR: u8 = 0xd9;

pub(crate) fn pack_bytes(out: &mut Vec<u8>, code: u8, value: &[u8]) {
    let length = (value.len() as u32).to_be_bytes();
    match value.len() {
        0..=0xff => out.extend([code, length[3]]),
        0x100..=0xffff => out.extend([code + 1, length[2], length[3]]),
        _ => {
            out.push(code + 2);
            out.extend(length);
        }
    }
    out.extend(value);
}

/// The shortest form.
pub(crate) fn pack_integer(out: &mut Vec<u8>, value: i64) {
    let bytes = value.to_be_bytes();
    let (code, size) = match value {
        -32..=127 => return out.push(value as u8),
        0..=0xff => (0xcc, 1),
        0..=0xffff => (0xcd, 2),
        0..=0xffff_ffff => (0xce, 4),
        0.. => (0xcf, 8),
        -0x80.. => (0xd0, 1),
        -0x8000.. => (0xd1, 2),
        -0x8000_0000.. => (0xd2, 4),
        _ => (0xd3, 8),
    };
    out.push(code);
    out.extend(&bytes[8 - size..]);
}

/// The values of an array that has at least `length` of them.
pub(crate) fn unpack(data: &[u8], length: usize) -> Result<Vec<Value>> {
    let found = Reader(data).value().map_or_else(Vec::new, Value::array);
    if found.len() < length {
        return Err(Error::refusal(sys::ERR_MALFORMED, "unexpected MessagePack in the reply"));
    }
    Ok(found)
}

/// Reads what is packed; None when it is something else, or cut short.
pub(crate) struct Reader<'a>(pub &'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, size: u64) -> Option<&'a [u8]> {
        if size > self.0.len() as u64 {
            return None;
        }
        let (taken, rest) = self.0.split_at(size as usize);
        self.0 = rest;
        Some(taken)
    }

    /// The code that the next value begins with.
    pub fn code(&mut self) -> Option<u8> {
        Some(self.take(1)?[0])
    }

    pub fn number(&mut self, size: u64) -> Option<u64> {
        Some(self.take(size)?.iter().fold(0, |value, byte| value << 8 | u64::from(*byte)))
    }

    /// The integer behind its code.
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

    /// The text or bytes behind their code.
    pub fn bytes(&mut self, code: u8) -> Option<&'a [u8]> {
        let size = match code {
            0xa0..=0xbf => u64::from(code & 31),
            0xc4..=0xc6 | 0xd9..=0xdb => self.number(1 << ((code - 0xc4) % 21))?,
            _ => return None,
        };
        self.take(size)
    }

    /// How many values the next one, an array, has; they follow.
    pub fn count(&mut self) -> Option<u64> {
        let code = self.code()?;
        self.array(code)
    }

    fn array(&mut self, code: u8) -> Option<u64> {
        match code {
            0x90..=0x9f => Some(u64::from(code & 15)),
            0xdc | 0xdd => self.number(2 << (code - 0xdc)),
            _ => None,
        }
    }

    pub fn value(&mut self) -> Option<Value> {
        let code = self.code()?;
        Some(match code {
            0x90..=0x9f | 0xdc | 0xdd => {
                let length = self.array(code)?;
                (0..length).map(|_| self.value()).collect::<Option<_>>().map(Value::Array)?
            }
            0xa0..=0xbf | 0xc4..=0xc6 | 0xd9..=0xdb => self.bytes(code)?.into(),
            0xc0 => Value::Nil,
            0xc2 | 0xc3 => Value::Bool(code == 0xc3),
            _ => Value::Int(self.integer(code)?),
        })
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
            assert_eq!(unpack(&packed, 2).unwrap()[1], Value::Int(value));
        }
    }

    #[test]
    fn what_is_cut_short_is_an_error() {
        let packed = pack("put", &["key".into(), Value::Bytes(vec![7; 70000]), true.into()]);
        assert_eq!(unpack(&packed, 4).unwrap()[2], Value::Bytes(vec![7; 70000]));
        for length in 0..20 {
            assert!(unpack(&packed[..length], 1).is_err());
        }
    }
}
