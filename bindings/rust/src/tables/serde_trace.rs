//! Finds the declaration of a serde type. Serde has no reflection, so this deserializes samples and
//! records what the type asks for. A field has a default if a sample without it is accepted.

use super::declare::quoted;
use super::defaults::{parsed, Fallback};
use super::findings;
use super::probe::Printer;
use super::serde_hidden::Record;
use super::serde_read::{visit_byte_array, visit_time};
use super::serde_write::{has_data, is_byte_array, serialized, time_format, Fault, FORMAT_MARK};
use super::shape::Shape;
use crate::service::data::{DECLARES_OPAQUE_TYPE, TYPE_DEPTH_MAX};
use crate::service::wire::Destination;
use crate::service::{Data, Purpose, Value, Writer};
use serde::de::{DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, Visitor};
use serde::de::{EnumAccess, MapAccess, SeqAccess, VariantAccess};
use serde::Serialize;
use std::alloc::Layout;
use std::any::{type_name, TypeId};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::panic::catch_unwind;
use std::sync::RwLock;
use std::time::Duration;

type Name = &'static str;
/// A struct, one of its fields, and a former name of that field.
type Renamed = (Name, Name, Name);

/// The first text that a type accepts decides its format. Plain texts come first, because a type
/// that only limits the length or the alphabet may accept a UUID or a date too.
const TEXTS: &[(&str, &str)] = &[
    ("a", "str"),
    ("abc", "str"),
    ("ABC", "str"),
    ("abcdefghij", "str"),
    ("abcdefghij-klmnopqrs-tuvwxyz-1", "str"),
    ("abcdefghij-klmnopqrs-tuvwxyz-1234567890", "str"),
    ("555-123-4567", "str"),
    ("0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71", "uuid"),
    ("2026-01-31T08:30:00.000000000Z", "timestamp"),
    ("2026-01-31", "date"),
    ("1", "str"),
    ("127.0.0.1", "str"),
    ("a@example.com", "str"),
    ("https://example.com", "str"),
];
const NUMBERS: [u8; 2] = [1, 0];
const CELL_TYPES: [&str; 4] = ["core::cell::", "::Mutex<", "::RwLock<", "::atomic::Atomic"];

/// From a value to a part of it. The key and the value of a map are the items 0 and 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Step {
    Field(Name),
    Item(usize),
    /// Into an `Option`.
    Present,
}

#[derive(Default)]
struct Tracer {
    /// After an error, where it occurred.
    path: Vec<Step>,
    /// Of the value that was completed last.
    declaration: String,
    /// The sample that each scalar gets, if that is not the first.
    samples: BTreeMap<Vec<Step>, usize>,
    /// The last value, if it is a scalar with further samples.
    retry: Option<Vec<Step>>,
    /// The variant that each enum gets, and the highest one that any has.
    variant: usize,
    variant_max: usize,
    /// The struct, and the last two field names that it was given.
    keys: (Name, Name, Name),
    renamed: BTreeSet<Renamed>,
    /// The structs and fields that were seen.
    seen: BTreeSet<(Name, Name)>,
    /// The declared type of each field.
    fields: BTreeMap<Vec<Step>, String>,
    omitted: Vec<Step>,
    /// The field that gets `None`, or no items.
    emptied: Option<Vec<Step>>,
    defaults: BTreeMap<Vec<Step>, String>,
    unserialized: Vec<Vec<Step>>,
    /// How many of those `Debug` shows. It may redact a secret.
    printed_count: usize,
    records: BTreeMap<Name, Record>,
    has_skipped_fields: bool,
    /// A value has interior mutability.
    has_cells: bool,
}

/// What the checks of a type's values need to know.
pub(super) struct Traced {
    pub shape: Shape,
    /// The fields with `skip_serializing` that the library would fill in.
    pub unserialized: Vec<Vec<Step>>,
    /// There are such fields, and `Debug` shows them all.
    pub prints_unserialized: bool,
    pub has_skipped_fields: bool,
}

static TRACED: RwLock<Vec<((TypeId, Destination), &Traced)>> = RwLock::new(Vec::new());

/// None for a table if no service of this program declares the type.
pub(super) fn traced<T: 'static>(destination: Destination) -> Option<&'static Traced> {
    let key = (TypeId::of::<T>(), destination);
    TRACED.read().unwrap().iter().find(|it| it.0 == key).map(|it| it.1)
}

