//! The errors of failed calls.

use crate::{kv_code, sys};
use std::ffi::CStr;
use std::fmt;
use std::os::raw::c_char;
use std::time::Duration;

/// The numbers of the statuses, to compare [`Error::status`] with: `status::ERR_TIMED_OUT`.
pub mod status {
    pub use crate::sys::{
        ERR_ALREADY_EXISTS, ERR_APPLY_REJECTED, ERR_BUSY, ERR_CANCELLED, ERR_CLOSED,
        ERR_INVALID_ARGUMENT, ERR_MALFORMED, ERR_NOT_FOUND, ERR_NO_LEADER, ERR_PERMISSION_DENIED,
        ERR_PLUGIN_FAILED, ERR_RESOURCE_LIMIT, ERR_SESSION_EXPIRED, ERR_SESSION_TAKEN,
        ERR_TIMED_OUT, ERR_TOO_LARGE, ERR_UNKNOWN_OPTION, ERR_UNREACHABLE, ERR_UNSUPPORTED,
        ERR_VERSION_MISMATCH,
    };
}

/// Whether the command was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The call was not a command.
    None,
    /// The command was applied exactly once.
    Applied,
    /// The command was not applied, and never will be.
    NotApplied,
    /// The command may have been applied or may yet be, at most once.
    Unknown,
}

impl Outcome {
    pub(crate) fn of(number: i32) -> Outcome {
        match number {
            sys::OUTCOME_NONE => Outcome::None,
            sys::OUTCOME_APPLIED => Outcome::Applied,
            sys::OUTCOME_NOT_APPLIED => Outcome::NotApplied,
            _ => Outcome::Unknown,
        }
    }

    pub(crate) fn number(self) -> i32 {
        match self {
            Outcome::None => sys::OUTCOME_NONE,
            Outcome::Applied => sys::OUTCOME_APPLIED,
            Outcome::NotApplied => sys::OUTCOME_NOT_APPLIED,
            Outcome::Unknown => sys::OUTCOME_UNKNOWN,
        }
    }
}

/// A failed call.
#[derive(Clone, Debug)]
pub struct Error {
    /// A number of the library's table; see [`status`] and [`Error::name`].
    pub status: i32,
    pub outcome: Outcome,
    /// The message.
    pub text: String,
    /// With BUSY, a suggested delay before a retry; otherwise zero.
    pub retry_after: Duration,
    /// With APPLY_REJECTED the state machine's code. With PLUGIN_FAILED, 0 or `OVER_QUOTA`.
    pub app_code: i32,
}

pub type Result<T> = std::result::Result<T, Error>;

impl Error {
    /// Explains MALFORMED for a command that an older version of the service does not know.
    pub(crate) fn of_since(mut self, version: i32) -> Error {
        if self.app_code == kv_code::MALFORMED && version > 1 {
            self.text = format!(
                "this needs behaviour version {}: run raftcs service upgrade NAME",
                version
            );
        }
        self
    }

    /// Returns the error of a call that the library did not accept.
    pub(crate) fn refusal(status: i32, text: &str) -> Error {
        let known = unsafe { sys::raftcs_status_text(status) };
        let text = if text.is_empty() { text_of(known) } else { text.to_owned() };
        let retry_after = Duration::ZERO;
        Error { status, outcome: Outcome::NotApplied, text, retry_after, app_code: 0 }
    }

    /// The error of a command that the state machine refused, as every replica does.
    pub(crate) fn rejected(app_code: i32, sentences: &[&str]) -> Error {
        let sentence = sentences.get(app_code as usize).copied().unwrap_or("an unknown code");
        let refusal = Error::refusal(sys::ERR_APPLY_REJECTED, sentence);
        Error { outcome: Outcome::Applied, app_code, ..refusal }
    }

    /// The name of the status: "TIMED_OUT".
    pub fn name(&self) -> String {
        text_of(unsafe { sys::raftcs_status_name(self.status) })
    }

    /// Whether the command may have been applied, at most once, although the call failed.
    pub fn may_have_happened(&self) -> bool {
        self.outcome == Outcome::Unknown
    }

    /// The call had no effect and never will, and may succeed if made again.
    pub fn safe_to_retry(&self) -> bool {
        let retriable = unsafe { sys::raftcs_status_is_retriable(self.status) } != 0;
        self.outcome == Outcome::NotApplied && retriable
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.name(), self.text)
    }
}

impl std::error::Error for Error {}

pub(crate) fn check(status: i32) -> Result<()> {
    if status == sys::OK {
        return Ok(());
    }
    Err(Error::refusal(status, ""))
}

/// Refuses a library that is too old. Rust runs no code at load time, so each entry point calls it.
pub(crate) fn check_library_version() -> Result<()> {
    const OLDEST_MINOR: u32 = 10; // a service gets the library of its node
    let version = unsafe { sys::raftcs_version() };
    let (major, minor) = (version >> 24, (version >> 16) & 255);
    if major == sys::VERSION_MAJOR && minor >= OLDEST_MINOR {
        return Ok(());
    }
    let text = format!(
        "libraftcs has version {major}.{minor}; this crate needs {}.{} or a later minor",
        sys::VERSION_MAJOR,
        OLDEST_MINOR
    );
    Err(Error::refusal(sys::ERR_VERSION_MISMATCH, &text))
}

/// A copy of a borrowed text of the library.
pub(crate) fn text_of(text: *const c_char) -> String {
    if text.is_null() {
        return String::new();
    }
    unsafe { CStr::from_ptr(text) }.to_string_lossy().into_owned()
}
