//! The traits and types that declare a service.

use super::{Context, Fields, Kind, Value, Writer};
use std::fmt;
use std::io::{self, Read, Write};

/// [`app_code`](crate::Error::app_code) of a call to a method that does not exist.
pub const NO_SUCH_METHOD: i32 = 1_000_001;
/// [`app_code`](crate::Error::app_code) of a call whose arguments do not match the method.
pub const WRONG_ARGUMENTS: i32 = 1_000_002;
/// [`app_code`](crate::Error::app_code) of a method that ran, but whose result could not be sent.
/// This is not a refusal: the status is `ERR_MALFORMED`, and a command was applied.
pub const BAD_RESULT: i32 = 1_000_003;
/// [`app_code`](crate::Error::app_code) of a command that does not fit the memory quota. Its status
/// is `ERR_PLUGIN_FAILED`, and it is not applied.
pub const OVER_QUOTA: i32 = 1_000_004;

/// Refuses a call with a code from 1 to 999,999 and a sentence. The caller gets an
/// [`Error`](crate::Error) with this `app_code` and `text`. Only a table service rolls back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused(pub i32, pub String);

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.1)
    }
}

impl std::error::Error for Refused {}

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
    pub is_subscription: bool,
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