/// A client may send a type that no Rust service could declare, even one that panics at a sample.
pub(super) fn trace_argument<T>(printer: Printer<T>) -> &'static Traced
where
    T: Serialize + DeserializeOwned + 'static,
{
    traced::<T>(Destination::Argument).unwrap_or_else(|| {
        let tracer = catch_unwind(|| {
            let mut tracer = Tracer::default();
            (cfg!(panic = "unwind") && tracer.declare(printer).is_ok()).then_some(tracer)
        });
        tracer.ok().flatten().unwrap_or_default().keep::<T>(Destination::Argument, Shape::UNKNOWN)
    })
}

pub(super) fn place_of<T>(path: &[Step]) -> String {
    path.iter().fold(type_name::<T>().to_owned(), |place, step| match step {
        Step::Field(name) => format!("{place}.{name}"),
        _ => place,
    })
}

/// Panics if the type is not supported.
pub fn trace<T: Serialize + DeserializeOwned + 'static>(
    renamed: &[Renamed],
    printer: Printer<T>,
) -> String {
    let mut tracer = Tracer { renamed: renamed.iter().copied().collect(), ..Tracer::default() };
    let declaration = tracer.declare(printer).unwrap_or_else(|fault| {
        panic!("a table service cannot use {}: {fault}", place_of::<T>(&tracer.path))
    });
    findings::with(|findings| tracer.warn::<T>(findings));
    findings::with(|findings| findings.uses_serde = true);
    if tracer.has_cells {
        DECLARES_OPAQUE_TYPE.with(|flag| flag.set(true));
    }
    if traced::<T>(Destination::Table).is_none() {
        tracer.keep::<T>(Destination::Table, Shape::of(&declaration));
    }
    declaration
}

impl Tracer {
    fn keep<T: 'static>(self, destination: Destination, shape: Shape) -> &'static Traced {
        let traced: &Traced = Box::leak(Box::new(Traced {
            shape,
            prints_unserialized: self.printed_count == self.unserialized.len().max(1),
            unserialized: self.unserialized,
            has_skipped_fields: self.has_skipped_fields,
        }));
        TRACED.write().unwrap().push(((TypeId::of::<T>(), destination), traced));
        traced
    }

    fn declare<T: Serialize + DeserializeOwned>(
        &mut self,
        printer: Printer<T>,
    ) -> Result<String, Fault> {
        let print = |value: &T| printer.map_or(String::new(), |print| print(value));
        while self.variant <= self.variant_max {
            self.find_samples::<T>()?;
            self.variant += 1;
        }
        if let Some((record, field, _)) =
            self.renamed.iter().find(|it| !self.seen.contains(&(it.0, it.1)))
        {
            return Err(Fault::Unsupported(format!("it has no field {record}::{field} to rename")));
        }
        for (path, declared) in take(&mut self.fields) {
            self.omitted = path.clone();
            let samples = self.sample::<T>().ok().zip(self.sample::<T>().ok());
            self.omitted.clear();
            if let Some((first, second)) = &samples {
                let default = match default_at(first, &path).zip(default_at(second, &path)) {
                    Some((first, second)) => Fallback::of(first, &second, None),
                    None => self.unserialized_default::<T>(&path, &declared)?,
                };
                self.defaults.insert(path.clone(), default.suffix());
            }
            let whole = self.sample::<T>()?;
            let is_optional = samples.is_some() || declared.starts_with("optional");
            if is_optional && is_never_serialized(&whole, &path) {
                self.unserialized.push(path);
                if samples.map_or(false, |(without, _)| print(&without) != print(&whole)) {
                    self.printed_count += 1;
                }
            }
        }
        let printed = print(&self.sample::<T>()?);
        self.has_skipped_fields =
            self.records.iter().any(|(name, record)| record.has_hidden_fields(name, &printed));
        Ok(take(&mut self.declaration))
    }

