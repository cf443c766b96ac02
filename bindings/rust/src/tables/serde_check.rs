//! Reads back each serde value that a table stores or a client sends. `Serialize` and `Deserialize`
//! are independent code, and many attributes make them disagree.

use super::defaults::{digest, parsed};
use super::findings;
use super::probe::{Equality, Printer};
use super::serde_omitted::complete;
use super::serde_read::from_value;
use super::serde_trace::{field_of, place_of, trace_argument, traced, Step, Traced};
use super::serde_write::{serialized, to_writer};
use crate::service::wire::Destination;
use crate::service::{Purpose, Value, Writer};
use serde::{de::DeserializeOwned, Serialize};
use std::any::{type_name, TypeId};

pub fn read_serde<T: DeserializeOwned + 'static>(value: &Value) -> Option<T> {
    let unserialized =
        traced::<T>(Destination::Table).map_or(&[][..], |traced| &traced.unserialized);
    if let Some(path) = unserialized.iter().find(|path| has_value_at(value, path)) {
        findings::with(|it| it.unserialized.insert(TypeId::of::<T>(), place_of::<T>(path)));
    }
    from_value(value).map_err(|fault| findings::reject(&fault.to_string())).ok()
}

pub fn write_serde<T>(value: &T, equality: Equality<T>, printer: Printer<T>, out: &mut Writer)
where
    T: Serialize + DeserializeOwned + 'static,
{
    let (start, is_lost_already) = (out.bytes.len(), out.table.loss.is_some());
    to_writer(value, out);
    // The library names the field of an invalid value.
    if !out.is_valid || is_lost_already {
        return;
    }
    let check = |traced| Check { value, equality, printer, traced, start };
    let verdict = match out.table.destination {
        Destination::Table => traced::<T>(Destination::Table).map(|it| check(it).row(out)),
        Destination::Argument => Some(check(trace_argument(printer)).argument(out)),
        Destination::Other => None,
    };
    match verdict {
        Some(Err(loss)) => out.table.loss = Some(loss),
        Some(Ok(Some(warning))) => out.table.warning = Some(warning),
        _ => {}
    }
}

/// Perhaps a warning, or else why the call must fail.
type Verdict = Result<Option<String>, String>;

struct Check<'a, T> {
    value: &'a T,
    equality: Equality<T>,
    printer: Printer<T>,
    traced: &'a Traced,
    /// Where the encoded value begins in the writer.
    start: usize,
}

/// How a value differs from the copy that is read back.
enum Change {
    /// Only what is not serialized can differ.
    Unseen,
    /// At this place, and the copy would be read back unchanged.
    Normalized(String),
    /// The copy would change again. Holds the message.
    Repeated(String),
}

impl<T: Serialize + DeserializeOwned + 'static> Check<'_, T> {
    fn row(&self, out: &mut Writer) -> Verdict {
        let mut stored = parsed(&out.bytes[self.start..]);
        if let Err(loss) = complete(&self.traced.shape, &mut stored) {
            out.is_valid = false;
            return Err(loss);
        }
        let name = type_name::<T>();
        let copy: T = from_value(&stored).map_err(|fault| format!("{name} rejects it: {fault}"))?;
        let is_equal = self.equals(&copy);
        if is_equal == Some(true) {
            return Ok(None);
        }
        if let Some(place) = findings::with(|it| it.unserialized.get(&TypeId::of::<T>()).cloned()) {
            return Err(erasure(&place));
        }
        match self.change(&copy, &stored, out)? {
            Change::Unseen => is_equal.map(|_| self.explain_inequality()).transpose(),
            Change::Normalized(place) => Ok(Some(format!(
                "{place} is read back as another value. Normalize it before you store it"
            ))),
            Change::Repeated(loss) => Err(loss),
        }
    }

