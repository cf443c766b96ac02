//! Reads the rows of a table through an index, which the library maintains.

use super::row::Row;
use super::scan::{Page, Scan};
use super::table::Table;
use crate::service::{Data, Purpose, Writer};
use std::ops::Deref;

/// A value of an index's first field, or a tuple of its leading fields. `None` is an absent value.
/// A value of the wrong type fails the call.
pub trait IndexValue {
    #[doc(hidden)]
    fn write_fields_of_index(&self, out: &mut Writer);
}

impl<T: Data> IndexValue for T {
    fn write_fields_of_index(&self, out: &mut Writer) {
        self.write(out)
    }
}

impl IndexValue for str {
    fn write_fields_of_index(&self, out: &mut Writer) {
        out.text(self);
    }
}

/// An index of the table `T`. Declare it in [`table_service!`](crate::table_service).
pub struct Index<T> {
    table: T,
    name: &'static str,
    /// The numbers of indexes follow those of all tables.
    number: u32,
}

/// An [`Index`] in which no two rows have equal fields. A command that leaves a duplicate fails
/// with `ERR_ALREADY_EXISTS`.
pub struct UniqueIndex<T>(Index<T>);

pub trait AnyIndex<T> {
    const KIND: &'static str;
    fn bind(table: T, name: &'static str, number: u32) -> Self;
    fn declare(name: &str, table: &str, fields: &[&str]) -> String {
        format!("{name}: {} {table}({})", Self::KIND, fields.join(", "))
    }
}

impl<T> AnyIndex<T> for Index<T> {
    const KIND: &'static str = "index";
    fn bind(table: T, name: &'static str, number: u32) -> Self {
        Index { table, name, number }
    }
}

impl<T> AnyIndex<T> for UniqueIndex<T> {
    const KIND: &'static str = "unique index";
    fn bind(table: T, name: &'static str, number: u32) -> Self {
        UniqueIndex(Index::bind(table, name, number))
    }
}

impl<T> Deref for UniqueIndex<T> {
    type Target = Index<T>;
    fn deref(&self) -> &Index<T> {
        &self.0
    }
}

impl<K: Data, V: Data> Index<Table<K, V>> {
    /// A lazy iterator over the table's keys and rows. It sees the method's writes, but yields no
    /// row twice.
    pub fn scan(&self) -> IndexScan<K, V> {
        let mut rows = self.table.scan();
        rows.source = self.number;
        IndexScan { rows, name: self.name }
    }
}

impl<K: Data, V: Data> UniqueIndex<Table<K, V>> {
    /// Takes all fields of the index. To change the row, pass the key to [`Table::at_mut`].
    #[track_caller]
    pub fn get(&self, fields: &(impl IndexValue + ?Sized)) -> Option<(K, Row<V>)> {
        let mut lookup = self.scan();
        lookup.rows.last = lookup.encode(fields);
        lookup.rows.is_lookup = true;
        lookup.next()
    }
}

/// The keys and rows of a table, in the order of an index. Set its range before its first step.
pub struct IndexScan<K, V> {
    rows: Scan<K, V>,
    name: &'static str,
}

impl<K, V> IndexScan<K, V> {
    /// Sets the lowest value, inclusive, in both directions. A row's key may follow all fields.
    #[track_caller]
    pub fn from(mut self, start: &(impl IndexValue + ?Sized)) -> Self {
        self.unstarted().start = self.encode(start);
        self
    }

    /// Sets the highest value, exclusive, in both directions.
    #[track_caller]
    pub fn until(mut self, stop: &(impl IndexValue + ?Sized)) -> Self {
        self.unstarted().stop = self.encode(stop);
        self
    }

    /// Keeps the rows whose leading fields equal these.
    #[track_caller]
    pub fn prefix(mut self, prefix: &(impl IndexValue + ?Sized)) -> Self {
        self.unstarted().prefix = self.encode(prefix);
        self
    }

    /// Visits the same rows from the highest value down.
    #[track_caller]
    pub fn reversed(mut self) -> Self {
        self.unstarted().is_reversed = true;
        self
    }

    #[track_caller]
    fn unstarted(&mut self) -> &mut Scan<K, V> {
        if self.rows.last.is_some() {
            self.fail("the range of a running scan cannot change. Start another scan");
        }
        &mut self.rows
    }

    #[track_caller]
    fn encode(&self, value: &(impl IndexValue + ?Sized)) -> Option<Vec<u8>> {
        let mut out = Writer::new(Purpose::Call);
        value.write_fields_of_index(&mut out);
        if !out.is_valid {
            self.fail("a value is out of range. Pass one that a row could store");
        }
        Some(out.bytes)
    }

    #[track_caller]
    fn fail(&self, why: &str) -> ! {
        self.rows.table.transaction.fail(format!("cannot read index '{}': {why}", self.name))
    }
}

impl<K: Data, V: Data> IndexScan<K, V> {
    /// The next rows, at most `count`, and the key of the last one.
    pub fn page(&mut self, count: usize) -> Page<K, V> {
        Page::of(self, count)
    }
}

impl<K: Data, V: Data> Iterator for IndexScan<K, V> {
    type Item = (K, Row<V>);

    #[track_caller]
    fn next(&mut self) -> Option<Self::Item> {
        // The method may hold a `&mut` into that row, so the row cannot be written back from here.
        if self.rows.table.state().has_unstored_change.get() {
            self.fail("a RowMut of its table may have a change that is not stored. Drop it first");
        }
        self.rows.next()
    }
}
