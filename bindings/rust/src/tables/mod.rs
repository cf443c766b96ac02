//! Table services: raftcs keeps the state, and each command is a transaction on the leader.
//!
//! Declare rows with [`data!`](crate::data), the service with
//! [`table_service!`](crate::table_service), and implement [`TableService`]. Test it with a
//! [`Harness`], and run it with [`serve`] or in a [`Server`](crate::service::Server). An `Err` or a
//! panic fails one call and discards its writes. See docs/extend/tables-rust.md.

mod call;
mod client_method;
mod declare;
mod defaults;
mod definition;
mod findings;
mod formats;
mod harness;
pub(crate) mod index;
mod index_check;
#[doc(hidden)]
pub mod internal;
mod macros;
mod probe;
mod row;
mod scan;
#[cfg(feature = "serde")]
mod serde_check;
#[cfg(feature = "serde")]
mod serde_hidden;
#[cfg(feature = "serde")]
mod serde_omitted;
#[cfg(feature = "serde")]
mod serde_read;
#[cfg(feature = "serde")]
mod serde_trace;
#[cfg(feature = "serde")]
mod serde_write;
mod shape;
mod sys;
mod table;
mod task;
mod traceback;
mod values;

pub use crate::service::{read_push, serve, Bytes, Refused, ServiceType};
pub use call::{Answer, Context};
pub use definition::{SessionHook, TableService, TimerHook};
pub use formats::{Date, Decimal, Json, Nanoseconds, ParseError, Uuid};
pub use harness::{Endpoint, Harness};
pub use row::Row;
pub use scan::{Page, Scan};
pub use table::{Bound, Key, RowMut, Table};
