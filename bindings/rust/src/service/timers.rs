//! Named timers, ordered by deadline and then by name.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(crate) struct Timers {
    pub deadlines_ms: BTreeMap<String, i64>,
    order: BTreeSet<(i64, String)>,
}

impl Timers {
    pub fn new(deadlines_ms: BTreeMap<String, i64>) -> Timers {
        let order = deadlines_ms.iter().map(|(name, at_ms)| (*at_ms, name.clone())).collect();
        Timers { deadlines_ms, order }
    }

    pub fn set(&mut self, name: &str, deadline_ms: i64) {
        self.cancel(name);
        self.deadlines_ms.insert(name.to_owned(), deadline_ms);
        self.order.insert((deadline_ms, name.to_owned()));
    }

    pub fn cancel(&mut self, name: &str) {
        if let Some((name, deadline_ms)) = self.deadlines_ms.remove_entry(name) {
            self.order.remove(&(deadline_ms, name));
        }
    }

    pub fn next_ms(&self) -> Option<i64> {
        self.order.iter().next().map(|timer| timer.0)
    }

    pub fn take_due(&mut self, now_ms: i64) -> Option<String> {
        let name = self.order.iter().next().filter(|timer| timer.0 <= now_ms)?.1.clone();
        self.cancel(&name);
        Some(name)
    }
}
