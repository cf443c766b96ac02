//! The types of arguments, results and state.

pub(crate) mod state;

use super::{Purpose, Value, Writer};
use crate::msgpack::{pack_bool, pack_float, NIL};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// A type of the calling convention.
#[derive(Clone, Debug)]
pub enum Kind {
    Scalar(&'static str),
    /// "list", "map" or "optional", with its type arguments.
    Generic(&'static str, Vec<Kind>),
    Record(Vec<(&'static str, Kind)>),
}

impl Kind {
    fn signature(&self) -> String {
        match self {
            Kind::Scalar(name) => name.to_string(),
            Kind::Generic(name, parts) => {
                let parts: Vec<_> = parts.iter().map(Kind::signature).collect();
                format!("{}[{}]", name, parts.join(", "))
            }
            Kind::Record(members) => format!("{{{}}}", Kind::spell_members(members)),
        }
    }

    pub(crate) fn spell_members(members: &[(&str, Kind)]) -> String {
        let spelled = members.iter().map(|(name, kind)| format!("{}: {}", name, kind.signature()));
        spelled.collect::<Vec<_>>().join(", ")
    }

    pub(crate) fn describe(&self, out: &mut Writer) {
        match self {
            Kind::Scalar(name) => _ = out.text(name),
            Kind::Generic(name, parts) => {
                out.array(1 + parts.len()).text(name);
                parts.iter().for_each(|part| part.describe(out));
            }
            Kind::Record(members) => Kind::describe_members(members, out.array(2).text("record")),
        }
    }

    pub(crate) fn describe_members(members: &[(&str, Kind)], out: &mut Writer) {
        out.array(members.len());
        for (name, kind) in members {
            kind.describe(out.map(2).text("name").text(name).text("type"));
        }
    }
}

/// A type that calls, snapshots and tables can hold. A deterministic service refuses the types that
/// [`tables`](crate::tables) adds, such as `HashMap`. For its enums and newtypes, delegate to an
/// existing implementation.
pub trait Data {
    fn kind() -> Kind
    where
        Self: Sized;
    fn write(&self, out: &mut Writer);
    /// None if the value is not of this type.
    fn read(value: &Value, purpose: Purpose) -> Option<Self>
    where
        Self: Sized;
    /// The type in the declarations of a table service, inside `depth` records.
    #[doc(hidden)]
    fn declare(_depth: usize) -> String
    where
        Self: Sized,
    {
        DECLARES_OPAQUE_TYPE.with(|flag| flag.set(true));
        Self::kind().signature()
    }
    /// Adds the field names of each record type in this type.
    #[doc(hidden)]
    fn add_layout(_layout: &mut state::Layout)
    where
        Self: Sized,
    {
    }
}

pub(crate) const TYPE_DEPTH_MAX: usize = 12;

/// `fields` declares the fields of `T` at the depth that it is given.
pub fn declare_record<T>(depth: usize, fields: fn(usize) -> Vec<String>) -> String {
    let name = std::any::type_name::<T>();
    assert!(depth < TYPE_DEPTH_MAX, "{name} contains itself or is nested too deep; use a table");
    format!("{{{}}}", fields(depth + 1).join(", "))
}

thread_local! {
    /// `Data::read`, which services implement, has no parameter that could carry this.
    static IGNORES_UNKNOWN_FIELDS: Cell<bool> = Cell::new(false);
    /// Set by the declaration of a type that may reject its own values, or change behind a `&`.
    pub(crate) static DECLARES_OPAQUE_TYPE: Cell<bool> = Cell::new(false);
}

/// Reads a result or a push, to whose records a newer service may have added fields.
pub(crate) fn read_received<T: Data>(value: &Value) -> Option<T> {
    struct Reset;
    impl Drop for Reset {
        fn drop(&mut self) {
            IGNORES_UNKNOWN_FIELDS.with(|flag| flag.set(false));
        }
    }
    let _reset = Reset;
    IGNORES_UNKNOWN_FIELDS.with(|flag| flag.set(true));
    T::read(value, Purpose::Call)
}

impl Writer {
    #[doc(hidden)]
    pub fn of(value: &dyn Data, purpose: Purpose) -> Writer {
        let mut out = Writer::new(purpose);
        value.write(&mut out);
        out
    }

    #[doc(hidden)]
    pub fn record(&mut self, fields: &[(&str, &dyn Data)]) {
        if self.table.is_by_position {
            self.array(fields.len());
            fields.iter().for_each(|(_, value)| value.write(self));
        } else {
            self.map(fields.iter().filter(|(name, _)| self.table.includes(name)).count());
            for (name, value) in fields {
                if self.table.includes(name) {
                    value.write(self.text(name));
                }
            }
        }
    }

    pub(crate) fn put(&mut self, value: &dyn Data) -> &mut Writer {
        value.write(self);
        self
    }
}

/// Encodes `[name, field...]`.
pub(crate) fn message(name: &str, fields: &[&dyn Data]) -> Writer {
    let mut out = Writer::new(Purpose::Call);
    out.array(1 + fields.len()).text(name);
    fields.iter().for_each(|field| field.write(&mut out));
    out
}

/// The type `bytes`. A `Vec<u8>` is a list of numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Bytes(pub Vec<u8>);

macro_rules! scalar {
    ($type:ty, $name:literal, $write:expr, $read:expr) => {
        impl Data for $type {
            fn kind() -> Kind {
                Kind::Scalar($name)
            }
            fn declare(_: usize) -> String {
                $name.to_owned()
            }
            fn write(&self, out: &mut Writer) {
                let write: fn(&Self, &mut Writer) = $write;
                write(self, out)
            }
            fn read(value: &Value, purpose: Purpose) -> Option<Self> {
                let read: fn(&Value, Purpose) -> Option<Self> = $read;
                read(value, purpose)
            }
        }
    };
}

macro_rules! integers {
    ($($type:ty: $name:literal),*) => {$(
        scalar!($type, $name, |n, out| out.integer((*n).into()), |v, _| whole(v)?.try_into().ok());
    )*};
}

fn whole(value: &Value) -> Option<i128> {
    match *value {
        Value::Integer(number) => Some(number),
        Value::Float(real) if real.fract() == 0.0 && real.abs() <= (1u64 << 53) as f64 => {
            Some(real as i128)
        }
        _ => None,
    }
}

fn write_float(real: &f64, out: &mut Writer) {
    out.is_valid &= real.is_finite() || out.purpose == Purpose::State;
    pack_float(&mut out.bytes, *real);
}

fn read_float(value: &Value, purpose: Purpose) -> Option<f64> {
    match *value {
        Value::Integer(number) => Some(number as f64),
        Value::Float(real) if real.is_finite() || purpose == Purpose::State => Some(real),
        _ => None,
    }
}

integers!(i8: "int8", i16: "int16", i32: "int32", i64: "int");
integers!(u8: "uint8", u16: "uint16", u32: "uint32", u64: "uint64");
scalar!(f64, "float", write_float, read_float);
scalar!((), "nil", |_, out| out.bytes.push(NIL), |v, _| matches!(v, Value::Nil).then(|| ()));
scalar!(bool, "bool", |flag, out| pack_bool(&mut out.bytes, *flag), |v, _| match v {
    Value::Bool(flag) => Some(*flag),
    _ => None,
});
scalar!(Bytes, "bytes", |data, out| out.binary(&data.0), |v, _| Some(Bytes(v.raw()?.to_vec())));
scalar!(String, "str", |text, out| _ = out.text(text), |v, _| v.text().map(String::from));

impl<T: Data> Data for Option<T> {
    fn kind() -> Kind {
        let inner = T::kind();
        assert!(!matches!(inner, Kind::Generic("optional", _)), "a method cannot nest Options");
        Kind::Generic("optional", vec![inner])
    }
    fn declare(depth: usize) -> String {
        format!("optional[{}]", T::declare(depth))
    }
    fn write(&self, out: &mut Writer) {
        let start = out.bytes.len();
        match self {
            Some(value) => out.put(value).end_some(start),
            None => ().write(out),
        }
        out.is_valid &= self.is_none() == (out.bytes[start] == NIL);
    }
    fn read(value: &Value, purpose: Purpose) -> Option<Self> {
        match value {
            Value::Nil => Some(None),
            _ => T::read(value, purpose).map(Some),
        }
    }
    fn add_layout(layout: &mut state::Layout) {
        T::add_layout(layout)
    }
}

macro_rules! list {
    ($type:ident, $name:literal $(, $bound:ident)?) => {
        impl<T: Data $(+ $bound)?> Data for $type<T> {
            fn kind() -> Kind {
                Kind::Generic("list", vec![T::kind()])
            }
            fn declare(depth: usize) -> String {
                format!("{}[{}]", $name, T::declare(depth))
            }
            fn write(&self, out: &mut Writer) {
                out.array(self.len());
                self.iter().for_each(|item| item.write(out));
            }
            fn read(value: &Value, purpose: Purpose) -> Option<Self> {
                value.items()?.iter().map(|item| T::read(item, purpose)).collect()
            }
            fn add_layout(layout: &mut state::Layout) {
                T::add_layout(layout)
            }
        }
    };
}
list!(Vec, "list");
list!(VecDeque, "list");
list!(BTreeSet, "set", Ord);

impl<K: Data + Ord, V: Data> Data for BTreeMap<K, V> {
    fn kind() -> Kind {
        let is_key =
            matches!(K::kind(), Kind::Scalar(name) if name == "str" || name.contains("int"));
        assert!(is_key, "the keys of a map in a method must be strings or integers");
        Kind::Generic("map", vec![K::kind(), V::kind()])
    }
    fn declare(depth: usize) -> String {
        format!("map[{}, {}]", K::declare(depth), V::declare(depth))
    }
    fn write(&self, out: &mut Writer) {
        out.map(self.len());
        for (key, value) in self {
            state::write_at(out, state::KEY_STEP, |out| key.write(out));
            value.write(out);
        }
    }
    fn read(value: &Value, purpose: Purpose) -> Option<Self> {
        let key = |key: &Value| state::read_at(purpose, state::KEY_STEP, || K::read(key, purpose));
        value.pairs()?.map(|pair| key(&pair[0]).zip(V::read(&pair[1], purpose))).collect()
    }
    fn add_layout(layout: &mut state::Layout) {
        K::add_layout(layout);
        V::add_layout(layout);
    }
}

/// Implemented by [`record!`](crate::record). A service with its own snapshot may instead implement
/// it with an empty body.
pub trait Fields: Default {
    #[doc(hidden)]
    const IS_RECORD: bool = false;

    #[doc(hidden)]
    fn fields(&self) -> Vec<(&'static str, &dyn Data)> {
        Vec::new()
    }

    /// None if the name or the value is wrong.
    #[doc(hidden)]
    fn set_field(&mut self, _name: &str, _value: &Value, _purpose: Purpose) -> Option<()> {
        None
    }

    #[doc(hidden)]
    fn add_own_layout(_layout: &mut state::Layout) {}

    #[doc(hidden)]
    fn write_fields(&self, out: &mut Writer) {
        if out.purpose == Purpose::State {
            return state::write_record(self, out);
        }
        out.record(&self.fields());
    }

    #[doc(hidden)]
    fn read_fields(value: &Value, purpose: Purpose) -> Result<Self, String> {
        let mut given = state::by_name(value).ok_or("the fields are not a map")?;
        if purpose == Purpose::State {
            return state::read_record(given);
        }
        let mut record = Self::default();
        let names: Vec<_> = record.fields().into_iter().map(|(name, _)| name).collect();
        if IGNORES_UNKNOWN_FIELDS.with(Cell::get) {
            given.retain(|name, _| names.contains(name));
        }
        for name in names {
            given.entry(name).or_insert(&Value::Nil);
        }
        for (name, item) in given {
            record.set_field(name, item, purpose).ok_or_else(|| state::no_field(name))?;
        }
        Ok(record)
    }
}
