//! An ordered map whose rows the library keeps. This file only converts values.

use super::call::{Answer, TableState, Transaction};
use super::defaults::parsed;
use super::index_check::StoredType;
use super::row::Row;
use super::sys::{self, Packed, ORIGIN_UNKNOWN};
use super::{findings, traceback};
use crate::msgpack::Reader;
use crate::service::data::DECLARES_OPAQUE_TYPE;
use crate::service::wire::Destination;
use crate::service::{Data, Purpose, Value, Writer};
use crate::sys::OK;
use std::any::type_name;
use std::cell::Cell;
use std::cmp::Ordering;
use std::fmt;
use std::marker::PhantomData;
use std::ops::{Deref, DerefMut};
use std::panic::Location;
use std::ptr::null_mut;

/// Where the method has called the table.
type Caller = &'static Location<'static>;

/// A key of type `K`, or a `str` for a `String`.
pub trait Key<K> {
    #[doc(hidden)]
    fn write_key(&self, out: &mut Writer);
}

impl<K: Data> Key<K> for K {
    fn write_key(&self, out: &mut Writer) {
        self.write(out)
    }
}

impl Key<String> for str {
    fn write_key(&self, out: &mut Writer) {
        out.text(self);
    }
}

fn encoded_key<K>(key: &(impl Key<K> + ?Sized)) -> Vec<u8> {
    let mut out = Writer::new(Purpose::Call);
    key.write_key(&mut out);
    out.bytes
}

/// A bound or prefix of a scan: a [`Key`], or the leading elements of a tuple key, such as `(a,)`.
pub trait Bound<K> {
    #[doc(hidden)]
    fn encode(&self) -> Vec<u8>;
}

fn encoded(value: &dyn Data) -> Vec<u8> {
    Writer::of(value, Purpose::Call).bytes
}

macro_rules! bounds {
    ($([$($generic:ident)*] $given:ty => $key:ty),*) => {
        $(impl<$($generic: Data),*> Bound<$key> for $given {
            fn encode(&self) -> Vec<u8> {
                encoded(self)
            }
        })*
        impl Bound<String> for str {
            fn encode(&self) -> Vec<u8> {
                encoded(&self.to_owned())
            }
        }
    };
}
bounds!([K] K => K, [A B] (A,) => (A, B),
    [A B C] (A,) => (A, B, C), [A B C] (A, B) => (A, B, C),
    [A B C D] (A,) => (A, B, C, D), [A B C D] (A, B) => (A, B, C, D),
    [A B C D] (A, B, C) => (A, B, C, D),
    [A B C D E] (A,) => (A, B, C, D, E), [A B C D E] (A, B) => (A, B, C, D, E),
    [A B C D E] (A, B, C) => (A, B, C, D, E), [A B C D E] (A, B, C, D) => (A, B, C, D, E));

/// Compares two keys by their type's `Ord`, if it has one.
pub type KeyOrder = fn(&Value, &Value) -> Option<Ordering>;

/// What all calls know about a table.
pub struct TableType {
    pub declaration: String,
    pub(super) name: &'static str,
    pub(super) key_order: KeyOrder,
    pub(super) key: StoredType,
    row: StoredType,
    /// Part of the key or the row implements `Data` itself, or has interior mutability.
    is_opaque: bool,
}

impl TableType {
    pub fn with_options(mut self, former_names: &[&str], options: &[&str]) -> Self {
        for name in former_names.iter().rev() {
            self.declaration.insert_str(self.name.len(), &format!(" was {name}"));
        }
        self.declaration.extend(options.iter().flat_map(|option| [" ", option]));
        self
    }

    /// The library reports a field that does not exist.
    pub fn with_index(mut self, index: &'static str, fields: &[&'static str]) -> Self {
        for field in fields {
            if !self.row.add_indexed(index, field, "$row") {
                self.key.add_indexed(index, field, "$key");
            }
        }
        self
    }
}

