//! Indexes of table services. See docs/extend/tables-rust.md.
//!
//! These names are not in [`tables`](crate::tables), because programs import all of that module.

pub use crate::tables::index::{Index, IndexScan, IndexValue, UniqueIndex};
