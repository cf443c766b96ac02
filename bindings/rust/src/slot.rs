//! Where the result of an operation is stored.
//!
//! A call has a slot that its event fills. The library gets the slot's address as the tag of the
//! operation, and with it one count of the `Arc`; since every accepted operation ends with exactly
//! one event, that count comes back exactly once.

use crate::{sys, Result};
use std::os::raw::c_void;
use std::ptr::null_mut;
use std::sync::{Mutex, MutexGuard};
use std::task::Waker;

/// The result of a command or query that completed.
#[derive(Clone, Debug)]
pub struct Reply {
    pub data: Vec<u8>,
    /// The state machine's code, 0 is success.
    pub app_code: i32,
    /// The log index at which the command was applied.
    pub index: u64,
}

/// What is known of an operation.
#[derive(Default)]
pub(crate) struct State {
    /// The operation's id while it is in flight, and otherwise 0.
    pub op_id: u64,
    pub is_dropped: bool,
    pub result: Option<(Result<Reply>, Kept)>,
    pub waker: Option<Waker>,
}

/// The event of a command, or none. A session token includes the command until this is dropped,
/// which happens when the caller has the reply or can no longer ask for it.
pub(crate) struct Kept(pub *mut c_void);

unsafe impl Send for Kept {}

impl Kept {
    pub fn none() -> Kept {
        Kept(null_mut())
    }
}

impl Drop for Kept {
    fn drop(&mut self) {
        unsafe { sys::raftcs_event_destroy(self.0) };
    }
}

#[derive(Default)]
pub(crate) struct Slot(Mutex<State>);

impl Slot {
    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub fn end(&self, result: Result<Reply>, event: Kept) {
        let mut state = self.state();
        state.op_id = 0;
        state.result = Some((result, event));
        let waker = state.waker.take();
        drop(state); // before the waker's code runs
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}
