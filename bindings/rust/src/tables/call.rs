//! One call of a method: its transaction, its context and how it ends.

use super::declare::Expression;
use super::row::Origins;
use super::sys::{Txn, TIMER_AFTER, TIMER_AT};
use super::{findings, traceback};
use crate::error::text_of;
use crate::service::data::message;
use crate::service::program::panic_text;
use crate::service::wire::STATE_DEPTH_MAX;
use crate::service::{Data, Purpose, Refused, Value, Writer};
use crate::sys::{ERR_BUSY, ERR_NOT_FOUND, OK};
use std::any::type_name;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::error::Error;
use std::mem::size_of;
use std::panic::{catch_unwind, resume_unwind, AssertUnwindSafe, Location};
use std::ptr::null_mut;
use std::rc::Rc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// What a method returns. [`Refused`] refuses the call, and any other error fails it.
pub type Answer<T = ()> = Result<T, Box<dyn Error>>;

/// Not `Send`, so it stays on the method's thread.
#[derive(Clone)]
pub struct Transaction(Rc<State>);

pub(super) struct State {
    /// Null after the call.
    txn: Cell<*mut Txn>,
    pub tables: Vec<TableState>,
    pub origins: RefCell<Origins>,
    /// Why the call must not commit, and the traceback. The method may still refuse the call, as
    /// when it changes a row first and validates it afterwards.
    pub loss: RefCell<Option<(String, String)>>,
}

#[derive(Clone, Default)]
pub(super) struct TableState {
    pub writes: Cell<u64>,
    /// The key of the table's `RowMut`, while there is one.
    pub borrowed_key: RefCell<Option<Vec<u8>>>,
    /// That `RowMut` may differ from the stored row.
    pub has_unstored_change: Cell<bool>,
}

impl Transaction {
    #[inline]
    pub(super) fn state(&self) -> &State {
        let has_ended = self.0.txn.get().is_null();
        assert!(!has_ended, "a table, scan or context was used after its call had ended");
        &self.0
    }

    pub(super) fn raw(&self) -> *mut Txn {
        self.state().txn.get()
    }

    /// False for a missing row or a full push window. Unwinds if the library has failed the call.
    #[track_caller]
    pub(super) fn ask(&self, function: impl FnOnce(*mut Txn) -> i32) -> bool {
        match function(self.raw()) {
            OK => true,
            ERR_NOT_FOUND | ERR_BUSY => false,
            _ => self.fail("the call has failed".into()), // the library keeps its own reason
        }
    }

    /// Fails the call, even if the method catches the unwinding.
    #[track_caller]
    pub(super) fn fail(&self, reason: String) -> ! {
        self.report_failure(&reason, &traceback::at(Location::caller()));
        resume_unwind(Box::new(reason))
    }

    pub(super) fn report_failure(&self, reason: &str, details: &str) -> i32 {
        self.note(details);
        let txn = self.raw();
        unsafe { ((*txn).fail)(txn, reason.as_ptr(), reason.len()) }
    }

    /// Logs a warning, or details of the call's failure.
    pub(super) fn note(&self, text: &str) {
        let txn = self.raw();
        unsafe { ((*txn).note)(txn, text.as_ptr(), text.len()) };
    }
}

/// What a method can see and do besides using its tables.
pub struct Context {
    /// Rises with each transaction, also across restores; 0 in a query.
    pub index: u64,
    /// Cluster time, not the time of day.
    pub now_ms: i64,
    /// The name of the caller's key; empty without keys, and in a timer.
    pub caller: String,
    /// The user for whom a gateway vouches; otherwise the caller.
    pub user: String,
    pub(super) transaction: Transaction,
}

/// Rounds up, so that no timer is early.
pub fn whole_ms(span: Duration) -> i64 {
    ((span.as_nanos() + 999_999) / 1_000_000).try_into().unwrap_or(i64::MAX)
}

impl Context {
    /// The caller's session, or the one that starts or ends; 0 in a timer. Once a command has read
    /// it, the caller's client does not replace that session silently.
    ///
    /// This fails the call if a gateway vouches for the user and the service has no session hook,
    /// and in a query that a client has sent to a follower: use [`user`](Context::user) there.
    #[track_caller]
    pub fn session(&self) -> u64 {
        // This is raftcs_session, which is inline and so has no symbol.
        let txn = self.transaction.raw();
        unsafe {
            if (*txn).struct_size as usize >= size_of::<Txn>() {
                if !(*txn).session_error.is_null() {
                    self.transaction.fail(text_of((*txn).session_error));
                }
                (*txn).relies_on_session = 1;
            }
            (*txn).unchecked_session
        }
    }