    /// Such a default is the empty value, if that is skipped too. Otherwise only the code knows it.
    fn unserialized_default<T: Serialize + DeserializeOwned>(
        &mut self,
        path: &[Step],
        declared: &str,
    ) -> Result<Fallback, Fault> {
        let mut empty = Writer::new(Purpose::Call);
        match declared.split('[').next() {
            Some("optional") => ().write(&mut empty),
            Some("list" | "set") => _ = empty.array(0),
            Some("map") => _ = empty.map(0),
            _ => {
                self.path = path.to_vec();
                let text = "its default is not serialized; remove the attribute that skips it";
                return Err(Fault::Unsupported(text.into()));
            }
        }
        self.emptied = Some(path.to_vec());
        let sample = self.sample::<T>();
        self.emptied = None;
        match sample.ok().and_then(|sample| default_at(&sample, path)) {
            Some(_) => Ok(Fallback::Computed),
            None => Ok(Fallback::Constant(empty.bytes)),
        }
    }

    fn warn<T>(&self, findings: &mut findings::Findings) {
        for place in self.unserialized.iter().map(|path| place_of::<T>(path)) {
            findings.warnings.insert(format!(
                "{place} is never serialized, so Rust code can neither store nor send its value. \
                 Remove skip_serializing"
            ));
        }
    }

    fn note_cell<T>(&mut self) {
        self.has_cells |= CELL_TYPES.iter().any(|cell| type_name::<T>().contains(cell));
    }

    fn sample<T: DeserializeOwned>(&mut self) -> Result<T, Fault> {
        self.path.clear();
        T::deserialize(self)
    }

    fn find_samples<T: DeserializeOwned>(&mut self) -> Result<(), Fault> {
        while let Err(fault) = self.sample::<T>() {
            match (&fault, self.retry.take()) {
                (Fault::Rejected(_), Some(path)) => *self.samples.entry(path).or_default() += 1,
                // Newer versions of serde list the aliases of a field next to its name.
                (&Fault::Duplicate(field), _) => {
                    let (record, previous, last) = self.keys;
                    let alias = if last == field { previous } else { last };
                    self.renamed.insert((record, field, alias)).then(|| ()).ok_or(fault)?;
                }
                _ => return Err(fault),
            }
        }
        Ok(())
    }

    /// Notes a scalar that has `count` samples, and returns the one to give it.
    fn scalar(&mut self, declaration: &str, count: usize) -> usize {
        let sample = self.samples.get(&self.path).copied().unwrap_or(0);
        self.declaration = declaration.to_owned();
        self.retry = (sample + 1 < count).then(|| self.path.clone());
        sample
    }

    /// Lets `visit` read one part for each step, and returns the declarations of the parts.
    fn parts<R>(
        &mut self,
        record: Name,
        mut steps: Vec<Step>,
        visit: impl FnOnce(&mut Parts) -> Result<R, Fault>,
    ) -> Result<(R, Vec<String>), Fault> {
        self.check_depth()?;
        if self.emptied.as_ref() == Some(&self.path) {
            steps.clear();
        }
        let mut parts =
            Parts { tracer: self, record, steps, declared: Vec::new(), layouts: Vec::new() };
        let value = visit(&mut parts)?;
        if !record.is_empty() {
            let record = Record { layout: Layout::new::<R>(), fields: parts.layouts };
            parts.tracer.records.insert(type_name::<R>(), record);
        }
        Ok((value, parts.declared))
    }

    fn check_depth(&self) -> Result<(), Fault> {
        let fault = || Fault::Unsupported("it contains itself or is nested too deep".into());
        (self.path.len() < TYPE_DEPTH_MAX).then(|| ()).ok_or_else(fault)
    }

    fn inside(&self, step: Step) -> Vec<Step> {
        [&self.path[..], &[step]].concat()
    }
}

pub(super) fn field_of<'v, 'a>(record: &'v Value<'a>, name: &str) -> Option<&'v Value<'a>> {
    record.pairs()?.find(|pair| pair[0].raw() == Some(name.as_bytes()))?.get(1)
}

fn part_at<'v, 'a>(whole: &'v Value<'a>, path: &[Step]) -> Option<&'v Value<'a>> {
    path.iter().try_fold(whole, |value, step| match (value, *step) {
        (Value::Array(items) | Value::Map(items), Step::Item(i)) => items.get(i),
        (_, Step::Field(name)) => field_of(value, name),
        (_, Step::Present) => Some(value),
        _ => None,
    })
}

