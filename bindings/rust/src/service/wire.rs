//! The limits of typed services' values, and what is tracked while a value is written.

use crate::msgpack::{self, Value};
use std::collections::BTreeMap;

const CALL_DEPTH_MAX: usize = 32;
pub(crate) const STATE_DEPTH_MAX: usize = msgpack::DEPTH_MAX;

/// A snapshot omits fields that have their default, and allows floats that are not finite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    Call,
    State,
}

/// The names of the fields of each record type in a state.
pub type Layout = BTreeMap<&'static str, Vec<&'static str>>;

#[derive(Default)]
pub(crate) enum Form {
    /// Records omit the fields that have their default.
    #[default]
    Snapshot,
    /// A stored default: records have a mark and all their fields.
    Whole,
    /// The records of the layout have all their fields, so that their defaults do not matter.
    Digest(Layout),
}

/// What a [`Writer`] tracks while it writes state. A path lists the fields that lead to a value.
#[derive(Default)]
pub(crate) struct Writing {
    pub(crate) form: Form,
    pub(crate) path: String,
    /// By path: an omitted value, and its whole form.
    pub(crate) omitted: BTreeMap<String, (Vec<u8>, Vec<u8>)>,
}

/// Decides how a written value is checked.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Destination {
    #[default]
    Other,
    Table,
    Argument,
}

/// What a [`Writer`] tracks for a table service.
#[derive(Default)]
pub(crate) struct TableWriting {
    /// A record may be an array of its fields.
    pub(crate) is_by_position: bool,
    pub(crate) destination: Destination,
    /// Records omit the fields of other names.
    pub(crate) only_fields: Option<&'static [String]>,
    /// Why the value could not be read back.
    pub(crate) loss: Option<String>,
    /// How the value is read back differently, which may be intended.
    pub(crate) warning: Option<String>,
    /// The fields that `skip_serializing_if` has omitted.
    #[cfg(feature = "serde")]
    pub(crate) skipped: std::collections::BTreeSet<&'static str>,
}

impl TableWriting {
    pub(crate) fn includes(&self, field: &str) -> bool {
        self.only_fields.map_or(true, |names| names.iter().any(|name| name == field))
    }
}

/// Parses `[name, value...]`.
pub(crate) fn split_call(payload: &[u8]) -> Option<(&str, Vec<Value<'_>>)> {
    match Value::parse(payload, CALL_DEPTH_MAX)? {
        Value::Array(mut items) if !items.is_empty() => Some((items.remove(0).text()?, items)),
        _ => None,
    }
}

/// What [`Data::write`](super::Data::write) writes to.
pub struct Writer {
    pub(crate) bytes: Vec<u8>,
    pub(crate) purpose: Purpose,
    /// False after a value that has no encoding.
    pub(crate) is_valid: bool,
    pub(crate) state: Writing,
    pub(crate) table: TableWriting,
}

impl Writer {
    pub(crate) fn new(purpose: Purpose) -> Writer {
        Writer {
            bytes: Vec::new(),
            purpose,
            is_valid: true,
            state: Writing::default(),
            table: TableWriting::default(),
        }
    }

    pub(crate) fn integer(&mut self, number: i128) {
        msgpack::pack_integer(&mut self.bytes, number);
    }

    pub(crate) fn array(&mut self, count: usize) -> &mut Writer {
        msgpack::pack_array(&mut self.bytes, count);
        self
    }

    pub(crate) fn map(&mut self, count: usize) -> &mut Writer {
        msgpack::pack_map(&mut self.bytes, count);
        self
    }

    pub(crate) fn text(&mut self, text: &str) -> &mut Writer {
        msgpack::pack_text(&mut self.bytes, text);
        self
    }

    /// Stands for a value that has no encoding. No type accepts this extension value.
    pub(crate) fn invalid(&mut self) {
        self.is_valid = false;
        self.bytes.extend([0xd4, 0, 0]);
    }

    /// Follows the content of a `Some`, which would be read back as `None` if it is nil.
    pub(crate) fn end_some(&mut self, start: usize) {
        match self.table.destination {
            _ if self.bytes[start..] != [msgpack::NIL] => {}
            Destination::Other => {}
            Destination::Table => {
                self.bytes.truncate(start);
                self.invalid();
            }
            Destination::Argument => {
                let loss = "Some(None) or Some(()) would arrive as None. Use a bool or a struct";
                self.table.loss = Some(loss.into());
            }
        }
    }

    pub(crate) fn binary(&mut self, data: &[u8]) {
        msgpack::pack_bytes(&mut self.bytes, msgpack::BIN, data);
    }
}
