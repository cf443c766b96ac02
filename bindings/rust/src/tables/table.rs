//! An ordered map whose rows the library keeps. This file only converts values.

use super::call::{Answer, Transaction};
use super::sys::{Packed, Range};
use crate::service::wire::STATE_DEPTH_MAX;
use crate::service::{Data, Purpose, Value, Writer};
use std::any::type_name;
use std::marker::PhantomData;
use std::mem::size_of;
use std::ops::{Deref, DerefMut};
use std::ptr::null_mut;

/// A key of type `K`, or a `str` for a `String`.
pub trait Key<K> {
    #[doc(hidden)]
    fn encode(&self) -> Vec<u8>;
}

/// A bound or prefix of a scan: a [`Key`], or the leading elements of a tuple key, such as `(a,)`.
pub trait Bound<K> {
    #[doc(hidden)]
    fn encode(&self) -> Vec<u8>;
}

fn encoded(value: &dyn Data) -> Vec<u8> {
    Writer::of(value, Purpose::Call).bytes
}

macro_rules! encodings {
    ($trait:ident: $([$($generic:ident)*] $given:ty => $key:ty),*) => {
        $(impl<$($generic: Data),*> $trait<$key> for $given {
            fn encode(&self) -> Vec<u8> {
                encoded(self)
            }
        })*
        impl $trait<String> for str {
            fn encode(&self) -> Vec<u8> {
                encoded(&self.to_owned())
            }
        }
    };
}
encodings!(Key: [K] K => K);
encodings!(Bound: [K] K => K, [A B] (A,) => (A, B),
    [A B C] (A,) => (A, B, C), [A B C] (A, B) => (A, B, C),
    [A B C D] (A,) => (A, B, C, D), [A B C D] (A, B) => (A, B, C, D),
    [A B C D] (A, B, C) => (A, B, C, D),
    [A B C D E] (A,) => (A, B, C, D, E), [A B C D E] (A, B) => (A, B, C, D, E),
    [A B C D E] (A, B, C) => (A, B, C, D, E), [A B C D E] (A, B, C, D) => (A, B, C, D, E));

/// The only type that a field of a table service can have.
pub trait AnyTable {
    fn declare(name: &str) -> String;
    fn bind(transaction: &Transaction, name: &'static str, number: u32) -> Self;
}

/// A table of a service, ordered by key. A query has it by `&`, and so cannot write.
pub struct Table<K, V> {
    transaction: Transaction,
    name: &'static str,
    number: u32,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Data, V: Data> AnyTable for Table<K, V> {
    fn declare(name: &str) -> String {
        format!("{name}: {} -> {}", K::declare(0), V::declare(0))
    }

    fn bind(transaction: &Transaction, name: &'static str, number: u32) -> Self {
        Table { transaction: transaction.clone(), name, number, types: PhantomData }
    }
}

impl<K: Data, V: Data> Table<K, V> {
    /// A copy of the row that cannot be changed by mistake.
    pub fn get(&self, key: &(impl Key<K> + ?Sized)) -> Option<Row<V>> {
        self.read(&key.encode()).map(Row)
    }

    /// The row, which is written back when the result is dropped.
    pub fn get_mut(&mut self, key: &(impl Key<K> + ?Sized)) -> Option<RowMut<'_, K, V>> {
        let key = key.encode();
        Some(RowMut { row: self.read(&key)?, table: self, key, is_changed: false })
    }

    /// As [`get`](Table::get), with an error that fails the call if the row is missing.
    pub fn at(&self, key: &(impl Key<K> + ?Sized)) -> Answer<Row<V>> {
        self.get(key).ok_or_else(|| missing(self.name))
    }

    /// As [`get_mut`](Table::get_mut), with an error that fails the call if the row is missing.
    pub fn at_mut(&mut self, key: &(impl Key<K> + ?Sized)) -> Answer<RowMut<'_, K, V>> {
        let name = self.name;
        self.get_mut(key).ok_or_else(|| missing(name))
    }