fn is_never_serialized<T: Serialize>(sample: &T, path: &[Step]) -> bool {
    let out = serialized(sample);
    let whole = parsed(&out.bytes);
    match path {
        [record @ .., Step::Field(name)] if !out.table.skipped.contains(name) => {
            matches!(part_at(&whole, record), Some(Value::Map(_)))
                && part_at(&whole, path).is_none()
        }
        _ => false,
    }
}

/// The default of a field, from a sample that was made without it.
fn default_at<T: Serialize>(sample: &T, path: &[Step]) -> Option<Vec<u8>> {
    let mut default = Writer::new(Purpose::Call);
    copy(part_at(&parsed(&serialized(sample).bytes), path)?, &mut default);
    Some(default.bytes)
}

fn copy(value: &Value, out: &mut Writer) {
    match value {
        Value::Nil => ().write(out),
        Value::Bool(flag) => flag.write(out),
        Value::Integer(number) => out.integer(*number),
        Value::Float(real) => real.write(out),
        Value::Raw(bytes) => out.binary(bytes), // accepted for a string too
        Value::Array(items) => _ = out.array(items.len()),
        Value::Map(items) => _ = out.map(items.len() / 2),
        Value::Extension => out.invalid(),
    }
    if let Value::Array(items) | Value::Map(items) = value {
        items.iter().for_each(|item| copy(item, out));
    }
}

struct Parts<'a> {
    tracer: &'a mut Tracer,
    record: Name,
    steps: Vec<Step>,
    declared: Vec<String>,
    layouts: Vec<Layout>,
}

impl<'de> SeqAccess<'de> for Parts<'_> {
    type Error = Fault;
    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Fault> {
        (self.declared.len() < self.steps.len()).then(|| self.next_value_seed(seed)).transpose()
    }
}

impl<'de> MapAccess<'de> for Parts<'_> {
    type Error = Fault;
    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, Fault> {
        let position = self.declared.len();
        match (self.steps.get(position), self.steps.get(position.saturating_sub(1))) {
            (Some(&Step::Field(name)), Some(&Step::Field(previous))) => {
                self.tracer.keys = (self.record, previous, name);
                seed.deserialize(name.into_deserializer()).map(Some)
            }
            _ => self.next_element_seed(seed),
        }
    }
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Fault> {
        self.tracer.path.push(self.steps[self.declared.len()]);
        let value = seed.deserialize(&mut *self.tracer)?;
        self.tracer.note_cell::<S::Value>();
        self.tracer.path.pop();
        self.layouts.push(Layout::new::<S::Value>());
        self.declared.push(take(&mut self.tracer.declaration));
        Ok(value)
    }
}

struct Variant(Name);

impl<'de> EnumAccess<'de> for Variant {
    type Error = Fault;
    type Variant = Self;
    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self), Fault> {
        Ok((seed.deserialize(IntoDeserializer::<Fault>::into_deserializer(self.0))?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant {
    type Error = Fault;
    fn unit_variant(self) -> Result<(), Fault> {
        Ok(())
    }
    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, _: S) -> Result<S::Value, Fault> {
        Err(has_data())
    }
    fn tuple_variant<V: Visitor<'de>>(self, _: usize, _: V) -> Result<V::Value, Fault> {
        Err(has_data())
    }
    fn struct_variant<V: Visitor<'de>>(self, _: &'static [Name], _: V) -> Result<V::Value, Fault> {
        Err(has_data())
    }
}

macro_rules! scalars {
    ($($method:ident $declaration:literal $visit:ident($($sample:expr)?);)*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
            self.scalar($declaration, 1);
            visitor.$visit($($sample)?)
        }
    )*};
}

