//! Runs a table service in a unit test, and lets one typed client call a cluster or such a test.

use super::call::whole_ms;
use super::definition::{sm_type, TableService};
use super::sys;
use crate::client::c_text;
use crate::service::channel::{copy, explain, Handle};
use crate::service::data::message;
use crate::service::{self, read_reply, Data};
use crate::{Call, Client, Reply, Request, Result};
use std::ptr::null;
use std::rc::Rc;
use std::time::Duration;

/// A service without a cluster, files or deadlines. Methods run on the caller's thread, and the
/// clock moves only by [`advance`](Harness::advance). Clones share the service.
#[derive(Clone)]
pub struct Harness(Rc<Handle>);

impl Harness {
    /// Starts with empty tables. Call the methods with the service's client: `new(&harness)`.
    pub fn new<S: TableService>() -> Result<Harness> {
        let handle = Handle::new(sys::raftcs_harness_close, |out, failure| unsafe {
            sys::raftcs_harness_open(sm_type::<S>(), out, failure)
        })?;
        Ok(Harness(Rc::new(handle)))
    }

    /// Replaces the code, and keeps the tables and timers. `ERR_VERSION_MISMATCH`: the new code
    /// does not fit the tables.
    pub fn deploy<S: TableService>(&self) -> Result<()> {
        explain(|failure| unsafe { sys::raftcs_harness_deploy(self.0 .0, sm_type::<S>(), failure) })
    }

    /// Sets the session and the caller of the calls that follow. At first they are 1 and "".
    pub fn use_session(&self, session: u64, caller: &str) -> Result<()> {
        let caller = c_text(caller)?;
        explain(|failure| unsafe {
            sys::raftcs_harness_use_session(self.0 .0, session, caller.as_ptr(), failure)
        })
    }

    /// Runs `ON_SESSION_END` for a session that has sent a command.
    pub fn end_session(&self, session: u64) -> Result<()> {
        explain(|failure| unsafe { sys::raftcs_harness_end_session(self.0 .0, session, failure) })
    }

    /// Advances the clock, and runs the timers that become due. Stops at a timer that fails.
    pub fn advance(&self, span: Duration) -> Result<()> {
        explain(|failure| unsafe {
            sys::raftcs_harness_advance(self.0 .0, whole_ms(span), failure)
        })
    }

    /// Takes the oldest push: its session, and a request for [`read_push`](service::read_push).
    pub fn next_push(&self) -> Option<(u64, Request)> {
        let (mut session, mut data, mut size) = (0, null(), 0);
        let status =
            unsafe { sys::raftcs_harness_next_push(self.0 .0, &mut session, &mut data, &mut size) };
        (status == crate::sys::OK).then(|| (session, Request::local(unsafe { copy(data, size) })))
    }
}

/// Where a typed client sends its calls. With a [`Client`] a method returns a [`Call`], and with a
/// [`Harness`] its `Result`.
pub trait Endpoint<R> {
    type Output;
    #[doc(hidden)]
    fn call(&self, service: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Self::Output;
}

impl<R: Data> Endpoint<R> for Client {
    type Output = Call<R>;

    fn call(&self, service: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Call<R> {
        service::call(self, service, kind, name, arguments)
    }
}

impl<R: Data> Endpoint<R> for Harness {
    type Output = Result<R>;

    fn call(&self, _: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Result<R> {
        let (call, is_query) = (message(name, arguments).bytes, kind == "query");
        let (mut app_code, mut data, mut size) = (0, null(), 0);
        explain(|failure| unsafe {
            sys::raftcs_harness_call(
                self.0 .0,
                is_query.into(),
                call.as_ptr(),
                call.len(),
                &mut app_code,
                &mut data,
                &mut size,
                failure,
            )
        })?;
        let read = if is_query { read_reply::<R, true> } else { read_reply::<R, false> };
        read(Reply { data: unsafe { copy(data, size) }, app_code, index: 0 })
    }
}