/// The only type that a field of a table service can have.
pub trait AnyTable {
    fn declare(name: &'static str, key_order: KeyOrder) -> TableType;
    fn bind(transaction: &Transaction, types: &'static [TableType], number: u32) -> Self;
    /// Fails if the method has left a change in this field that would not be stored.
    fn check_end(&self, field: &str) -> Answer;
}

/// A table of a service, ordered by key. A query has it by `&`, and so cannot write.
pub struct Table<K, V> {
    pub(super) transaction: Transaction,
    pub(super) declared: &'static TableType,
    pub(super) number: u32,
    types: PhantomData<fn() -> (K, V)>,
}

impl<K: Data, V: Data> AnyTable for Table<K, V> {
    fn declare(name: &'static str, key_order: KeyOrder) -> TableType {
        DECLARES_OPAQUE_TYPE.with(|flag| flag.set(false));
        let is_opaque = || DECLARES_OPAQUE_TYPE.with(Cell::get);
        let key = K::declare(0);
        let key_type = StoredType::of(&key, is_opaque());
        let row = V::declare(0);
        TableType {
            declaration: format!("{name}: {key} -> {row}"),
            name,
            key_order,
            key: key_type,
            row: StoredType::of(&row, is_opaque()),
            is_opaque: is_opaque(),
        }
    }

    fn bind(transaction: &Transaction, types: &'static [TableType], number: u32) -> Self {
        let declared = &types[number as usize];
        Table { transaction: transaction.clone(), declared, number, types: PhantomData }
    }

    fn check_end(&self, field: &str) -> Answer {
        let name = self.declared.name;
        if name != field {
            Err(format!("swapping the tables '{field}' and '{name}' is not stored. Move the rows"))?
        }
        if self.state().borrowed_key.borrow().is_some() {
            Err(format!("a RowMut of table '{name}' was leaked, and so not stored. Drop it"))?
        }
        Ok(())
    }
}

impl<K: Data, V: Data> Table<K, V> {
    /// A copy of the row that cannot be changed by mistake.
    #[track_caller]
    pub fn get(&self, key: &(impl Key<K> + ?Sized)) -> Option<Row<V>> {
        self.read(&encoded_key(key))
    }

    /// The row, which is written back when the result is dropped.
    #[track_caller]
    pub fn get_mut(&mut self, key: &(impl Key<K> + ?Sized)) -> Option<RowMut<'_, K, V>> {
        let key = encoded_key(key);
        let row = self.read(&key)?;
        Some(self.lend(key, row, false))
    }

    /// As [`get`](Table::get), with an error that fails the call if the row is missing.
    #[track_caller]
    pub fn at(&self, key: &(impl Key<K> + ?Sized)) -> Answer<Row<V>> {
        Ok(self.get(key).ok_or(self.missing())?)
    }

    /// As [`get_mut`](Table::get_mut), with an error that fails the call if the row is missing.
    #[track_caller]
    pub fn at_mut(&mut self, key: &(impl Key<K> + ?Sized)) -> Answer<RowMut<'_, K, V>> {
        let missing = self.missing();
        Ok(self.get_mut(key).ok_or(missing)?)
    }

