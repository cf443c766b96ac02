//! Decodes the values of types that implement `Deserialize`.

use super::formats::{Date, Decimal, Json, Nanoseconds, Uuid};
use super::serde_write::{time_format, Fault};
use super::values::elements;
use crate::service::{Bytes, Data, Purpose, Value};
use serde::de::value::{MapDeserializer, SeqAccessDeserializer, SeqDeserializer};
use serde::de::{Deserialize, DeserializeOwned, Deserializer, Error};
use serde::de::{IntoDeserializer, SeqAccess, Visitor};
use std::fmt;
use std::marker::PhantomData;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub(super) fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T, Fault> {
    T::deserialize(Decoder(value))
}

struct Decoder<'a>(&'a Value<'a>);

impl<'de, 'a> IntoDeserializer<'de, Fault> for Decoder<'a> {
    type Deserializer = Self;
    fn into_deserializer(self) -> Self {
        self
    }
}

fn mismatch() -> Fault {
    Fault::custom("the value is not of this type")
}

fn visit_items<'de, V: Visitor<'de>>(
    items: impl Iterator<Item = impl IntoDeserializer<'de, Fault>>,
    visitor: V,
) -> Result<V::Value, Fault> {
    SeqDeserializer::new(items).deserialize_any(visitor)
}

fn visit_pairs<'de, 'a, V: Visitor<'de>>(
    pairs: impl Iterator<Item = &'a [Value<'a>]>,
    visitor: V,
) -> Result<V::Value, Fault> {
    MapDeserializer::new(pairs.map(|pair| (Decoder(&pair[0]), Decoder(&pair[1]))))
        .deserialize_any(visitor)
}

/// Skips unknown fields, and names the field whose value is rejected.
fn visit_fields<'de, V: Visitor<'de>>(
    record: &Value,
    fields: &[Name],
    visitor: V,
) -> Result<V::Value, Fault> {
    let mut pairs = record.pairs().ok_or_else(mismatch)?;
    let mut current = None;
    let known = std::iter::from_fn(|| {
        current = pairs.find(|pair| fields.iter().any(|it| pair[0].raw() == Some(it.as_bytes())));
        current
    });
    visit_pairs(known, visitor).map_err(|fault| match current.and_then(|pair| pair[0].text()) {
        Some(name) => Fault::custom(format!("field '{name}': {fault}")),
        None => fault,
    })
}

/// Gives a `SystemTime` or a `Duration` its fields.
pub(super) fn visit_time<'de, V: Visitor<'de>>(
    span: Duration,
    visitor: V,
) -> Result<V::Value, Fault> {
    visit_items([span.as_secs(), span.subsec_nanos().into()].into_iter(), visitor)
}

pub(super) fn visit_byte_array<'de, V: Visitor<'de>>(
    bytes: &[u8],
    visitor: V,
) -> Result<V::Value, Fault> {
    visit_items(bytes.iter().copied(), visitor)
}

type Name = &'static str;

impl<'de, 'a> Deserializer<'de> for Decoder<'a> {
    type Error = Fault;

    serde::forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string unit unit_struct seq map
        identifier ignored_any
    }

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.0 {
            Value::Nil => visitor.visit_unit(),
            Value::Bool(flag) => visitor.visit_bool(*flag),
            Value::Integer(number) if *number < 0 => visitor.visit_i64(*number as i64),
            Value::Integer(number) => visitor.visit_u64(*number as u64),
            Value::Float(real) => visitor.visit_f64(*real),
            Value::Raw(bytes) => match self.0.text() {
                Some(text) => visitor.visit_str(text),
                None => visitor.visit_bytes(bytes),
            },
            Value::Array(items) => visit_items(items.iter().map(Decoder), visitor),
            Value::Map(items) => visit_pairs(items.chunks(2), visitor),
            Value::Extension => Err(mismatch()),
        }
    }
    fn deserialize_bytes<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        visitor.visit_bytes(self.0.raw().ok_or_else(mismatch)?)
    }
    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_bytes(visitor)
    }
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.0 {
            Value::Nil => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: Name,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        visitor.visit_newtype_struct(self)
    }
    fn deserialize_tuple<V: Visitor<'de>>(self, _: usize, visitor: V) -> Result<V::Value, Fault> {
        match self.0.raw() {
            Some(bytes) => visit_byte_array(bytes, visitor),
            None => visit_items(
                elements(self.0).ok_or_else(mismatch)?.into_iter().map(Decoder),
                visitor,
            ),
        }
    }
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: Name,
        size: usize,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        self.deserialize_tuple(size, visitor)
    }
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: Name,
        fields: &'static [Name],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        let span = match time_format(name, fields) {
            Some("timestamp") => SystemTime::read(self.0, Purpose::Call)
                .and_then(|time| time.duration_since(UNIX_EPOCH).ok()),
            Some(_) => Duration::read(self.0, Purpose::Call),
            None => {
                return visit_fields(self.0, fields, visitor);
            }
        };
        visit_time(span.ok_or_else(mismatch)?, visitor)
    }
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: Name,
        _: &'static [Name],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        visitor.visit_enum(self.0.text().ok_or_else(mismatch)?.into_deserializer())
    }
}

/// Reads the content of a newtype.
struct Inner<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for Inner<T> {
    type Value = T;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a newtype")
    }
    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<T, D::Error> {
        T::deserialize(inner)
    }
}

macro_rules! formatted {
    ($($type:ty: $name:literal, |$basic:ident: $basic_type:ty| $read:expr;)*) => {$(
        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
                let $basic: $basic_type =
                    source.deserialize_newtype_struct($name, Inner(PhantomData))?;
                $read
            }
        }
    )*};
}
formatted! {
    Date: "raftcs.date", |text: String| text.parse().map_err(Error::custom);
    Uuid: "raftcs.uuid", |text: String| text.parse().map_err(Error::custom);
    Decimal: "raftcs.decimal", |text: String| text.parse().map_err(Error::custom);
    Json: "raftcs.json", |text: String| Ok(Json(text));
    Nanoseconds: "raftcs.duration", |number: i64| Ok(Nanoseconds(number));
}

struct BytesVisitor;

impl<'de> Visitor<'de> for BytesVisitor {
    type Value = Bytes;
    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bytes")
    }
    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Bytes, E> {
        Ok(Bytes(bytes.to_vec()))
    }
    /// JSON writes bytes as numbers.
    fn visit_seq<A: SeqAccess<'de>>(self, numbers: A) -> Result<Bytes, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(numbers)).map(Bytes)
    }
}

impl<'de> Deserialize<'de> for Bytes {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Bytes, D::Error> {
        source.deserialize_byte_buf(BytesVisitor)
    }
}
