//! Encodes the values of types that implement `Serialize`.

use super::formats::{Date, Decimal, Json, Nanoseconds, Uuid};
use crate::service::{Bytes, Data, Purpose, Value, Writer};
use serde::ser::{self, Impossible, Serialize, Serializer};
use std::any::type_name;
use std::fmt::{self, Display};
use std::time::{Duration, UNIX_EPOCH};

/// The name of a newtype that begins with this ends with a type of the library.
pub(super) const FORMAT_MARK: &str = "raftcs.";

#[derive(Debug)]
pub(super) enum Fault {
    /// A struct was given this field twice, under two names.
    Duplicate(&'static str),
    Unsupported(String),
    /// The type's own code has rejected a value.
    Rejected(String),
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Duplicate(field) => write!(f, "the field '{field}' occurs twice"),
            Fault::Unsupported(text) | Fault::Rejected(text) => f.write_str(text),
        }
    }
}

impl std::error::Error for Fault {}

impl ser::Error for Fault {
    fn custom<T: Display>(text: T) -> Fault {
        Fault::Rejected(text.to_string())
    }
}

impl serde::de::Error for Fault {
    fn custom<T: Display>(text: T) -> Fault {
        Fault::Rejected(text.to_string())
    }

    fn duplicate_field(field: &'static str) -> Fault {
        Fault::Duplicate(field)
    }
}

/// The library's type for a struct that stands for `SystemTime` or `Duration`.
pub(super) fn time_format(name: &str, fields: &[&str]) -> Option<&'static str> {
    match (name, fields) {
        ("SystemTime", ["secs_since_epoch", "nanos_since_epoch"]) => Some("timestamp"),
        ("Duration", ["secs", "nanos"]) => Some("duration"),
        _ => None,
    }
}

/// Serde presents a byte array as a tuple, so only its name shows what it is.
pub(super) fn is_byte_array<T: ?Sized>() -> bool {
    type_name::<T>().trim_start_matches('&').starts_with("[u8;")
}

pub(super) fn has_data() -> Fault {
    Fault::Unsupported("an enum variant holds data; use a struct with Option fields".into())
}

/// A part that cannot be serialized becomes a value that the library refuses, naming its field.
pub fn to_writer<T: Serialize + ?Sized>(value: &T, out: &mut Writer) {
    let start = out.bytes.len();
    if value.serialize(Encoder(out)).is_err() {
        out.bytes.truncate(start);
        out.invalid();
    } else if is_byte_array::<T>() {
        let list = out.bytes.split_off(start);
        let bytes = Value::parse(&list, 1).and_then(|list| Vec::read(&list, Purpose::Call));
        out.binary(&bytes.unwrap_or_default());
    }
}

pub(super) fn serialized<T: Serialize>(value: &T) -> Writer {
    let mut out = Writer::new(Purpose::Call);
    to_writer(value, &mut out);
    out
}

struct Encoder<'a>(&'a mut Writer);

/// An array or a map, whose length is filled in at its end.
struct Items<'a> {
    out: &'a mut Writer,
    start: usize,
    count: u32,
    name: &'static str,
}

impl<'a> Encoder<'a> {
    fn put(self, value: &dyn Data) -> Result<(), Fault> {
        value.write(self.0);
        Ok(())
    }

    fn begin(self, code: u8, name: &'static str) -> Result<Items<'a>, Fault> {
        let start = self.0.bytes.len();
        self.0.bytes.extend([code, 0, 0, 0, 0]);
        Ok(Items { out: self.0, start, count: 0, name })
    }
}

const ARRAY: u8 = 0xdd;
const MAP: u8 = 0xdf;

macro_rules! scalars {
    ($($method:ident: $type:ty),*) => {$(
        fn $method(self, value: $type) -> Result<(), Fault> {
            self.put(&value)
        }
    )*};
}

type Name = &'static str;
type Never = Impossible<(), Fault>;

impl<'a> Serializer for Encoder<'a> {
    type Ok = ();
    type Error = Fault;
    type SerializeSeq = Items<'a>;
    type SerializeTuple = Items<'a>;
    type SerializeTupleStruct = Items<'a>;
    type SerializeMap = Items<'a>;
    type SerializeStruct = Items<'a>;
    type SerializeTupleVariant = Never;
    type SerializeStructVariant = Never;

    scalars!(serialize_bool: bool, serialize_f32: f32, serialize_f64: f64);
    scalars!(serialize_i8: i8, serialize_i16: i16, serialize_i32: i32, serialize_i64: i64);
    scalars!(serialize_u8: u8, serialize_u16: u16, serialize_u32: u32, serialize_u64: u64);

