//! The pieces of declarations (docs/extend/table-interface.md), and helpers of `data!`.

use crate::service::{Data, Purpose, Value, Writer};
use std::any::type_name;

pub use crate::service::wire::Layout;

/// Stops a deterministic service from starting with a type that only table services support.
pub fn needs_tables<T>() -> ! {
    panic!("only a table service can use the type {}", type_name::<T>())
}

pub fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// Joins the lines of a doc comment. Attributes of other kinds are None.
pub fn doc_text(attributes: &[Option<&str>]) -> String {
    let lines = attributes.iter().flatten().map(|line| line.strip_prefix(' ').unwrap_or(line));
    lines.collect::<Vec<_>>().join("\n").trim().to_owned()
}

fn doc_suffix(doc: &str) -> String {
    match doc {
        "" => String::new(),
        _ => format!(" @{}", quoted(doc)),
    }
}

pub(super) fn default_suffix(value: &Writer) -> String {
    value.bytes.iter().fold(" = #".to_owned(), |text, byte| text + &format!("{byte:02x}"))
}

/// A field or an argument. `names` has its name and then its former names.
pub fn field<T: Data>(names: &[&str], default: Option<T>, doc: &str, depth: usize) -> String {
    let default = default.map(|value| default_suffix(&Writer::of(&value, Purpose::Call)));
    let (names, default) = (names.join(" was "), default.unwrap_or_default());
    format!("{names}: {}{default}{}", T::declare(depth), doc_suffix(doc))
}

pub fn method<R: Data>(kind: &str, name: &str, arguments: &[String], doc: &str) -> String {
    format!("{kind} {name}({}) -> {}{}", arguments.join(", "), R::declare(0), doc_suffix(doc))
}

pub fn write_record(fields: &[(&str, &dyn Data)], out: &mut Writer) {
    out.map(fields.len());
    fields.iter().for_each(|(name, value)| _ = out.text(name).put(*value));
}

/// A client may get a record from older code, with a former name or without a field.
pub fn read_field<T: Data>(
    record: &Value,
    names: &[&str],
    default: fn() -> Option<T>,
) -> Option<T> {
    match record.pairs()?.find(|pair| names.iter().any(|it| pair[0].raw() == Some(it.as_bytes()))) {
        Some(pair) => T::read(&pair[1], Purpose::Call),
        None => default().or_else(|| T::read(&Value::Nil, Purpose::Call)),
    }
}