    /// As [`get_mut`](Table::get_mut), and inserts `row` if the key has none.
    #[track_caller]
    pub fn get_or_insert(&mut self, key: &(impl Key<K> + ?Sized), row: V) -> RowMut<'_, K, V> {
        let key = self.key_to_store(key);
        match self.read(&key) {
            Some(stored) => self.lend(key, stored, false),
            None => self.lend(key, Row::new(row), true),
        }
    }

    #[track_caller]
    pub fn contains_key(&self, key: &(impl Key<K> + ?Sized)) -> bool {
        self.find(&encoded_key(key), null_mut())
    }

    /// Adds or replaces a row. A [`Row`] brings along the stored fields that this code lacks.
    #[track_caller]
    pub fn insert(&mut self, key: &(impl Key<K> + ?Sized), row: &V) {
        let (key, caller) = (self.key_to_store(key), Location::caller());
        self.transaction.ask(|_| self.write(&key, row, caller));
    }

    /// False if there was no such row.
    #[track_caller]
    pub fn remove(&mut self, key: &(impl Key<K> + ?Sized)) -> bool {
        self.erase(&encoded_key(key))
    }

    /// Exchanges two rows, with the stored fields that this code lacks. A missing row is an error.
    #[track_caller]
    pub fn swap(&mut self, a: &(impl Key<K> + ?Sized), b: &(impl Key<K> + ?Sized)) -> Answer {
        let (a, b) = (encoded_key(a), encoded_key(b));
        let (row_a, origin_a) = self.read_encoded(&a).ok_or(self.missing())?;
        let (row_b, origin_b) = self.read_encoded(&b).ok_or(self.missing())?;
        self.transaction.ask(|_| self.put(&a, &row_b, origin_b));
        self.transaction.ask(|_| self.put(&b, &row_a, origin_a));
        Ok(())
    }

    /// Moves a row, with the stored fields that this code lacks, and replaces any row at `to`. A
    /// missing row at `from` is an error.
    #[track_caller]
    pub fn rename(&mut self, from: &(impl Key<K> + ?Sized), to: &(impl Key<K> + ?Sized)) -> Answer {
        let from = encoded_key(from);
        let (row, origin) = self.read_encoded(&from).ok_or(self.missing())?;
        let to = self.key_to_store(to);
        self.erase(&from);
        self.transaction.ask(|_| self.put(&to, &row, origin));
        Ok(())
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

    pub(super) fn alias(&self) -> Self {
        Table { transaction: self.transaction.clone(), ..*self }
    }

    pub(super) fn state(&self) -> &TableState {
        &self.transaction.state().tables[self.number as usize]
    }

    #[track_caller]
    fn missing(&self) -> MissingRow {
        MissingRow { table: self.declared.name, caller: Location::caller() }
    }

    #[track_caller]
    fn lend(&mut self, key: Vec<u8>, row: Row<V>, is_changed: bool) -> RowMut<'_, K, V> {
        let before = (self.declared.is_opaque && !is_changed).then(|| encoded(&*row));
        let leaked = self.state().borrowed_key.replace(Some(key));
        assert!(leaked.is_none(), "a RowMut of table '{}' was leaked", self.declared.name);
        self.state().has_unstored_change.set(is_changed || before.is_some());
        RowMut { table: self, row, is_changed, before, caller: Location::caller() }
    }

    #[track_caller]
    fn find(&self, key: &[u8], row: *mut sys::Row) -> bool {
        self.transaction
            .ask(|txn| unsafe { ((*txn).get_row)(txn, self.number, key.as_ptr(), key.len(), row) })
    }

    /// A row and its origin. It is a copy, because a user's `Data::read` could call the library.
    #[track_caller]
    fn read_encoded(&self, key: &[u8]) -> Option<(Vec<u8>, u64)> {
        let mut row = sys::Row { value: Packed::NONE, origin: ORIGIN_UNKNOWN };
        self.find(key, &mut row).then(|| (unsafe { row.value.bytes() }.to_vec(), row.origin))
    }

    #[track_caller]
    fn read(&self, key: &[u8]) -> Option<Row<V>> {
        let (row, origin) = self.read_encoded(key)?;
        Some(self.decode_row(&mut Reader(&row), origin))
    }

    #[track_caller]
    pub(super) fn decode_row(&self, from: &mut Reader, origin: u64) -> Row<V> {
        let row = self.decode(&self.declared.row, self.declared.row.shape.read(from));
        if origin == ORIGIN_UNKNOWN {
            return Row::new(row);
        }
        self.transaction.state().origins.borrow_mut().track(row, origin)
    }

    #[track_caller]
    pub(super) fn decode<T: Data>(&self, stored: &StoredType, value: Option<Value>) -> T {
        let read = |value| Some((value, T::read(value, Purpose::Call)?));
        if let Some((value, decoded)) = value.as_ref().and_then(read) {
            if stored.is_checked() {
                self.fail_if_changed(stored, value, &decoded);
            }
            return decoded;
        }
        let (table, name, why) = (self.declared.name, type_name::<T>(), findings::take_rejection());
        self.transaction.fail(format!("table '{table}' has a value that is no valid {name}{why}"))
    }

    #[track_caller]
    fn fail_if_changed(&self, stored: &StoredType, value: &Value, decoded: &dyn Data) {
        if let Some(field) = stored.changed_field(value, decoded) {
            let repair = if std::ptr::eq(stored, &self.declared.key) {
                "Deploy code whose key has plain types such as String, move the row to the \
                 corrected key, and then deploy this code again"
            } else {
                "Deploy the code without that index, store each row again, and then add the index"
            };
            let (table, mismatch) = (self.declared.name, field.mismatch());
            self.transaction.fail(format!("in table '{table}', {mismatch}. {repair}"))
        }
    }

    #[track_caller]
    fn key_to_store(&self, key: &(impl Key<K> + ?Sized)) -> Vec<u8> {
        self.encode_checked::<K>(&self.declared.key, &|out| key.write_key(out), Location::caller())
    }

    /// Keeps the call from committing a key or row that cannot be read back. Does not unwind.
    fn encode_checked<T: Data>(
        &self,
        stored: &StoredType,
        write: &dyn Fn(&mut Writer),
        caller: Caller,
    ) -> Vec<u8> {
        let TableType { name, is_opaque, .. } = *self.declared;
        let mut out = Writer::new(Purpose::Call);
        out.table.destination = Destination::Table;
        let reads_back = is_opaque || stored.is_checked();
        out.table.is_by_position = !reads_back;
        write(&mut out);
        if reads_back && out.is_valid && out.table.loss.is_none() {
            out.table.loss = loss_in_reading::<T>(stored, &out.bytes);
        }
        if let Some(loss) = out.table.loss {
            let reason = format!("table '{name}' cannot store a value: {loss}");
            let mut first = self.transaction.state().loss.borrow_mut();
            let (reason, details) = first.get_or_insert_with(|| (reason, traceback::at(caller)));
            if !out.is_valid {
                // The library is about to refuse the value, with a vaguer reason.
                self.transaction.report_failure(reason, details);
            }
        } else if let Some(warning) = out.table.warning {
            self.transaction.note(&format!("in a write to table '{name}' at {caller}, {warning}"));
        }
        out.bytes
    }

    fn write(&self, key: &[u8], row: &V, caller: Caller) -> i32 {
        let origin = self.transaction.state().origins.borrow().of(row);
        let bytes = self.encode_checked::<V>(&self.declared.row, &|out| row.write(out), caller);
        self.put(key, &bytes, origin)
    }

    fn put(&self, key: &[u8], row: &[u8], origin: u64) -> i32 {
        self.count_write();
        let (txn, table) = (self.transaction.raw(), self.number);
        unsafe {
            ((*txn).put_row)(txn, table, key.as_ptr(), key.len(), row.as_ptr(), row.len(), origin)
        }
    }

    #[track_caller]
    fn erase(&self, key: &[u8]) -> bool {
        self.count_write();
        self.transaction
            .ask(|txn| unsafe { ((*txn).erase)(txn, self.number, key.as_ptr(), key.len()) })
    }

    fn count_write(&self) {
        let writes = &self.state().writes;
        writes.set(writes.get() + 1);
    }
}

