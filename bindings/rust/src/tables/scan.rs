//! Iterates over a table, whose rows it fetches in batches.

use super::defaults::parsed;
use super::row::Row;
use super::sys::{Packed, Range, RowBatch, FETCH_KEYS_AND_ROWS, FETCH_ONE, ORIGIN_UNKNOWN};
use super::table::{Bound, Table};
use crate::msgpack::Reader;
use crate::service::Data;
use std::cell::Cell;
use std::cmp::Ordering;
use std::mem::size_of;

const FIRST_BATCH_ROWS: u32 = 4;
const BATCH_ROWS_MAX: u32 = 1024;

/// The keys and rows of a table, in key order.
pub struct Scan<K, V> {
    pub(super) table: Table<K, V>,
    pub(super) start: Option<Vec<u8>>,
    pub(super) stop: Option<Vec<u8>>,
    pub(super) prefix: Option<Vec<u8>>,
    /// The key that was returned last.
    pub(super) last: Option<Vec<u8>>,
    pub(super) is_reversed: bool,
    /// The number of the table, or of one of its indexes.
    pub(super) source: u32,
    /// `last` is a value of a unique index, and there is only one step.
    pub(super) is_lookup: bool,
    /// The library's number for the scan of an index.
    number: Cell<u64>,
    batch: Option<Batch>,
}

/// The rows that `page` has taken from a scan.
#[derive(Clone, Debug, PartialEq)]
pub struct Page<K, V> {
    pub rows: Vec<V>,
    /// `None` if there is no row.
    pub last_key: Option<K>,
}

impl<K, V> Page<K, V> {
    pub(super) fn of(scan: &mut impl Iterator<Item = (K, Row<V>)>, count: usize) -> Self {
        let mut page = Page { rows: Vec::new(), last_key: None };
        for (key, row) in scan.take(count) {
            page.rows.push(row.into_inner());
            page.last_key = Some(key);
        }
        page
    }
}

struct Batch {
    values: Vec<u8>,
    used_bytes: usize,
    next_origin: u64,
    rows_max: u32,
    is_last: bool,
    /// The batch is stale once the table has had more writes than this.
    writes: u64,
}

impl<K: Data, V: Data> Table<K, V> {
    /// A lazy iterator over all keys and rows. The method may write to the table between its steps.
    pub fn scan(&self) -> Scan<K, V> {
        let table = self.alias();
        Scan {
            table,
            start: None,
            stop: None,
            prefix: None,
            last: None,
            is_reversed: false,
            source: self.number,
            is_lookup: false,
            number: Cell::new(0),
            batch: None,
        }
    }
}

impl<K, V> Scan<K, V> {
    /// Sets the lowest key, inclusive, in both directions.
    pub fn from(self, start: &(impl Bound<K> + ?Sized)) -> Self {
        Self { start: Some(start.encode()), batch: None, ..self }
    }

    /// Sets the highest key, exclusive, in both directions.
    pub fn until(self, stop: &(impl Bound<K> + ?Sized)) -> Self {
        Self { stop: Some(stop.encode()), batch: None, ..self }
    }

    /// Keeps the keys with this beginning of a string, or these leading elements of a tuple.
    pub fn prefix(self, prefix: &(impl Bound<K> + ?Sized)) -> Self {
        Self { prefix: Some(prefix.encode()), batch: None, ..self }
    }

    /// Visits the same keys from the highest one down.
    pub fn reversed(self) -> Self {
        Self { is_reversed: true, batch: None, ..self }
    }
}

impl<K: Data, V: Data> Scan<K, V> {
    /// The next rows, at most `count`, and the key of the last one.
    pub fn page(&mut self, count: usize) -> Page<K, V> {
        Page::of(self, count)
    }

    #[track_caller]
    fn fetch(&self, rows_max: u32) -> Option<Batch> {
        let range = Range {
            struct_size: size_of::<Range>() as u32,
            reverse: self.is_reversed.into(),
            start: Packed::of(&self.start),
            stop: Packed::of(&self.stop),
            prefix: Packed::of(&self.prefix),
        };
        let mut rows = RowBatch {
            struct_size: size_of::<RowBatch>() as u32,
            flags: FETCH_KEYS_AND_ROWS | if self.is_lookup { FETCH_ONE } else { 0 },
            rows_max,
            count: 0,
            values: Packed::NONE,
            last_key: Packed::NONE,
            first_origin: ORIGIN_UNKNOWN,
            has_ended: 0,
            scan: self.number.get(),
        };
        let (table, last) = (&self.table, Packed::of(&self.last));
        let is_found = table.transaction.ask(|txn| unsafe {
            ((*txn).fetch)(txn, self.source, &range, last.data, last.len, &mut rows)
        });
        self.number.set(rows.scan);
        if !is_found {
            return None;
        }
        let values = unsafe { rows.values.bytes() }.to_vec();
        if rows.count > 1 && self.source == table.number {
            let last_key = unsafe { rows.last_key.bytes() }.to_vec();
            self.check_order(&values, &last_key);
        }
        Some(Batch {
            values,
            used_bytes: 0,
            next_origin: rows.first_origin,
            rows_max,
            is_last: rows.has_ended != 0,
            writes: table.state().writes.get(),
        })
    }

    /// Compares only the ends of a batch, so that it costs nothing for each row.
    fn check_order(&self, values: &[u8], last_key: &[u8]) {
        let (declared, first_key) = (self.table.declared, Reader(values).typed_value());
        let wrong = if self.is_reversed { Ordering::Less } else { Ordering::Greater };
        if first_key.and_then(|key| (declared.key_order)(&key, &parsed(last_key))) == Some(wrong) {
            self.table.transaction.note(&format!(
                "a scan of table '{}' follows the stored keys, whose order differs from the key \
                 type's Ord. Use reversed(), or a key whose stored value has the wanted order",
                declared.name
            ));
        }
    }
}

impl<K: Data, V: Data> Iterator for Scan<K, V> {
    type Item = (K, Row<V>);

    #[track_caller]
    fn next(&mut self) -> Option<Self::Item> {
        let (table, state) = (&self.table, self.table.state());
        match &self.batch {
            None => self.batch = self.fetch(FIRST_BATCH_ROWS),
            Some(batch) if batch.writes != state.writes.get() => self.batch = self.fetch(1),
            Some(batch) if batch.used_bytes < batch.values.len() => {}
            Some(batch) if batch.is_last => return None,
            Some(batch) => self.batch = self.fetch(BATCH_ROWS_MAX.min(2 * batch.rows_max)),
        }
        let batch = self.batch.as_mut()?;
        let rest = &batch.values[batch.used_bytes..];
        let mut reader = Reader(rest);
        let key = table.decode(&table.declared.key, reader.typed_value());
        let last = self.last.get_or_insert_with(Vec::new);
        rest[..rest.len() - reader.0.len()].clone_into(last);
        let row = table.decode_row(&mut reader, batch.next_origin);
        batch.used_bytes = batch.values.len() - reader.0.len();
        if batch.next_origin != ORIGIN_UNKNOWN {
            batch.next_origin += 1;
        }
        if state.has_unstored_change.get() && *state.borrowed_key.borrow() == self.last {
            table.transaction.fail(format!(
                "a scan of table '{}' would read a row without the changes of its RowMut. Drop \
                 the RowMut before the scan continues",
                table.declared.name
            ));
        }
        Some((key, row))
    }
}
