//! What the macros expand to.

pub use super::call::{argument, Transaction};
pub use super::declare::*;
pub use super::definition::{service_type, Declared, Method};
pub use super::table::AnyTable;
#[cfg(feature = "serde")]
pub use super::{serde_read::from_value, serde_trace::trace, serde_write::to_writer};
