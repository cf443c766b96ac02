//! The pieces of declarations (docs/extend/table-interface.md), and helpers of `data!`.

use super::defaults::Fallback;
use super::findings;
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

/// The code of a default, and its source text.
pub type Expression<T> = Option<(fn() -> T, &'static str)>;

fn evaluate<T: Data>(code: fn() -> T) -> Vec<u8> {
    Writer::of(&code(), Purpose::Call).bytes
}

fn fallback<T: Data>(code: fn() -> T, source: &str) -> Fallback {
    Fallback::of(evaluate(code), &evaluate(code), Some(source))
}

/// `names` has the field's name and then its former names.
pub fn field<T: Data>(names: &[&str], default: Expression<T>, doc: &str, depth: usize) -> String {
    let default = default.map(|(code, source)| fallback(code, source).suffix());
    let (names, default) = (names.join(" was "), default.unwrap_or_default());
    format!("{names}: {}{default}{}", T::declare(depth), doc_suffix(doc))
}

/// Only fields can be `computed`, so such an argument becomes optional, and nil means its default.
pub fn parameter<T: Data>(method: &str, name: &str, default: Expression<T>, doc: &str) -> String {
    let mut declared = T::declare(0);
    if let Some((code, source)) = default {
        match fallback(code, source) {
            constant @ Fallback::Constant(_) => declared += &constant.suffix(),
            _ if !declared.starts_with("optional") => declared = format!("optional[{declared}]"),
            _ => {
                let warning = format!(
                    "the default of the argument '{name}' of '{method}' is computed only once, \
                     because the argument is an Option. Compute it in the method"
                );
                findings::with(|it| it.warnings.insert(warning));
                declared += &Fallback::Constant(evaluate(code)).suffix();
            }
        }
    }
    format!("{name}: {declared}{}", doc_suffix(doc))
}

pub fn method<R: Data>(
    kind: &str,
    name: &str,
    arguments: &[String],
    period_ms: Option<i64>,
    doc: &str,
) -> String {
    let (arguments, result) = (arguments.join(", "), R::declare(0));
    let period = period_ms.map(|ms| format!(" every {ms}")).unwrap_or_default();
    format!("{kind} {name}({arguments}) -> {result}{period}{}", doc_suffix(doc))
}

/// Reads the fields of a record, fastest in their declared order.
pub struct FieldReader<'v, 'a> {
    record: &'v Value<'a>,
    expected: std::slice::Chunks<'v, Value<'a>>,
}

impl<'v, 'a> FieldReader<'v, 'a> {
    #[inline]
    pub fn new(record: &'v Value<'a>) -> Option<Self> {
        Some(FieldReader { record, expected: record.pairs()? })
    }

    /// An argument may lack a computed field. A client may get a record from older code, with a
    /// former name or without a field.
    #[inline]
    pub fn read<T: Data>(&mut self, names: &[&str], default: Expression<T>) -> Option<T> {
        let is_wanted =
            |pair: &&[Value]| names.iter().any(|it| pair[0].raw() == Some(it.as_bytes()));
        let pair = self.expected.next().filter(is_wanted);
        let value = match (pair.or_else(|| self.record.pairs()?.find(is_wanted)), default) {
            (Some(pair), _) => T::read(&pair[1], Purpose::Call),
            (None, Some((code, _))) => Some(code()),
            (None, None) => T::read(&Value::Nil, Purpose::Call),
        };
        if value.is_none() {
            findings::reject(&format!("field '{}'", names[0]));
        }
        value
    }
}