    fn serialize_char(self, value: char) -> Result<(), Fault> {
        self.put(&value.to_string())
    }
    fn serialize_str(self, value: &str) -> Result<(), Fault> {
        self.0.text(value);
        Ok(())
    }
    fn serialize_bytes(self, value: &[u8]) -> Result<(), Fault> {
        self.0.binary(value);
        Ok(())
    }
    fn serialize_none(self) -> Result<(), Fault> {
        self.put(&())
    }
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Fault> {
        let start = self.0.bytes.len();
        to_writer(value, self.0);
        self.0.end_some(start);
        Ok(())
    }
    fn serialize_unit(self) -> Result<(), Fault> {
        self.put(&())
    }
    fn serialize_unit_struct(self, _: Name) -> Result<(), Fault> {
        self.put(&())
    }
    fn serialize_unit_variant(self, _: Name, _: u32, variant: Name) -> Result<(), Fault> {
        self.serialize_str(variant)
    }
    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: Name,
        value: &T,
    ) -> Result<(), Fault> {
        to_writer(value, self.0);
        Ok(())
    }
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        _: Name,
        _: &T,
    ) -> Result<(), Fault> {
        Err(has_data())
    }
    fn serialize_tuple_variant(self, _: Name, _: u32, _: Name, _: usize) -> Result<Never, Fault> {
        Err(has_data())
    }
    fn serialize_struct_variant(self, _: Name, _: u32, _: Name, _: usize) -> Result<Never, Fault> {
        Err(has_data())
    }
    fn serialize_seq(self, _: Option<usize>) -> Result<Items<'a>, Fault> {
        self.begin(ARRAY, "")
    }
    fn serialize_tuple(self, _: usize) -> Result<Items<'a>, Fault> {
        self.begin(ARRAY, "")
    }
    fn serialize_tuple_struct(self, _: Name, _: usize) -> Result<Items<'a>, Fault> {
        self.begin(ARRAY, "")
    }
    fn serialize_map(self, _: Option<usize>) -> Result<Items<'a>, Fault> {
        self.begin(MAP, "")
    }
    fn serialize_struct(self, name: Name, _: usize) -> Result<Items<'a>, Fault> {
        self.begin(MAP, name)
    }
}

impl Items<'_> {
    fn add<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Fault> {
        self.count += 1;
        to_writer(value, self.out);
        Ok(())
    }

    fn finish(self) -> Result<(), Fault> {
        self.out.bytes[self.start + 1..][..4].copy_from_slice(&self.count.to_be_bytes());
        if let Some((format, span)) = self.as_time() {
            self.out.bytes.truncate(self.start);
            match format {
                "timestamp" => (UNIX_EPOCH + span).write(self.out),
                _ => span.write(self.out),
            }
        }
        Ok(())
    }

    fn may_be_time(&self) -> bool {
        matches!(self.name, "SystemTime" | "Duration")
    }

    fn as_time(&self) -> Option<(&'static str, Duration)> {
        self.may_be_time().then(|| ())?;
        let record = Value::parse(&self.out.bytes[self.start..], 1)?;
        let (names, numbers): (Vec<_>, Vec<_>) =
            record.pairs()?.map(|pair| (pair[0].text().unwrap_or(""), &pair[1])).unzip();
        let format = time_format(self.name, &names)?;
        let seconds = Data::read(numbers[0], Purpose::Call)?;
        Some((format, Duration::new(seconds, Data::read(numbers[1], Purpose::Call)?)))
    }
}

macro_rules! items {
    ($($trait:ident::$method:ident $({ $($more:tt)* })?),*) => {$(
        impl ser::$trait for Items<'_> {
            type Ok = ();
            type Error = Fault;
            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), Fault> {
                self.add(value)
            }
            fn end(self) -> Result<(), Fault> {
                self.finish()
            }
            $($($more)*)?
        }
    )*};
}
items! {
    SerializeSeq::serialize_element,
    SerializeTuple::serialize_element,
    SerializeTupleStruct::serialize_field,
    SerializeMap::serialize_value {
        fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), Fault> {
            to_writer(key, self.out);
            Ok(())
        }
    }
}

impl ser::SerializeStruct for Items<'_> {
    type Ok = ();
    type Error = Fault;
    fn serialize_field<T: Serialize + ?Sized>(
        &mut self,
        name: Name,
        value: &T,
    ) -> Result<(), Fault> {
        if !self.out.table.includes(name) && !self.may_be_time() {
            return Ok(());
        }
        self.out.text(name);
        self.add(value)
    }
    fn skip_field(&mut self, name: Name) -> Result<(), Fault> {
        self.out.table.skipped.insert(name);
        Ok(())
    }
    fn end(self) -> Result<(), Fault> {
        self.finish()
    }
}

macro_rules! formatted {
    ($($type:ty: $name:literal, |$this:ident| $basic:expr;)*) => {$(
        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                let $this = self;
                serializer.serialize_newtype_struct($name, &$basic)
            }
        }
    )*};
}
formatted! {
    Date: "raftcs.date", |it| it.to_string();
    Uuid: "raftcs.uuid", |it| it.to_string();
    Decimal: "raftcs.decimal", |it| it.to_string();
    Json: "raftcs.json", |it| it.0;
    Nanoseconds: "raftcs.duration", |it| it.0;
}

impl Serialize for Bytes {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}
