//! One call of a method: its transaction, its context and how it ends.

use super::sys::{Txn, TIMER_AFTER, TIMER_AT};
use crate::error::text_of;
use crate::service::data::message;
use crate::service::program::panic_text;
use crate::service::wire::STATE_DEPTH_MAX;
use crate::service::{Data, Purpose, Refused, Value, Writer};
use crate::sys::{ERR_BUSY, ERR_NOT_FOUND, OK};
use std::any::type_name;
use std::cell::Cell;
use std::error::Error;
use std::panic::{catch_unwind, resume_unwind, AssertUnwindSafe};
use std::ptr::null_mut;
use std::rc::Rc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// What a method returns. [`Refused`] refuses the call, and any other error fails it.
pub type Answer<T = ()> = Result<T, Box<dyn Error>>;

/// Not `Send`, so it stays on the method's thread. The pointer is null after the call.
#[derive(Clone)]
pub struct Transaction(Rc<Cell<*mut Txn>>);

impl Transaction {
    pub(super) fn raw(&self) -> *mut Txn {
        let txn = self.0.get();
        assert!(!txn.is_null(), "a table, scan or context was used after its call had ended");
        txn
    }

    /// False for a missing row or a full push window. Unwinds if the library has failed the call.
    pub(super) fn ask(&self, function: impl FnOnce(*mut Txn) -> i32) -> bool {
        match function(self.raw()) {
            OK => true,
            ERR_NOT_FOUND | ERR_BUSY => false,
            _ => resume_unwind(Box::new("the call has failed")), // the library has the reason
        }
    }

    /// Fails the call, even if the method catches the unwinding.
    pub(super) fn fail(&self, reason: String) -> ! {
        let txn = self.raw();
        unsafe { ((*txn).fail)(txn, reason.as_ptr(), reason.len()) };
        resume_unwind(Box::new(reason))
    }
}

/// What a method can see and do besides using its tables.
pub struct Context {
    /// Rises with each transaction, also across restores; 0 in a query.
    pub index: u64,
    /// Of the caller, or the one that starts or ends; 0 in a timer.
    pub session: u64,
    /// Cluster time, not the time of day.
    pub now_ms: i64,
    /// The name of the caller's key; empty without keys, and in a timer.
    pub caller: String,
    pub(super) transaction: Transaction,
}

/// Rounds up, so that no timer is early.
pub(super) fn whole_ms(span: Duration) -> i64 {
    ((span.as_nanos() + 999_999) / 1_000_000).try_into().unwrap_or(i64::MAX)
}

impl Context {
    /// Sets or replaces a timer, which calls [`ON_TIMER`](super::TableService::ON_TIMER) once.
    pub fn after(&mut self, delay: Duration, name: &str) {
        self.set_timer(name, TIMER_AFTER, delay)
    }

    /// As [`after`](Context::after), for a time of day by the leader's clock.
    pub fn at(&mut self, when: SystemTime, name: &str) {
        self.set_timer(name, TIMER_AT, when.duration_since(UNIX_EPOCH).unwrap_or_default())
    }

    fn set_timer(&mut self, name: &str, clock: i32, span: Duration) {
        self.transaction.ask(|txn| unsafe {
            ((*txn).set_timer)(txn, name.as_ptr(), name.len(), clock, whole_ms(span))
        });
    }

    /// Removes a timer, if it is set.
    pub fn cancel(&mut self, name: &str) {
        self.transaction
            .ask(|txn| unsafe { ((*txn).cancel_timer)(txn, name.as_ptr(), name.len()) });
    }

    /// Sends values to a session. False if it has too many unacknowledged pushes. A push to a
    /// session that does not exist is discarded.
    pub fn push(&mut self, session: u64, name: &str, values: &[&dyn Data]) -> bool {
        let Writer { bytes, is_valid, .. } = message(name, values);
        if !is_valid {
            self.transaction.fail(format!("a value of the push '{name}' is out of its range"));
        }
        self.transaction
            .ask(|txn| unsafe { ((*txn).push)(txn, session, bytes.as_ptr(), bytes.len()) })
    }
}

/// The library has checked the declared type, but a Rust type can be narrower, as `Duration` is.
pub fn argument<T: Data>(name: &str, value: Option<&Value>) -> Answer<T> {
    let read = value.and_then(|value| T::read(value, Purpose::Call));
    read.ok_or_else(|| format!("the argument '{name}' is no valid {}", type_name::<T>()).into())
}

fn reason(error: &(dyn Error + 'static)) -> String {
    let causes = std::iter::successors(Some(error), |&error| error.source());
    causes.map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Runs a method, and reports its result, refusal, error or panic to the library.
///
/// Safety: `txn` is the argument of the `run` function that the library is calling.
pub(super) unsafe fn run(
    txn: *mut Txn,
    method: &dyn Fn(&mut Context, &[Value]) -> Answer<Writer>,
) -> i32 {
    let transaction = Transaction(Rc::new(Cell::new(txn)));
    let mut context = Context {
        index: (*txn).index,
        session: (*txn).session,
        now_ms: (*txn).now_ms,
        caller: text_of((*txn).caller),
        transaction: transaction.clone(),
    };
    // An error's Display and Drop are the user's code too, so they also run in here.
    let ended = catch_unwind(AssertUnwindSafe(|| {
        let arguments = Value::parse((*txn).argument_array.bytes(), STATE_DEPTH_MAX);
        match method(&mut context, arguments.as_ref().and_then(Value::items).unwrap_or(&[])) {
            Ok(out) => Ok(((*txn).reply)(txn, out.bytes.as_ptr(), out.bytes.len())),
            Err(error) => match error.downcast_ref() {
                Some(Refused(code, text)) => {
                    Ok(((*txn).refuse)(txn, *code, text.as_ptr(), text.len()))
                }
                None => Err(reason(&*error)),
            },
        }
    }));
    transaction.0.set(null_mut());
    ended
        .unwrap_or_else(|cause| Err(panic_text(&*cause)))
        .unwrap_or_else(|text| ((*txn).fail)(txn, text.as_ptr(), text.len()))
}
