//! What the macros expand to.

pub use super::call::{argument, ignore_caller, result, whole_ms, Transaction};
pub use super::client_method::ClientMethod;
pub use super::declare::*;
pub use super::definition::{service_type, Declared, Method};
pub use super::index::AnyIndex;
pub use super::probe::{HasEquality, HasKeyOrder, HasPrinter, LacksTrait, Probe};
pub use super::table::{AnyTable, TableType};
pub use super::task::{DelayOrTime, TaskFunction};
#[cfg(feature = "serde")]
pub use super::{serde_check::read_serde, serde_check::write_serde, serde_trace::trace};