    /// As [`get_mut`](Table::get_mut), and inserts `row` if the key has none.
    pub fn get_or_insert(&mut self, key: &(impl Key<K> + ?Sized), row: V) -> RowMut<'_, K, V> {
        let key = key.encode();
        let stored = self.read(&key);
        RowMut { is_changed: stored.is_none(), row: stored.unwrap_or(row), table: self, key }
    }

    pub fn contains_key(&self, key: &(impl Key<K> + ?Sized)) -> bool {
        self.find(&key.encode(), null_mut())
    }

    /// Adds or replaces a row.
    pub fn insert(&mut self, key: &(impl Key<K> + ?Sized), row: &V) {
        self.transaction.ask(|_| self.write(&key.encode(), row));
    }

    /// False if there was no such row.
    pub fn remove(&mut self, key: &(impl Key<K> + ?Sized)) -> bool {
        let key = key.encode();
        self.transaction
            .ask(|txn| unsafe { ((*txn).erase)(txn, self.number, key.as_ptr(), key.len()) })
    }

    /// Takes constant time.
    pub fn len(&self) -> usize {
        let mut count = 0;
        self.transaction.ask(|txn| unsafe { ((*txn).count)(txn, self.number, &mut count) });
        count as usize
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// A lazy iterator over all keys and rows. The method may write to the table between its steps.
    pub fn scan(&self) -> Scan<K, V> {
        let table = Table::bind(&self.transaction, self.name, self.number);
        Scan { table, start: None, stop: None, prefix: None, last: None, is_reversed: false }
    }

    fn find(&self, key: &[u8], row: *mut Packed) -> bool {
        self.transaction
            .ask(|txn| unsafe { ((*txn).get)(txn, self.number, key.as_ptr(), key.len(), row) })
    }

    fn read(&self, key: &[u8]) -> Option<V> {
        let mut row = Packed::NONE;
        self.find(key, &mut row).then(|| self.decode(unsafe { row.bytes() }.to_vec()))
    }

    fn write(&self, key: &[u8], row: &V) -> i32 {
        let (row, txn) = (encoded(row), self.transaction.raw());
        unsafe { ((*txn).put)(txn, self.number, key.as_ptr(), key.len(), row.as_ptr(), row.len()) }
    }

    /// Takes a copy, because a user's `Data::read` could call the library and so free the original.
    fn decode<T: Data>(&self, bytes: Vec<u8>) -> T {
        let value = Value::parse(&bytes, STATE_DEPTH_MAX);
        value.and_then(|value| T::read(&value, Purpose::Call)).unwrap_or_else(|| {
            let (table, name) = (self.name, type_name::<T>());
            self.transaction.fail(format!("table '{table}' has a value that is no valid {name}"))
        })
    }
}

fn missing(table: &str) -> Box<dyn std::error::Error> {
    format!("table '{table}' has no row with this key").into()
}

/// A copy of a row. It is read-only, because a change would not reach the table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row<V>(V);

impl<V> Row<V> {
    pub fn into_inner(self) -> V {
        self.0
    }
}

impl<V> Deref for Row<V> {
    type Target = V;
    fn deref(&self) -> &V {
        &self.0
    }
}

/// A row that is written to its table when it is dropped.
pub struct RowMut<'a, K: Data, V: Data> {
    table: &'a mut Table<K, V>,
    key: Vec<u8>,
    row: V,
    is_changed: bool,
}

impl<K: Data, V: Data> Deref for RowMut<'_, K, V> {
    type Target = V;
    fn deref(&self) -> &V {
        &self.row
    }
}

impl<K: Data, V: Data> DerefMut for RowMut<'_, K, V> {
    fn deref_mut(&mut self) -> &mut V {
        self.is_changed = true;
        &mut self.row
    }
}

impl<K: Data, V: Data> Drop for RowMut<'_, K, V> {
    fn drop(&mut self) {
        if self.is_changed {
            self.table.write(&self.key, &self.row); // after an error, the library fails the call
        }
    }
}

/// The keys and rows of a table, in key order.
pub struct Scan<K, V> {
    table: Table<K, V>,
    start: Option<Vec<u8>>,
    stop: Option<Vec<u8>>,
    prefix: Option<Vec<u8>>,
    last: Option<Vec<u8>>,
    is_reversed: bool,
}

impl<K, V> Scan<K, V> {
    /// Sets the lowest key, inclusive.
    pub fn from(self, start: &(impl Bound<K> + ?Sized)) -> Self {
        Self { start: Some(start.encode()), ..self }
    }

    /// Sets the highest key, exclusive.
    pub fn until(self, stop: &(impl Bound<K> + ?Sized)) -> Self {
        Self { stop: Some(stop.encode()), ..self }
    }

    /// Keeps the keys with this beginning of a string, or these leading elements of a tuple.
    pub fn prefix(self, prefix: &(impl Bound<K> + ?Sized)) -> Self {
        Self { prefix: Some(prefix.encode()), ..self }
    }

    /// Goes from the highest key down.
    pub fn reversed(self) -> Self {
        Self { is_reversed: true, ..self }
    }
}

impl<K: Data, V: Data> Iterator for Scan<K, V> {
    type Item = (K, Row<V>);

    fn next(&mut self) -> Option<Self::Item> {
        let range = Range {
            struct_size: size_of::<Range>() as u32,
            reverse: self.is_reversed.into(),
            start: Packed::of(&self.start),
            stop: Packed::of(&self.stop),
            prefix: Packed::of(&self.prefix),
        };
        let (table, last) = (&self.table, Packed::of(&self.last));
        let (mut key, mut row) = (Packed::NONE, Packed::NONE);
        let is_found = table.transaction.ask(|txn| unsafe {
            ((*txn).scan)(txn, table.number, &range, last.data, last.len, &mut key, &mut row)
        });
        let (key, row) =
            is_found.then(|| unsafe { (key.bytes().to_vec(), row.bytes().to_vec()) })?;
        self.last = Some(key.clone());
        Some((table.decode(key), Row(table.decode(row))))
    }
}
