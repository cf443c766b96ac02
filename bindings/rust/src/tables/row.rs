//! A row that was read, and how a table recognizes it when it is stored again.

use super::sys::ORIGIN_UNKNOWN;
use std::any::type_name;
use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::ops::Deref;
use std::sync::{Arc, Weak};

/// A copy of a row. It is read-only, because a change would not reach the table.
pub struct Row<V>(Held<V>);

enum Held<V> {
    Plain(V),
    /// `Table::insert` gets only a `&V`, so the address in the box identifies the row.
    Tracked {
        value: Box<V>,
        _origin: Arc<u64>,
    },
}

impl<V> Row<V> {
    pub(super) fn new(value: V) -> Row<V> {
        Row(Held::Plain(value))
    }

    pub fn into_inner(self) -> V {
        match self.0 {
            Held::Plain(value) => value,
            Held::Tracked { value, .. } => *value,
        }
    }

    pub(super) fn value_mut(row: &mut Self) -> &mut V {
        match &mut row.0 {
            Held::Plain(value) => value,
            Held::Tracked { value, .. } => value,
        }
    }
}

impl<V> Deref for Row<V> {
    type Target = V;
    fn deref(&self) -> &V {
        match &self.0 {
            Held::Plain(value) => value,
            Held::Tracked { value, .. } => value,
        }
    }
}

impl<V: Clone> Clone for Row<V> {
    fn clone(&self) -> Self {
        Row::new(V::clone(self))
    }
}

impl<V: Debug> Debug for Row<V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Row").field(&**self).finish()
    }
}

impl<V: PartialEq> PartialEq for Row<V> {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl<V: Eq> Eq for Row<V> {}

/// The origins of the rows of one call. An entry expires with its row, whose address may be reused.
#[derive(Default)]
pub struct Origins(BTreeMap<(usize, &'static str), Weak<u64>>);

/// Includes the type, because a row shares its address with one of its fields.
fn identity<V>(value: &V) -> (usize, &'static str) {
    (value as *const V as usize, type_name::<V>())
}

impl Origins {
    pub fn track<V>(&mut self, value: V, origin: u64) -> Row<V> {
        if std::mem::size_of::<V>() == 0 {
            return Row::new(value);
        }
        let (value, origin) = (Box::new(value), Arc::new(origin));
        self.0.insert(identity::<V>(&value), Arc::downgrade(&origin));
        Row(Held::Tracked { value, _origin: origin })
    }

    /// Any other value may be a copy of a row, so its origin is unknown.
    pub fn of<V>(&self, value: &V) -> u64 {
        let origin = self.0.get(&identity(value)).and_then(Weak::upgrade);
        origin.map_or(ORIGIN_UNKNOWN, |it| *it)
    }
}
