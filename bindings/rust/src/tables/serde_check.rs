//! Reads back each serde value that a table stores. `Serialize` and `Deserialize` are independent
//! code, and many attributes make them disagree.

use super::defaults::{digest, parsed};
use super::findings;
use super::probe::Equality;
use super::serde_read::from_value;
use super::serde_trace::{field_of, place_of, traced, Step, Traced};
use super::serde_write::{serialized, to_writer};
use super::shape::{Field, Shape};
use crate::service::{Value, Writer};
use serde::{de::DeserializeOwned, Serialize};
use std::any::{type_name, TypeId};

pub fn read_serde<T: DeserializeOwned + 'static>(value: &Value) -> Option<T> {
    let unserialized = traced::<T>().map_or(&[][..], |traced| &traced.unserialized);
    if let Some(path) = unserialized.iter().find(|path| has_value_at(value, path)) {
        findings::with(|it| it.unserialized.insert(TypeId::of::<T>(), place_of::<T>(path)));
    }
    from_value(value).map_err(|fault| findings::reject(&fault.to_string())).ok()
}

pub fn write_serde<T>(value: &T, equality: Equality<T>, out: &mut Writer)
where
    T: Serialize + DeserializeOwned + 'static,
{
    let start = out.bytes.len();
    to_writer(value, out);
    // The library names the field of an invalid value.
    if !out.table.is_stored || !out.is_valid {
        return;
    }
    if let Some(traced) = traced::<T>() {
        if let Err(loss) = read_back(value, equality, traced, start, out) {
            out.table.loss.get_or_insert(loss);
        }
    }
}

/// `out` has the encoded value from `start` on.
fn read_back<T: Serialize + DeserializeOwned + 'static>(
    value: &T,
    equality: Equality<T>,
    traced: &Traced,
    start: usize,
    out: &mut Writer,
) -> Result<(), String> {
    let (name, written) = (type_name::<T>(), &out.bytes[start..]);
    let mut stored = parsed(written);
    if let Err(loss) = complete(&traced.shape, &mut stored) {
        out.is_valid = false;
        return Err(loss);
    }
    let copy: T = from_value(&stored).map_err(|fault| format!("{name} rejects it: {fault}"))?;
    let is_equal = equality.map(|equals| equals(value, &copy));
    if is_equal == Some(true) {
        return Ok(());
    }

    let mut erased = findings::with(|it| it.unserialized.get(&TypeId::of::<T>()).cloned());
    if erased.is_none() && is_equal.is_some() && !traced.has_skipped_fields {
        let places = traced.unserialized.iter().map(|path| place_of::<T>(path));
        erased = places.reduce(|all, next| format!("{all} or {next}"));
    }
    if let Some(place) = erased {
        return Err(format!("the value of {place} would be erased. Remove skip_serializing"));
    }

    // A difference means nothing if each encoding differs, as with encryption.
    let rewritten = serialized(&copy).bytes;
    if rewritten != written && serialized(value).bytes == written {
        let path = difference(&parsed(written), &parsed(&rewritten));
        if let Some(path) = path.filter(|_| !differs_by_hash_order::<T>(&stored, written)) {
            return Err(format!(
                "{name}{path} would be read back as another value. Make its Serialize and \
                 Deserialize agree"
            ));
        }
    }
    if is_equal.is_some() {
        out.table.unequal_type = Some(name);
    }
    Ok(())
}

/// A hash table inside a string, as in JSON text, has another order in each copy that is read.
fn differs_by_hash_order<T: Serialize + DeserializeOwned>(stored: &Value, written: &[u8]) -> bool {
    const COPIES_MAX: usize = 64; // two items keep their order in half of the copies
    let rewrite = || from_value::<T>(stored).map_or(Vec::new(), |copy| serialized(&copy).bytes);
    let sorted = |bytes: &[u8]| {
        let mut bytes = bytes.to_vec();
        bytes.sort_unstable();
        bytes
    };
    let first = rewrite();
    sorted(&first) == sorted(written)
        && (0..COPIES_MAX).any(|_| digest(&parsed(&rewrite())) != digest(&parsed(&first)))
}

/// Fills in omitted fields as the library does, and fails where the library would.
fn complete<'a>(shape: &'a Shape, value: &mut Value<'a>) -> Result<(), String> {
    match (shape, value) {
        (Shape::List(item), Value::Array(items)) => {
            items.iter_mut().try_for_each(|each| complete(item, each))
        }
        (Shape::Map(item), Value::Map(items)) => {
            items.iter_mut().skip(1).step_by(2).try_for_each(|each| complete(item, each))
        }
        (Shape::Tuple(elements), Value::Array(items)) => {
            elements.iter().zip(items).try_for_each(|(element, each)| complete(element, each))
        }
        (Shape::Record(fields), Value::Map(items)) => complete_record(fields, items),
        _ => Ok(()),
    }
}

fn complete_record<'a>(fields: &'a [Field], items: &mut Vec<Value<'a>>) -> Result<(), String> {
    for pair in items.chunks_exact_mut(2) {
        let name = pair[0].text().unwrap_or("");
        let field = fields.iter().find(|field| field.names.iter().any(|it| it == name));
        let field = field.ok_or_else(|| {
            format!("field '{name}' is serialized but not deserialized. Do both, under one name")
        })?;
        pair[0] = field.names[0].as_str().into();
        complete(&field.shape, &mut pair[1])?;
    }
    for field in fields {
        let name = field.names[0].as_str();
        if items.iter().step_by(2).all(|key| *key != name.into()) {
            let default = field.default.as_ref().ok_or_else(|| {
                format!("field '{name}' is not serialized. Remove the attribute that skips it")
            })?;
            let mut default = parsed(default);
            complete(&field.shape, &mut default)?;
            items.extend([name.into(), default]);
        }
    }
    Ok(())
}

/// The path to a field in which two values differ.
fn difference(a: &Value, b: &Value) -> Option<String> {
    if digest(a) == digest(b) {
        return None;
    }
    if let Some((a, b)) = a.items().zip(b.items()) {
        return Some(a.iter().zip(b).find_map(|(a, b)| difference(a, b)).unwrap_or_default());
    }
    let mut names = a.pairs().into_iter().chain(b.pairs()).flatten().filter_map(|it| it[0].text());
    let path = names.find_map(|name| match field_of(a, name).zip(field_of(b, name)) {
        Some((a, b)) => difference(a, b).map(|rest| format!(".{name}{rest}")),
        None => Some(format!(".{name}")),
    });
    Some(path.unwrap_or_default())
}

/// Whether the field is neither nil nor empty, in any item on the way.
fn has_value_at(value: &Value, path: &[Step]) -> bool {
    match (path, value) {
        ([], Value::Array(items) | Value::Map(items)) => !items.is_empty(),
        ([], _) => *value != Value::Nil,
        ([Step::Present, rest @ ..], _) => has_value_at(value, rest),
        ([Step::Field(name), rest @ ..], _) => {
            field_of(value, name).map_or(false, |field| has_value_at(field, rest))
        }
        ([Step::Item(_), rest @ ..], Value::Array(items) | Value::Map(items)) => {
            items.iter().any(|item| has_value_at(item, rest))
        }
        _ => false,
    }
}
