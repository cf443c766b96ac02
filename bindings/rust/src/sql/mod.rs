//! An SQLite database on a cluster, for programs that know `rusqlite`: a service of the type
//! `org.raftcs.sql`.
//!
//! ```no_run
//! use raftcs::sql::{params, Connection, Result};
//!
//! struct Stock {
//!     item: String,
//!     n: i64,
//! }
//!
//! fn main() -> Result<()> {
//!     let mut db = Connection::open("127.0.0.1:7001", "shop")?;
//!     db.execute("update stock set n = n - 1 where item = ?", params!["tea"])?;
//!     let n: i64 = db.query_row("select n from stock where item = ?", ["tea"], |row| row.get(0))?;
//!     println!("{} left", n);
//!     let all = db.query("select item, n from stock", [], |row| {
//!         Ok(Stock { item: row.get("item")?, n: row.get("n")? })
//!     })?;
//!     for stock in all {
//!         let Stock { item, n } = stock?;
//!         println!("{} {}", item, n);
//!     }
//!     db.transaction(|tx| {
//!         let n: i64 = tx.query_row("select sum(n) from stock", [], |row| row.get(0))?;
//!         tx.execute("insert into stock values ('sum', ?)", [n])
//!     })
//! }
//! ```
//!
//! A transaction locks nothing. At its end the service runs its statements again, and makes them
//! take effect if the program would have read the same. Else it is an [`Error::Conflict`]. Only
//! what the program has looked at can be one: the rows that it has got, and `changes` and
//! `last_insert_rowid` if it has asked for them.

pub mod aio;
mod batch;
mod change;
mod connection;
mod error;
mod follower;
mod params;
mod pause;
mod protocol;
mod rows;
mod session;
#[allow(dead_code)]
#[rustfmt::skip]
mod sys;
mod values;

pub use crate::{named_params, params};
pub use batch::Batch;
pub use change::{Change, ChangeKind};
pub use connection::{Connection, Rows, Transaction};
pub use error::{code, Error, FromSqlError, OptionalExtension, Result};
pub use follower::Follower;
pub use params::Params;
pub use rows::{Column, Row, RowIndex};
pub use values::{FromSql, ToSql, ToSqlOutput, Value, ValueRef};
