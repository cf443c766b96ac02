//! Runs a table service in a unit test, and lets one typed client call a cluster or such a test.

use super::call::whole_ms;
use super::client_method::ClientMethod;
use super::definition::{sm_type, TableService};
use super::sys;
use crate::client::c_text;
use crate::error::check;
use crate::service::channel::{copy, explain, Handle};
use crate::service::{self, read_reply, Data};
use crate::{Call, Client, Reply, Request, Result};
use std::ffi::CStr;
use std::os::raw::c_void;
use std::ptr::null;
use std::rc::Rc;
use std::sync::Mutex;
use std::time::Duration;

const MESSAGES_MAX: usize = 100;

/// A service without a cluster, files or deadlines. Methods run on the caller's thread, and the
/// clock moves only by [`advance`](Harness::advance). Clones share the service.
///
/// It prints warnings and the details of failures with `eprintln!`, which `cargo test` captures.
#[derive(Clone)]
pub struct Harness {
    handle: Rc<Handle>,
    messages: Rc<Mutex<Vec<String>>>,
    watch_flags: u32,
}

impl Harness {
    /// Starts with empty tables. Call the methods with the service's client: `new(&harness)`.
    pub fn new<S: TableService>() -> Result<Harness> {
        let handle = Handle::new(sys::raftcs_harness_close, |out, failure| unsafe {
            sys::raftcs_harness_open(sm_type::<S>(), out, failure)
        })?;
        let harness = Harness { handle: Rc::new(handle), messages: Rc::default(), watch_flags: 0 };
        harness.print_messages();
        Ok(harness)
    }

    /// The same service, with watches as from [`Client::with_repeat`].
    pub fn with_repeat(&self) -> Harness {
        Harness { watch_flags: crate::client::REPEAT, ..self.clone() }
    }

    /// Takes the last 100 messages that it has printed. Each begins with "warning: " or "error: ".
    pub fn take_messages(&self) -> Vec<String> {
        std::mem::take(&mut self.messages.lock().unwrap())
    }

    fn run(&self, function: impl FnOnce(&mut *mut c_void) -> i32) -> Result<()> {
        let result = explain(function);
        self.print_messages();
        result
    }

    pub(crate) fn encode(&self, name: &str, arguments: &[&dyn Data]) -> Result<Vec<u8>> {
        let out = service::encode_call(name, arguments)?;
        if let Some(warning) = out.table.warning {
            self.print(format!("warning: in a call of '{name}', {warning}"));
        }
        Ok(out.bytes)
    }

    pub(crate) fn watch_next(
        &self,
        state: &mut u64,
        query: &[u8],
        declaration: Option<&CStr>,
    ) -> Result<Reply> {
        self.set_call_options(declaration, self.watch_flags)?;
        self.ask::<*mut u64>(sys::raftcs_harness_watch_next, state, query)
    }

    fn call_declared<R: Data>(
        &self,
        kind: &str,
        name: &str,
        arguments: &[&dyn Data],
        declaration: Option<&CStr>,
    ) -> Result<R> {
        let (call, is_query) = (self.encode(name, arguments)?, kind == "query");
        let read = if is_query { read_reply::<R, true> } else { read_reply::<R, false> };
        self.set_call_options(declaration, 0)?;
        read(self.ask(sys::raftcs_harness_call, is_query.into(), &call)?)
    }

    fn set_call_options(&self, declaration: Option<&CStr>, flags: u32) -> Result<()> {
        let text = declaration.map_or_else(null, CStr::as_ptr);
        check(unsafe { sys::raftcs_harness_set_call_options(self.handle.0, text, flags) })
    }

    fn ask<T>(&self, function: sys::HarnessCall<T>, how: T, call: &[u8]) -> Result<Reply> {
        let (mut app_code, mut data, mut size) = (0, null(), 0);
        let called = explain(|failure| unsafe {
            function(
                self.handle.0,
                how,
                call.as_ptr(),
                call.len(),
                &mut app_code,
                &mut data,
                &mut size,
                failure,
            )
        });
        let reply = called.map(|()| unsafe { copy(data, size) }); // a message invalidates it
        self.print_messages();
        Ok(Reply { data: reply?, app_code, index: 0 })
    }