macro_rules! numbers {
    ($($method:ident: $type:ty),*) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
            visitor.visit_u8(NUMBERS[self.scalar(&<$type>::declare(0), NUMBERS.len())])
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Tracer {
    type Error = Fault;

    serde::forward_to_deserialize_any!(identifier ignored_any);
    numbers!(deserialize_i8: i8, deserialize_i16: i16, deserialize_i32: i32, deserialize_i64: i64);
    numbers!(deserialize_u8: u8, deserialize_u16: u16, deserialize_u32: u32, deserialize_u64: u64);
    scalars! {
        deserialize_bool "bool" visit_bool(false);
        deserialize_f32 "float32" visit_f32(1.0);
        deserialize_f64 "float" visit_f64(1.0);
        deserialize_char "str" visit_char('a');
        deserialize_bytes "bytes" visit_bytes(b"");
        deserialize_byte_buf "bytes" visit_bytes(b"");
        deserialize_unit "nil" visit_unit();
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Fault> {
        let text =
            "it has no fixed type, as with flatten, tag or untagged; use raftcs::tables::Json";
        Err(Fault::Unsupported(text.into()))
    }
    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        let (text, declaration) = TEXTS[self.scalar("", TEXTS.len())];
        self.declaration = declaration.to_owned();
        visitor.visit_str(text)
    }
    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.deserialize_str(visitor)
    }
    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        self.check_depth()?;
        if self.emptied.as_ref() == Some(&self.path) {
            return visitor.visit_none();
        }
        self.path.push(Step::Present);
        let value = visitor.visit_some(&mut *self)?;
        self.path.pop();
        self.declaration = format!("optional[{}]", self.declaration);
        Ok(value)
    }
    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: Name,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        self.deserialize_unit(visitor)
    }
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: Name,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        let value = visitor.visit_newtype_struct(&mut *self)?;
        if let Some(format) = name.strip_prefix(FORMAT_MARK) {
            self.declaration = format.to_owned();
        }
        Ok(value)
    }
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        let (value, item) =
            self.parts("", vec![Step::Item(0)], |parts| visitor.visit_seq(parts))?;
        let name = type_name::<V::Value>().split('<').next().unwrap_or("");
        let is_set = name.ends_with("::BTreeSet") || name.ends_with("::HashSet");
        self.declaration = format!("{}[{}]", if is_set { "set" } else { "list" }, item.concat());
        Ok(value)
    }
    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        size: usize,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        if is_byte_array::<V::Value>() {
            self.scalar(&format!("bytes[{size}]"), 1);
            return visit_byte_array(&vec![0; size], visitor);
        }
        self.deserialize_tuple_struct("", size, visitor)
    }
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        name: Name,
        size: usize,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        let steps = (0..size).map(Step::Item).collect();
        let (value, elements) = self.parts(name, steps, |parts| visitor.visit_seq(parts))?;
        self.declaration = format!("({})", elements.join(", "));
        Ok(value)
    }
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        let steps = vec![Step::Item(0), Step::Item(1)];
        let (value, pair) = self.parts("", steps, |parts| visitor.visit_map(parts))?;
        self.declaration = format!("map[{}]", pair.join(", "));
        Ok(value)
    }
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        record: Name,
        fields: &'static [Name],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        if let Some(format) = time_format(record, fields) {
            self.scalar(format, 1);
            return visit_time(Duration::ZERO, visitor);
        }
        let is_former = |name| self.renamed.iter().any(|it| (it.0, it.2) == (record, name));
        let is_given =
            |&name: &Name| !is_former(name) && self.inside(Step::Field(name)) != self.omitted;
        let names: Vec<_> = fields.iter().copied().filter(is_given).collect();
        let steps = names.iter().copied().map(Step::Field).collect();
        let (value, types) = self.parts(record, steps, |parts| visitor.visit_map(parts))?;
        let mut declared = Vec::new();
        for (name, text) in names.into_iter().zip(types) {
            let path = self.inside(Step::Field(name));
            let former = self.renamed.iter().filter(|it| (it.0, it.1) == (record, name));
            let former: String = former.map(|it| format!(" was {}", it.2)).collect();
            let default = self.defaults.get(&path).map_or("", String::as_str);
            declared.push(format!("{name}{former}: {text}{default}"));
            self.seen.insert((record, name));
            self.fields.insert(path, text);
        }
        self.declaration = format!("{{{}}}", declared.join(", "));
        Ok(value)
    }
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: Name,
        variants: &'static [Name],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        let choices: Vec<_> = variants.iter().map(|name| quoted(name)).collect();
        self.scalar(&format!("enum[{}]", choices.join(", ")), 1);
        self.variant_max = self.variant_max.max(variants.len().saturating_sub(1));
        visitor.visit_enum(Variant(variants.get(self.variant).or(variants.first()).unwrap_or(&"")))
    }
}