    /// The service may validate and convert its arguments, so only what is not sent is a loss.
    fn argument(&self, out: &mut Writer) -> Verdict {
        let sent = parsed(&out.bytes[self.start..]);
        let copy: T = match from_value(&sent) {
            Ok(copy) => copy,
            Err(_) => return Ok(None),
        };
        if let Some(loss) = out.table.loss.take() {
            // A `deserialize_with` can restore a `Some(None)`, and then the copy has it too.
            let mut again = Writer::new(Purpose::Call);
            again.table.destination = Destination::Argument;
            to_writer(&copy, &mut again);
            again.table.loss.ok_or(loss)?;
        }
        let is_equal = self.equals(&copy);
        if is_equal == Some(true) {
            return Ok(None);
        }
        match self.change(&copy, &sent, out)? {
            Change::Unseen if is_equal.is_some() => self.explain_inequality().map(Some),
            Change::Repeated(warning) => Ok(Some(warning)),
            _ => Ok(self
                .unserialized()
                .map(|it| format!("{it} is not sent. Remove skip_serializing"))),
        }
    }

    /// None if the type gives no way to tell.
    fn equals(&self, copy: &T) -> Option<bool> {
        if let Some(equals) = self.equality {
            return Some(equals(self.value, copy));
        }
        let print = self.printer.filter(|_| self.traced.prints_unserialized)?;
        Some(sorted(print(self.value).as_bytes()) == sorted(print(copy).as_bytes()))
    }

    fn unserialized(&self) -> Option<String> {
        let places = self.traced.unserialized.iter().map(|path| place_of::<T>(path));
        places.reduce(|all, next| format!("{all} or {next}"))
    }

    fn explain_inequality(&self) -> Result<String, String> {
        match self.unserialized() {
            Some(places) if !self.traced.has_skipped_fields => Err(erasure(&places)),
            _ => Ok(format!(
                "a {} is not equal when it is read back. Serialize all of its fields exactly, or \
                 omit the others from its PartialEq",
                type_name::<T>()
            )),
        }
    }

    /// `copy` was read from `source`. Fails if a default has replaced an omitted value.
    fn change(&self, copy: &T, source: &Value, out: &Writer) -> Result<Change, String> {
        let (name, written) = (type_name::<T>(), &out.bytes[self.start..]);
        let rewritten = serialized(copy).bytes;
        // A difference means nothing if each encoding differs, as with encryption.
        if rewritten == written || serialized(self.value).bytes != written {
            return Ok(Change::Unseen);
        }
        let (before, after) = (parsed(written), parsed(&rewritten));
        let mut skipped = out.table.skipped.iter();
        if let Some(field) = skipped.find(|it| count_of(&after, it) > count_of(&before, it)) {
            return Err(format!(
                "the default would replace field '{field}' of {name}. Remove skip_serializing_if"
            ));
        }
        let path = match difference(&before, &after) {
            Some(path) if !differs_by_hash_order::<T>(source, written) => path,
            _ => return Ok(Change::Unseen),
        };
        let third = from_value::<T>(&after).map_or(Vec::new(), |copy| serialized(&copy).bytes);
        if digest(&parsed(&third)) == digest(&after)
            || differs_by_hash_order::<T>(&after, &rewritten)
        {
            return Ok(Change::Normalized(format!("{name}{path}")));
        }
        Ok(Change::Repeated(format!(
            "{name}{path} would be read back as another value. Make its Serialize and Deserialize \
             agree"
        )))
    }
}

fn erasure(place: &str) -> String {
    format!("the value of {place} would be erased. Remove skip_serializing")
}

/// How many records in a value have this field.
fn count_of(value: &Value, field: &str) -> usize {
    let inside = match value {
        Value::Array(items) | Value::Map(items) => items.iter().map(|it| count_of(it, field)).sum(),
        _ => 0,
    };
    inside + usize::from(field_of(value, field).is_some())
}

/// Lets a comparison ignore the order of hash tables.
fn sorted(bytes: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes.sort_unstable();
    bytes
}

/// A hash table inside a string, as in JSON text, has another order in each copy that is read.
fn differs_by_hash_order<T: Serialize + DeserializeOwned>(stored: &Value, written: &[u8]) -> bool {
    const COPIES_MAX: usize = 64; // two items keep their order in half of the copies
    let rewrite = || from_value::<T>(stored).map_or(Vec::new(), |copy| serialized(&copy).bytes);
    let first = rewrite();
    sorted(&first) == sorted(written)
        && (0..COPIES_MAX).any(|_| digest(&parsed(&rewrite())) != digest(&parsed(&first)))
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
