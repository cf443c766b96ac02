//! Finds indexed fields that a type's own code changes when it reads them. An index has the stored
//! value, so it would not find such a row by the value that methods see.

use super::defaults::parsed;
use super::findings;
use super::formats::{parse_rfc3339, Decimal};
use super::shape::Shape;
use crate::msgpack::NIL;
use crate::service::{Data, Purpose, Value, Writer};
use std::panic::catch_unwind;

/// Values that usual normalizations change. A type may reject any of them.
const TEXTS: [&str; 9] = [
    "a",
    "Ab",
    " a  b ",
    "",
    "Ann+b@Example.com",
    "+1 (555) 123-4567",
    "2001:DB8::0001",
    "HTTP://Example.com",
    "09:30",
];
const INTEGERS: [i128; 5] = [1, 0, -1, 127, 1_234_567_891];

/// A scalar in an index.
pub(super) struct IndexedField {
    index: &'static str,
    name: &'static str,
    /// The position in each record or tuple.
    path: Vec<usize>,
    declaration: String,
    is_optional: bool,
}

impl IndexedField {
    pub fn mismatch(&self) -> String {
        let IndexedField { index, name, .. } = self;
        format!("field '{name}' is read as another value than the stored one in index '{index}'")
    }

    pub fn refusal(&self) -> String {
        let IndexedField { index, name, .. } = self;
        format!(
            "index '{index}' cannot have the field '{name}': its type's code changes it when it is \
             read, so the index would miss older and imported rows. Give the field a plain type, \
             and compute it in your commands instead"
        )
    }

    /// The library gives out canonical forms, and a type may write other ones.
    fn is_same(&self, a: &Value, b: &Value) -> bool {
        let is_equivalent = |(a, b): (&str, &str)| match self.declaration.as_str() {
            "timestamp" => parse_rfc3339(a) == parse_rfc3339(b),
            "decimal" => a.parse::<Decimal>() == b.parse(),
            "uuid" => a.eq_ignore_ascii_case(b),
            _ => false,
        };
        a == b || a.text().zip(b.text()).map_or(false, is_equivalent)
    }
}

/// The key type or the row type of a table.
pub(super) struct StoredType {
    pub shape: Shape,
    /// Empty unless the type has code of its own, so that other types pay nothing.
    indexed: Vec<IndexedField>,
    /// The names of the fields that lead to those. A check encodes no others.
    names: &'static [String],
    has_own_code: bool,
    /// Encoded values that the serde types in this type accept.
    serde_samples: Vec<Vec<u8>>,
    reread: fn(&Value, &'static [String]) -> Option<Vec<u8>>,
}

fn encoded(value: &dyn Data, names: &'static [String]) -> Vec<u8> {
    let mut out = Writer::new(Purpose::Call);
    out.bytes.reserve(128);
    out.table.only_fields = Some(names);
    value.write(&mut out);
    out.bytes
}

impl StoredType {
    /// Must directly follow `T::declare`.
    pub fn of<T: Data>(declaration: &str, is_opaque: bool) -> StoredType {
        let serde_samples = findings::with(|it| std::mem::take(&mut it.serde_samples));
        StoredType {
            shape: Shape::of(declaration),
            indexed: Vec::new(),
            names: &[],
            has_own_code: is_opaque || !serde_samples.is_empty(),
            serde_samples,
            reread: |value, names| Some(encoded(&T::read(value, Purpose::Call)?, names)),
        }
    }

    /// False if the type has no such field. `whole` is `$key` or `$row`.
    pub fn add_indexed(&mut self, index: &'static str, name: &'static str, whole: &str) -> bool {
        let steps: Vec<_> = name.split('.').skip_while(|step| *step == whole).collect();
        let (mut names, mut is_found) = (self.names.to_vec(), false);
        let mut pending = vec![(&self.shape, Vec::new(), false)];
        while let Some((shape, path, is_optional)) = pending.pop() {
            let step = steps.get(path.len());
            let is_wanted = |name: &String| step.map_or(true, |step| step == name);
            let path_to = |at| [&path[..], &[at]].concat();
            match shape {
                Shape::Record(fields) => {
                    for (at, field) in fields.iter().enumerate() {
                        if field.names.iter().any(is_wanted) {
                            names.extend_from_slice(&field.names);
                            let is_optional = field.default == Some(vec![NIL]);
                            pending.push((&field.shape, path_to(at), is_optional));
                        }
                    }
                }
                Shape::Tuple(elements) => {
                    let wanted = (0..elements.len())
                        .filter(|at| is_wanted(&at.to_string()) || is_wanted(&format!("_{at}")));
                    pending.extend(wanted.map(|at| (&elements[at], path_to(at), false)));
                }
                Shape::Scalar(declaration) if step.is_none() => {
                    is_found = true;
                    let declaration = declaration.clone();
                    let field = IndexedField { index, name, path, declaration, is_optional };
                    self.indexed.extend(self.has_own_code.then_some(field));
                }
                _ => {}
            }
        }
        self.names = names.leak();
        is_found
    }

    #[inline]
    pub fn is_checked(&self) -> bool {
        !self.indexed.is_empty()
    }