    fn print_messages(&self) {
        let (mut is_failure, mut data, mut size) = (0, null(), 0);
        let next = sys::raftcs_harness_next_message;
        while unsafe { next(self.handle.0, &mut is_failure, &mut data, &mut size) }
            == crate::sys::OK
        {
            let level = if is_failure != 0 { "error" } else { "warning" };
            let text = unsafe { copy(data, size) };
            self.print(format!("{level}: {}", String::from_utf8_lossy(&text)));
        }
    }

    fn print(&self, message: String) {
        eprintln!("{message}");
        let mut messages = self.messages.lock().unwrap();
        if messages.len() == MESSAGES_MAX {
            messages.remove(0);
        }
        messages.push(message);
    }

    /// Replaces the code, and keeps the tables and timers. `ERR_VERSION_MISMATCH`: the new code
    /// does not fit the tables.
    pub fn deploy<S: TableService>(&self) -> Result<()> {
        self.run(|failure| unsafe {
            sys::raftcs_harness_deploy(self.handle.0, sm_type::<S>(), failure)
        })
    }

    /// Sets the session and the caller of the calls that follow. At first they are 1 and "".
    pub fn use_session(&self, session: u64, caller: &str) -> Result<()> {
        let caller = c_text(caller)?;
        self.run(|failure| unsafe {
            sys::raftcs_harness_use_session(self.handle.0, session, caller.as_ptr(), failure)
        })
    }

    /// Sets the user, as a gateway does, until the next `use_session`.
    pub fn use_user(&self, user: &str) -> Result<()> {
        let user = c_text(user)?;
        self.run(|failure| unsafe {
            sys::raftcs_harness_use_user(self.handle.0, user.as_ptr(), failure)
        })
    }

    /// Gives the current session capabilities before it starts, as the setting
    /// `client.capabilities` does: "gpu=a100,zone=eu".
    pub fn use_capabilities(&self, capabilities: &str) -> Result<()> {
        let text = c_text(capabilities)?;
        self.run(|failure| unsafe {
            sys::raftcs_harness_use_capabilities(self.handle.0, text.as_ptr(), failure)
        })
    }

    /// Runs `ON_SESSION_END` for a session that has sent a command.
    pub fn end_session(&self, session: u64) -> Result<()> {
        self.run(|failure| unsafe {
            sys::raftcs_harness_end_session(self.handle.0, session, failure)
        })
    }

    /// Advances the clock, and runs the timers that become due. Stops at a timer that fails.
    /// A new periodic task is due at once.
    pub fn advance(&self, span: Duration) -> Result<()> {
        self.run(|failure| unsafe {
            sys::raftcs_harness_advance(self.handle.0, whole_ms(span), failure)
        })
    }

    /// Takes the oldest push: its session, and a request for [`read_push`](service::read_push).
    pub fn next_push(&self) -> Option<(u64, Request)> {
        let (mut session, mut data, mut size) = (0, null(), 0);
        let status = unsafe {
            sys::raftcs_harness_next_push(self.handle.0, &mut session, &mut data, &mut size)
        };
        (status == crate::sys::OK).then(|| (session, Request::local(unsafe { copy(data, size) })))
    }
}

/// Where a typed client sends its calls. With a [`Client`] a method returns a [`Call`], and with a
/// [`Harness`] its `Result`.
pub trait Endpoint<R> {
    type Output;
    #[doc(hidden)]
    fn call(&self, service: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Self::Output;
    #[doc(hidden)]
    fn call_method(
        &self,
        service: &str,
        method: &ClientMethod,
        name: &str,
        arguments: &[&dyn Data],
    ) -> Self::Output {
        self.call(service, method.kind, name, arguments)
    }
}

impl<R: Data> Endpoint<R> for Client {
    type Output = Call<R>;

    fn call(&self, service: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Call<R> {
        service::call(self, service, kind, name, arguments)
    }

    fn call_method(
        &self,
        service: &str,
        method: &ClientMethod,
        name: &str,
        arguments: &[&dyn Data],
    ) -> Call<R> {
        service::call_declared(self, service, method.kind, name, arguments, method.declaration())
    }
}

impl<R: Data> Endpoint<R> for Harness {
    type Output = Result<R>;

    fn call(&self, _: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Result<R> {
        self.call_declared(kind, name, arguments, None)
    }

    fn call_method(
        &self,
        _: &str,
        method: &ClientMethod,
        name: &str,
        arguments: &[&dyn Data],
    ) -> Result<R> {
        self.call_declared(method.kind, name, arguments, method.declaration())
    }
}