fn loss_in_reading<T: Data>(stored: &StoredType, bytes: &[u8]) -> Option<String> {
    #[cfg_attr(not(feature = "serde"), allow(unused_mut))]
    let mut written = parsed(bytes);
    #[cfg(feature = "serde")]
    if stored.is_checked() {
        // Only serde omits fields. The library refuses a value that cannot be completed.
        super::serde_omitted::complete(&stored.shape, &mut written).ok()?;
    }
    match T::read(&written, Purpose::Call) {
        None => Some(format!("{} rejects it{}", type_name::<T>(), findings::take_rejection())),
        Some(_) if !stored.is_checked() => None,
        Some(copy) => {
            let mismatch = stored.changed_field(&written, &copy)?.mismatch();
            Some(format!("{mismatch}. Normalize it before you store it"))
        }
    }
}

struct MissingRow {
    table: &'static str,
    caller: Caller,
}

impl fmt::Display for MissingRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "table '{}' has no row with this key", self.table)
    }
}

impl fmt::Debug for MissingRow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}, at {}", self.caller)
    }
}

impl std::error::Error for MissingRow {}

/// A row that is written to its table when it is dropped.
pub struct RowMut<'a, K: Data, V: Data> {
    table: &'a mut Table<K, V>,
    row: Row<V>,
    is_changed: bool,
    /// The encoding of a row that may change without `deref_mut`, as through a `Cell`.
    before: Option<Vec<u8>>,
    caller: Caller,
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
        self.table.state().has_unstored_change.set(true);
        Row::value_mut(&mut self.row)
    }
}

impl<K: Data, V: Data> Drop for RowMut<'_, K, V> {
    fn drop(&mut self) {
        let key = self.table.state().borrowed_key.take().unwrap_or_default();
        self.table.state().has_unstored_change.set(false);
        let differs = |before: &Vec<u8>| *before != encoded(&*self.row);
        let is_changed = self.is_changed || self.before.as_ref().map_or(false, differs);
        if is_changed && self.table.write(&key, &self.row, self.caller) != OK {
            self.table.transaction.note(&traceback::at(self.caller)); // the library fails the call
        }
    }
}
