//! A client of raftcs, replicated state machines as a service: a durable session with a cluster,
//! whose commands take effect exactly once.
//!
//! ```no_run
//! # fn main() -> Result<(), raftcs::Error> {
//! let client = raftcs::Client::open("tcp://127.0.0.1:7001")?;
//! let kv = raftcs::Kv::new(&client);
//! kv.put("colour", "blue").wait()?; // or .await, in any runtime
//! # Ok(())
//! # }
//! ```

mod call;
mod client;
mod error;
pub mod index;
mod key_paths;
mod kv;
pub mod kv_code;
#[allow(dead_code)]
#[rustfmt::skip]
mod kv_commands;
pub mod live;
mod locks;
mod msgpack;
mod queue;
mod recipe;
mod requests;
mod scan;
pub mod service;
mod shared;
mod slot;
pub mod sql;
#[allow(dead_code)]
#[rustfmt::skip]
mod sys;
pub mod tables;
mod watcher;

pub use call::{block_on, Call, CallWithIndex};
pub use client::{Client, Options};
pub use error::{status, Error, Outcome, Result};
pub use kv::{Change, Comparison, Entry, Holder, Kv, Write};
pub use locks::{Lock, Locks};
pub use queue::{Job, Queue};
pub use requests::Request;
pub use scan::Scan;
pub use slot::Reply;
pub use watcher::Watcher;
