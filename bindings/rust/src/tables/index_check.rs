//! Finds indexed fields that a type's own code changes when it reads them. An index has the stored
//! value, so it would not find such a row by the value that methods see.

use super::defaults::parsed;
use super::findings;
use super::formats::{parse_rfc3339, Decimal};
use super::shape::Shape;
use crate::service::{Data, Purpose, Value, Writer};

/// A scalar in an index.
pub(super) struct IndexedField {
    index: &'static str,
    name: &'static str,
    /// The position in each record or tuple.
    path: Vec<usize>,
    declaration: String,
}

impl IndexedField {
    pub fn mismatch(&self) -> String {
        let IndexedField { index, name, .. } = self;
        format!("field '{name}' is read as another value than the stored one in index '{index}'")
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
}

fn encoded(value: &dyn Data, names: &'static [String]) -> Vec<u8> {
    let mut out = Writer::new(Purpose::Call);
    out.bytes.reserve(128);
    out.table.only_fields = Some(names);
    value.write(&mut out);
    out.bytes
}

impl StoredType {
    /// Must directly follow the type's `Data::declare`.
    pub fn of(declaration: &str, is_opaque: bool) -> StoredType {
        let uses_serde = findings::with(|it| std::mem::take(&mut it.uses_serde));
        StoredType {
            shape: Shape::of(declaration),
            indexed: Vec::new(),
            names: &[],
            has_own_code: is_opaque || uses_serde,
        }
    }

    /// False if the type has no such field. `whole` is `$key` or `$row`.
    pub fn add_indexed(&mut self, index: &'static str, name: &'static str, whole: &str) -> bool {
        let steps: Vec<_> = name.split('.').skip_while(|step| *step == whole).collect();
        let (mut names, mut is_found) = (self.names.to_vec(), false);
        let mut pending = vec![(&self.shape, Vec::new())];
        while let Some((shape, path)) = pending.pop() {
            let step = steps.get(path.len());
            let is_wanted = |name: &String| step.map_or(true, |step| step == name);
            let path_to = |at| [&path[..], &[at]].concat();
            match shape {
                Shape::Record(fields) => {
                    for (at, field) in fields.iter().enumerate() {
                        if field.names.iter().any(is_wanted) {
                            names.extend_from_slice(&field.names);
                            pending.push((&field.shape, path_to(at)));
                        }
                    }
                }
                Shape::Tuple(elements) => {
                    let wanted = (0..elements.len())
                        .filter(|at| is_wanted(&at.to_string()) || is_wanted(&format!("_{at}")));
                    pending.extend(wanted.map(|at| (&elements[at], path_to(at))));
                }
                Shape::Scalar(declaration) if step.is_none() => {
                    is_found = true;
                    let declaration = declaration.clone();
                    let field = IndexedField { index, name, path, declaration };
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
