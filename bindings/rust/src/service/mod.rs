//! Replicates a struct with typed methods: as a plugin of `raftcs-server` ([`serve`]), or in a node
//! inside your program ([`Server`]).
//!
//! Declare the state with [`record!`](crate::record), the methods with
//! [`methods!`](crate::methods), and implement [`Service`]. Commands and hooks must be
//! deterministic. A panic in one of them halts the service.

mod channel;
mod data;
mod macros;
mod replica;
mod server;
mod timers;
mod wire;

pub use channel::{serve, ServiceType};
pub use data::{Bytes, Data, Fields, Kind};
pub use replica::Context;
pub use server::{Leadership, Server, ServerOptions, TestCluster};
pub use wire::{Purpose, Value, Writer};

use crate::{sys, Call, Client, Error, Outcome, Reply, Request};
use std::io::{self, Read, Write};

/// [`Error::app_code`] of a call to a method that does not exist.
pub const NO_SUCH_METHOD: i32 = 1_000_001;
/// [`Error::app_code`] of a call whose arguments do not match the method.
pub const WRONG_ARGUMENTS: i32 = 1_000_002;
/// [`Error::app_code`] of a method that ran, but whose result could not be sent.
pub const BAD_RESULT: i32 = 1_000_003;

/// Refuses a call with a code from 1 to 999,999 and a sentence. Nothing is rolled back. The caller
/// gets an [`Error`] with this `app_code` and `text`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused(pub i32, pub String);

/// What a method returns.
pub type Answer<T = ()> = Result<T, Refused>;

pub type TimerHook<S> = Option<fn(&mut S, &mut Context, &str)>;
pub type SessionHook<S> = Option<fn(&mut S, &mut Context)>;
/// Writes the state; and reads it, given the snapshot's version.
pub type SnapshotHooks<S> = Option<(
    fn(&S, &mut dyn Write) -> io::Result<()>,
    fn(&mut S, &mut dyn Read, u32) -> io::Result<()>,
)>;

/// A replicated struct. Its `Default` is the initial state.
pub trait Service: Fields + Methods + 'static {
    /// Such as "org.example.seats". Its last part names the default service.
    const ID: &'static str;
    /// The highest behaviour version, if no method has a higher one.
    const VERSION: u32 = 1;
    /// The snapshot format that this build writes.
    const SNAPSHOT_VERSION: u32 = 1;
    /// False turns off replica comparison, which encodes the whole state.
    const COMPARE: bool = true;
    /// True replies after one commit instead of two; see execution-modes.md.
    const EARLY_REPLIES: bool = false;
    const ON_TIMER: TimerHook<Self> = None;
    const ON_SESSION_START: SessionHook<Self> = None;
    const ON_SESSION_END: SessionHook<Self> = None;
    /// Called when a new cluster starts from old data.
    const ON_INDEX_JUMP: Option<fn(&mut Self, u64)> = None;
    /// Replaces the automatic snapshot of the fields. Equal states must give equal bytes.
    const SNAPSHOT: SnapshotHooks<Self> = None;
}

/// Implemented by [`methods!`](crate::methods).
pub trait Methods: Sized {
    #[doc(hidden)]
    fn methods() -> Vec<Method<Self>>;
}

#[doc(hidden)]
pub struct Method<S> {
    pub name: &'static str,
    pub kind: &'static str,
    pub since: u32,
    pub arguments: Vec<(&'static str, Kind)>,
    pub result: Kind,
    /// None: the arguments are wrong, and nothing ran.
    pub run: fn(&mut S, &mut Context, &[Value]) -> Option<Answer<Writer>>,
}

#[doc(hidden)]
pub fn default_service(id: &str) -> &str {
    id.rsplit('.').next().unwrap_or(id)
}

#[doc(hidden)]
pub fn call<R: Data>(
    client: &Client,
    service: &str,
    kind: &str,
    name: &str,
    arguments: &[&dyn Data],
) -> Call<R> {
    // The service refuses an argument that is not valid.
    client.start(kind == "query", service, &channel::message(name, arguments).bytes, read_reply)
}

fn read_reply<R: Data>(reply: Reply) -> crate::Result<R> {
    let app_code = reply.app_code;
    let error = |status, text: &str| Error {
        outcome: Outcome::Applied,
        app_code,
        ..Error::refusal(status, text)
    };
    if app_code != 0 {
        return Err(error(sys::ERR_APPLY_REJECTED, &String::from_utf8_lossy(&reply.data)));
    }
    Value::parse(&reply.data, wire::STATE_DEPTH_MAX)
        .and_then(|value| R::read(&value, Purpose::Call))
        .ok_or_else(|| error(sys::ERR_MALFORMED, "the method ran, but its result has another type"))
}

/// The value at `position`, from 0, of a push with this name. None for any other request.
pub fn read_push<T: Data>(request: &Request, name: &str, position: usize) -> Option<T> {
    let (_, values) = wire::split_call(&request.data).filter(|(found, _)| *found == name)?;
    T::read(values.get(position)?, Purpose::Call)
}
