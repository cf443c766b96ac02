//! All keys of a range, however many.

use crate::{block_on, Entry, Kv, Result};
use std::collections::VecDeque;

/// The keys of a range in order. It fetches pages on demand, so the result is not a consistent
/// snapshot. Read it with [`next_entry`](Scan::next_entry), or as an iterator, which blocks.
pub struct Scan {
    kv: Kv,
    next: Option<Vec<u8>>,
    end: Option<Vec<u8>>,
    ready: VecDeque<Entry>,
}

impl Kv {
    /// Scans in order all keys from `first` to before `end` (None is unbounded).
    pub fn scan(&self, first: impl AsRef<[u8]>, end: Option<&[u8]>) -> Scan {
        Scan::new(self, first.as_ref(), end.map(<[u8]>::to_owned))
    }

    /// All keys that begin with `prefix`.
    pub fn scan_prefix(&self, prefix: impl AsRef<[u8]>) -> Scan {
        Scan::new(self, prefix.as_ref(), after_prefix(prefix.as_ref()))
    }
}

/// Returns the exclusive end of the range of a prefix, or None if it is unbounded.
fn after_prefix(prefix: &[u8]) -> Option<Vec<u8>> {
    let last = prefix.iter().rposition(|byte| *byte != 0xff)?;
    let mut end = prefix[..=last].to_owned();
    end[last] += 1;
    Some(end)
}

impl Scan {
    fn new(kv: &Kv, first: &[u8], end: Option<Vec<u8>>) -> Scan {
        Scan { kv: kv.clone(), next: Some(first.to_owned()), end, ready: VecDeque::new() }
    }

    /// Returns None after the last key.
    pub async fn next_entry(&mut self) -> Result<Option<Entry>> {
        while let (true, Some(first)) = (self.ready.is_empty(), &self.next) {
            let (entries, next) = self.kv.page(first, self.end.as_deref(), 0).await?;
            self.ready = entries.into();
            self.next = next;
        }
        Ok(self.ready.pop_front())
    }
}

impl Iterator for Scan {
    type Item = Result<Entry>;

    /// Ends after an error.
    fn next(&mut self) -> Option<Result<Entry>> {
        let entry = block_on(self.next_entry());
        if entry.is_err() {
            self.next = None;
        }
        entry.transpose()
    }
}
