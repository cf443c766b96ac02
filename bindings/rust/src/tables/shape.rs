//! Where a declared type has records. It gives a row by position its field names, which every
//! `Data::read` and serde visitor may rely on.

use crate::msgpack::{Reader, Value, NIL};

/// An optional type has the shape of its content.
pub enum Shape {
    /// Holds its declaration.
    Scalar(String),
    List(Box<Shape>),
    Map(Box<Shape>),
    Tuple(Vec<Shape>),
    Record(Vec<Field>),
}

pub struct Field {
    /// The name, and then the former names.
    pub names: Vec<String>,
    pub shape: Shape,
    /// What the library stores if a method omits the field.
    pub default: Option<Vec<u8>>,
}

impl Shape {
    pub const UNKNOWN: Shape = Shape::Scalar(String::new());

    /// The library reports a malformed declaration before any method runs.
    pub fn of(declaration: &str) -> Shape {
        Parser(declaration).shape().unwrap_or(Shape::UNKNOWN)
    }

    pub(crate) fn read<'a>(&'a self, from: &mut Reader<'a>) -> Option<Value<'a>> {
        let mut items = Vec::new();
        match self {
            Shape::Scalar(_) => from.typed_value(),
            _ if from.0.first() == Some(&NIL) => from.typed_value(),
            Shape::List(item) => {
                for _ in 0..from.count()? {
                    items.push(item.read(from)?);
                }
                Some(Value::Array(items))
            }
            Shape::Map(item) => {
                for _ in 0..from.pair_count()? {
                    items.extend([from.typed_value()?, item.read(from)?]);
                }
                Some(Value::Map(items))
            }
            Shape::Tuple(elements) => {
                from.count()?;
                for element in elements {
                    items.push(element.read(from)?);
                }
                Some(Value::Array(items))
            }
            Shape::Record(fields) => {
                items.reserve_exact(2 * from.count()? as usize);
                for field in fields {
                    items.push(field.names[0].as_str().into());
                    items.push(field.shape.read(from)?);
                }
                Some(Value::Map(items))
            }
        }
    }
}

/// The rest of a declaration that this binding has written.
struct Parser<'a>(&'a str);

impl<'a> Parser<'a> {
    fn take(&mut self, text: &str) -> bool {
        self.0.strip_prefix(text).map(|rest| self.0 = rest).is_some()
    }

    fn word(&mut self) -> &'a str {
        let end = self.0.find(|it: char| !it.is_ascii_alphanumeric()).unwrap_or(self.0.len());
        let (word, rest) = self.0.split_at(end);
        self.0 = rest;
        word
    }

    /// Skips to the first of `ends` that is not in a string.
    fn skip_to(&mut self, ends: &[char]) -> Option<()> {
        let (mut rest, mut is_quoted) = (self.0.chars(), false);
        while is_quoted || !rest.as_str().starts_with(ends) {
            match rest.next()? {
                '"' => is_quoted = !is_quoted,
                '\\' => _ = rest.next(),
                _ => {}
            }
        }
        self.0 = rest.as_str();
        Some(())
    }

    fn list<T>(&mut self, end: &str, item: fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let mut items = Vec::new();
        while !self.take(end) {
            if !items.is_empty() && !self.take(", ") {
                return None;
            }
            items.push(item(self)?);
        }
        Some(items)
    }

    fn shape(&mut self) -> Option<Shape> {
        if self.take("{") {
            return self.list("}", Self::field).map(Shape::Record);
        }
        if self.take("(") {
            return self.list(")", Self::shape).map(Shape::Tuple);
        }
        let (start, name) = (self.0, self.word());
        if !self.take("[") {
            return Some(Shape::Scalar(name.into()));
        }
        if name == "enum" || name == "bytes" {
            self.skip_to(&[']'])?;
            self.take("]");
            let scalar = Shape::Scalar(start[..start.len() - self.0.len()].into());
            if self.take("<") {
                self.skip_to(&['>'])?;
                self.take(">");
            }
            return Some(scalar);
        }
        let content = self.list("]", Self::shape)?.pop()?;
        Some(match name {
            "optional" => content,
            "map" => Shape::Map(content.into()),
            _ => Shape::List(content.into()),
        })
    }

    fn field(&mut self) -> Option<Field> {
        let (names, rest) = self.0.split_once(": ")?;
        self.0 = rest;
        let shape = self.shape()?;
        let mut default = rest.starts_with("optional").then(|| vec![NIL]);
        if self.take(" = #") {
            let hex = self.word();
            let byte = |at| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
            default = (0..hex.len()).step_by(2).map(byte).collect();
        }
        if self.take(" computed") {
            default = None;
        }
        self.skip_to(&[',', '}'])?;
        Some(Field { names: names.split(" was ").map(String::from).collect(), shape, default })
    }
}