    /// An indexed field in which `read` differs from the value that it was read from.
    pub fn changed_field(&self, stored: &Value, read: &dyn Data) -> Option<&IndexedField> {
        let bytes = encoded(read, self.names);
        let read = parsed(&bytes);
        self.indexed.iter().find(|field| self.differs(field, stored, &read))
    }

    fn differs(&self, field: &IndexedField, a: &Value, b: &Value) -> bool {
        let [a, b] = [a, b].map(|whole| part(&self.shape, whole, &field.path));
        a.zip(b).map_or(false, |(a, b)| !field.is_same(&a, &b))
    }

    /// The indexed fields that change in made-up values.
    pub fn probe(&self) -> impl Iterator<Item = &IndexedField> {
        // The type's code may panic at such a value.
        self.indexed.iter().filter(|field| cfg!(panic = "unwind") && self.changes_a_sample(field))
    }

    fn changes_a_sample(&self, field: &IndexedField) -> bool {
        let reread = |value: &Value| catch_unwind(|| (self.reread)(value, self.names)).ok()?;
        let mut values = samples(&field.declaration);
        values.extend(field.is_optional.then_some(Value::Nil));
        values.iter().any(|value| {
            let whole = self.sample(&self.shape, None, Some((&field.path, value)));
            reread(&whole).map_or(false, |read| self.differs(field, &whole, &parsed(&read)))
        })
    }

    /// A value with `probed` at its path. Its other parts come from `valid`, or else are made up.
    fn sample<'a>(
        &'a self,
        shape: &'a Shape,
        valid: Option<Value<'a>>,
        probed: Option<(&[usize], &Value<'a>)>,
    ) -> Value<'a> {
        let valid = valid.filter(|it| *it != Value::Nil).or_else(|| self.serde_sample(shape));
        let child = |at: usize, inner| {
            let probed = probed.and_then(|(path, value)| Some((path.strip_prefix(&[at])?, value)));
            self.sample(inner, valid.as_ref().and_then(|it| part(shape, it, &[at])), probed)
        };
        match (shape, probed, &valid) {
            (_, Some(([], value)), _) | (_, None, Some(value)) => value.clone(),
            (Shape::Scalar(declaration), ..) => samples(declaration).swap_remove(0),
            (Shape::List(_), ..) => Value::Array(Vec::new()),
            (Shape::Map(_), ..) => Value::Map(Vec::new()),
            (Shape::Tuple(elements), ..) => {
                Value::Array(elements.iter().enumerate().map(|(at, it)| child(at, it)).collect())
            }
            (Shape::Record(fields), ..) => {
                let name = |at: usize| fields[at].names[0].as_str().into();
                let pairs = (0..fields.len()).map(|at| [name(at), child(at, &fields[at].shape)]);
                Value::Map(pairs.flatten().collect())
            }
        }
    }

    /// One that has all fields of this record.
    fn serde_sample(&self, shape: &Shape) -> Option<Value<'_>> {
        let count = match shape {
            Shape::Record(fields) => fields.len(),
            _ => return None,
        };
        let mut all = self.serde_samples.iter().map(|bytes| parsed(bytes));
        all.find(|sample| (0..count).all(|at| part(shape, sample, &[at]).is_some()))
    }
}

/// An omitted field has its default, as in the library.
fn part<'a>(shape: &'a Shape, value: &Value<'a>, path: &[usize]) -> Option<Value<'a>> {
    match (shape, value, path) {
        (_, Value::Nil, _) | (_, _, []) => Some(value.clone()),
        (Shape::Tuple(elements), Value::Array(items), [at, rest @ ..]) => {
            part(&elements[*at], items.get(*at)?, rest)
        }
        (Shape::Record(fields), _, [at, rest @ ..]) => {
            let field = &fields[*at];
            let is_named = |key: &Value| field.names.iter().any(|it| *key == it.as_str().into());
            match value.pairs()?.find(|pair| is_named(&pair[0])) {
                Some(pair) => part(&field.shape, &pair[1], rest),
                None => part(&field.shape, &parsed(field.default.as_ref()?), rest),
            }
        }
        _ => None,
    }
}

/// At least one value for a scalar type.
fn samples(declaration: &str) -> Vec<Value<'_>> {
    let (name, content) = declaration.split_once('[').unwrap_or((declaration, ""));
    let content = content.trim_end_matches(']');
    let texts: &[&str] = match name {
        "str" => &TEXTS,
        "bytes" if content.is_empty() => &TEXTS,
        "timestamp" => &["2026-01-31T08:30:00.000000000Z", "2026-01-31T08:30:01.234000000Z"],
        "date" => &["2026-01-31"],
        "uuid" => &["0b1e6c52-7a2f-4c1d-9e33-5f0a8d2c4b71"],
        "decimal" | "json" => &["1", "-1.23456"],
        "bool" => return vec![Value::Bool(false), Value::Bool(true)],
        "bytes" => {
            return vec![Value::Raw(&[b'a'; 1024][..content.parse().unwrap_or(0).min(1024)])]
        }
        "enum" if content.starts_with('"') => {
            return content.trim_matches('"').split("\", \"").map(Value::from).collect();
        }
        "enum" => {
            return content.split(", ").map(|it| Value::Integer(it.parse().unwrap_or(0))).collect();
        }
        _ => return INTEGERS.map(Value::Integer).into(),
    };
    texts.iter().copied().map(Value::from).collect()
}
