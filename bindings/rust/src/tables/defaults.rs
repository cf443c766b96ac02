//! Tells constant defaults from computed ones (docs/extend/row-contract.md).

use crate::service::wire::STATE_DEPTH_MAX;
use crate::service::Value;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};

const PURE_CALLS: &str = "into to_owned to_string to_vec parse unwrap expect from from_units \
                          from_secs from_millis from_micros from_nanos";

/// A default, with its encoded value.
pub enum Fallback {
    Constant(Vec<u8>),
    /// A function gave this value twice, but may give another one later.
    Uncertain(Vec<u8>),
    Computed,
}

impl Fallback {
    /// Only two different values prove that existing rows cannot share the default.
    pub fn of(first: Vec<u8>, second: &[u8], source: Option<&str>) -> Fallback {
        let code = without_strings(source.unwrap_or("unknown()"));
        let calls = called_functions(&code);
        if digest(&parsed(&first)) != digest(&parsed(second)) {
            return Fallback::Computed;
        }
        let is_pure = |name: &&str| match *name {
            "new" | "default" => is_zero(&parsed(&first)),
            _ => PURE_CALLS.split(' ').any(|pure| pure == *name),
        };
        match calls.iter().all(is_pure) {
            true => Fallback::Constant(first),
            false => Fallback::Uncertain(first),
        }
    }

    /// What follows the type in a declaration.
    pub fn suffix(&self) -> String {
        let hex = |value: &[u8]| value.iter().map(|it| format!("{it:02x}")).collect::<String>();
        match self {
            Fallback::Constant(value) => format!(" = #{}", hex(value)),
            Fallback::Uncertain(value) => format!(" = #{} computed", hex(value)),
            Fallback::Computed => " computed".to_owned(),
        }
    }
}

/// Keeps a source with a raw string or a `'"'` whole, because its quotes may not come in pairs.
fn without_strings(source: &str) -> String {
    let (mut code, mut rest, mut is_quoted) = (String::new(), source.chars(), false);
    while let Some(next) = rest.next() {
        match next {
            '"' if code.ends_with(['r', '#', '\'', '\\']) => return source.to_owned(),
            '"' => is_quoted = !is_quoted,
            '\\' if is_quoted => _ = rest.next(),
            _ if !is_quoted => code.push(next),
            _ => {}
        }
    }
    code
}

/// The names before parentheses, apart from constructors such as `Some`.
fn called_functions(source: &str) -> Vec<&str> {
    let mut names = Vec::new();
    for (at, _) in source.match_indices('(') {
        let mut before = source[..at].trim_end_matches([' ', '\n', '!']);
        if before.ends_with('>') {
            before = before.rsplit_once("::<").map_or("generic", |(path, _)| path);
        }
        let name = before.rsplit(|it: char| !it.is_alphanumeric() && it != '_').next();
        names.extend(name.filter(|name| name.starts_with(|it: char| !it.is_uppercase())));
    }
    names
}

pub fn parsed(bytes: &[u8]) -> Value<'_> {
    Value::parse(bytes, STATE_DEPTH_MAX).unwrap_or(Value::Extension)
}

fn is_zero(value: &Value) -> bool {
    match value {
        Value::Array(items) | Value::Map(items) => items.is_empty(),
        Value::Float(real) => *real == 0.0,
        _ => matches!(value, Value::Nil | Value::Bool(false) | Value::Integer(0) | Value::Raw([])),
    }
}

/// Ignores the order of items, because serde writes equal hash tables in different orders.
pub fn digest(value: &Value) -> u64 {
    fn hash(part: impl Hash) -> u64 {
        let mut hasher = DefaultHasher::new();
        part.hash(&mut hasher);
        hasher.finish()
    }
    let of_pair = |pair: &[Value]| hash((digest(&pair[0]), digest(&pair[1])));
    let content = match value {
        Value::Nil | Value::Extension => 0,
        Value::Bool(flag) => u64::from(*flag),
        Value::Integer(number) => hash(number),
        Value::Float(real) => real.to_bits(),
        Value::Raw(bytes) => hash(bytes),
        Value::Array(items) => items.iter().map(digest).fold(0, u64::wrapping_add),
        Value::Map(items) => items.chunks(2).map(of_pair).fold(0, u64::wrapping_add),
    };
    hash((std::mem::discriminant(value), content))
}
