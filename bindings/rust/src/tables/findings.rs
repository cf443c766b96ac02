//! What declarations and conversions notice on this thread. `Data::declare` and `Data::read`, which
//! services implement, have no parameter that could carry it.

use std::any::TypeId;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub struct Findings {
    pub warnings: BTreeSet<String>,
    /// A serde type was declared.
    pub uses_serde: bool,
    /// Where and why a value could not be read. Each part begins with ": ".
    pub rejection: String,
    /// By serde type: a field that was read with a value, and is never serialized.
    #[cfg_attr(not(feature = "serde"), allow(dead_code))]
    pub unserialized: BTreeMap<TypeId, String>,
}

thread_local! {
    static FINDINGS: RefCell<Findings> = RefCell::default();
}

/// Does nothing while the thread exits, when a destructor may still call a service.
pub fn with<R: Default>(access: impl FnOnce(&mut Findings) -> R) -> R {
    FINDINGS.try_with(|findings| access(&mut findings.borrow_mut())).unwrap_or_default()
}

pub fn take() -> Findings {
    with(std::mem::take)
}

pub fn take_rejection() -> String {
    with(|findings| std::mem::take(&mut findings.rejection))
}

/// Adds the next outer part. A client never takes the text, so its size is limited.
#[cold]
pub fn reject(part: &str) {
    const BYTES_MAX: usize = 2000;
    with(|findings| {
        if findings.rejection.len() < BYTES_MAX {
            findings.rejection.insert_str(0, &format!(": {part}"));
        }
    })
}