    /// The session's capabilities. Outside
    /// [`ON_SESSION_START`](super::TableService::ON_SESSION_START), this fails the call.
    #[track_caller]
    pub fn capabilities(&self) -> BTreeMap<String, String> {
        let txn = self.transaction.raw();
        if unsafe { (*txn).capabilities.data.is_null() } {
            let reason = "capabilities are available only in ON_SESSION_START. Store those that \
                          other methods need in a table";
            self.transaction.fail(reason.into());
        }
        Value::parse(unsafe { (*txn).capabilities.bytes() }, STATE_DEPTH_MAX)
            .and_then(|value| Data::read(&value, Purpose::Call))
            .expect("the library passes capabilities as a map of strings")
    }

    /// Sets or replaces a timer, which calls [`ON_TIMER`](super::TableService::ON_TIMER) once.
    #[track_caller]
    pub fn after(&mut self, delay: Duration, name: &str) {
        self.set_timer(name, TIMER_AFTER, delay)
    }

    /// As [`after`](Context::after), for a time of day by the leader's clock.
    #[track_caller]
    pub fn at(&mut self, when: SystemTime, name: &str) {
        self.set_timer(name, TIMER_AT, when.duration_since(UNIX_EPOCH).unwrap_or_default())
    }

    #[track_caller]
    fn set_timer(&mut self, name: &str, clock: i32, span: Duration) {
        self.transaction.ask(|txn| unsafe {
            ((*txn).set_timer)(txn, name.as_ptr(), name.len(), clock, whole_ms(span))
        });
    }

    /// Removes a timer, if it is set.
    #[track_caller]
    pub fn cancel(&mut self, name: &str) {
        self.transaction
            .ask(|txn| unsafe { ((*txn).cancel_timer)(txn, name.as_ptr(), name.len()) });
    }

    /// Sends values to a session. False if it has too many unacknowledged pushes. A push to a
    /// session that does not exist is discarded.
    #[track_caller]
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
pub fn argument<T: Data>(name: &str, value: Option<&Value>, default: Expression<T>) -> Answer<T> {
    match (value.and_then(|value| T::read(value, Purpose::Call)), value, default) {
        (Some(read), ..) => Ok(read),
        (None, Some(Value::Nil), Some((code, _))) => {
            findings::take_rejection();
            Ok(code())
        }
        _ => {
            let why = findings::take_rejection();
            Err(format!("the argument '{name}' is no valid {}{why}", type_name::<T>()).into())
        }
    }
}

/// For a query that does not get the context.
pub fn ignore_caller(context: &Context) {
    unsafe {
        let txn = context.transaction.raw();
        (*txn).ignores_caller = 1;
        (*txn).ignores_time = 1;
    }
}

pub fn result(value: &dyn Data) -> Writer {
    let mut out = Writer::new(Purpose::Call);
    out.table.is_by_position = true;
    value.write(&mut out);
    out
}

/// The caller gets the chain's Display, and the log its Debug, which may have a backtrace.
fn report_error(transaction: &Transaction, error: &(dyn Error + 'static)) -> i32 {
    let causes = std::iter::successors(Some(error), |&error| error.source());
    let (reasons, details): (Vec<_>, Vec<_>) =
        causes.map(|cause| (cause.to_string(), format!("{cause:?}"))).unzip();
    transaction.report_failure(&reasons.join(": "), &details.join("\ncaused by: "))
}

/// Runs a method, and reports its result, refusal, error or panic to the library.
///
/// Safety: `txn` is the argument of the `run` function that the library is calling.
pub(super) unsafe fn run(
    txn: *mut Txn,
    table_count: usize,
    method: &dyn Fn(&mut Context, &[Value]) -> Answer<Writer>,
) -> i32 {
    // Earlier code on this thread may have left these.
    findings::take();
    traceback::take_last_panic();
    let transaction = Transaction(Rc::new(State {
        txn: Cell::new(txn),
        tables: vec![TableState::default(); table_count],
        origins: RefCell::default(),
        loss: RefCell::default(),
    }));
    let mut context = Context {
        index: (*txn).index,
        now_ms: (*txn).now_ms,
        caller: text_of((*txn).caller),
        user: text_of((*txn).user),
        transaction: transaction.clone(),
    };
    // An error's Display and Drop are the user's code too, so they also run in here.
    let ended = catch_unwind(AssertUnwindSafe(|| {
        let arguments = Value::parse((*txn).argument_array.bytes(), STATE_DEPTH_MAX);
        match method(&mut context, arguments.as_ref().and_then(Value::items).unwrap_or(&[])) {
            Ok(out) => match transaction.0.loss.take() {
                Some((reason, details)) => transaction.report_failure(&reason, &details),
                None => ((*txn).reply)(txn, out.bytes.as_ptr(), out.bytes.len()),
            },
            Err(error) => match error.downcast_ref() {
                Some(Refused(code, text)) => ((*txn).refuse)(txn, *code, text.as_ptr(), text.len()),
                None => report_error(&transaction, &*error),
            },
        }
    }));
    let status = ended.unwrap_or_else(|cause| {
        transaction.report_failure(&panic_text(&*cause), &traceback::take_last_panic())
    });
    transaction.0.txn.set(null_mut());
    status
}
