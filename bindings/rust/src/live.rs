//! Live queries: the current result of a table service's query, and then each different one.
//!
//! ```text
//! use raftcs::live::Watchable;
//! for names in JobsClient::new(&client).watch().next_up(10)? { show(names?) }
//! ```

use crate::call::block_until;
use crate::error::check;
use crate::service::{encode_for_client, read_reply, Data};
use crate::shared::Shared;
use crate::slot::{Kept, Slot};
use crate::tables::internal::ClientMethod;
use crate::tables::{Endpoint, Harness};
use crate::{sys, Call, Client, Error, Reply, Result};
use std::ffi::CStr;
use std::future::Future;
use std::marker::PhantomData;
use std::os::raw::{c_char, c_void};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

const NO_TIMEOUT: i64 = -1;

extern "C" {
    fn raftcs_client_watch(
        client: *mut c_void,
        service: *const c_char,
        query: *const u8,
        len: usize,
        options: *const sys::CallOptions,
        out_watch: *mut u64,
    ) -> i32;
    fn raftcs_client_watch_next(
        client: *mut c_void,
        watch: u64,
        tag: u64,
        timeout_ms: i64,
        out_op_id: *mut u64,
    ) -> i32;
    fn raftcs_client_unwatch(client: *mut c_void, watch: u64) -> i32;
}

/// Implemented by typed clients. If a service has its own method `watch`, write
/// `Watchable::watch(&client)`.
pub trait Watchable {
    type Watches;
    /// The same client, whose queries return a [`Watch`], or in a harness a [`HarnessWatch`].
    fn watch(&self) -> Self::Watches;
}

/// The [`Endpoint`] of a typed client from [`Watchable::watch`].
#[derive(Clone)]
pub struct Watching<E>(#[doc(hidden)] pub E);

fn check_is_query(kind: &str, name: &str) -> Result<()> {
    if kind == "query" {
        return Ok(());
    }
    let text = format!("cannot watch '{name}', because it is a command. Watch a query");
    Err(Error::refusal(sys::ERR_INVALID_ARGUMENT, &text))
}

impl<R: Data> Endpoint<R> for Watching<Client> {
    type Output = Result<Watch<R>>;

    fn call(&self, service: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Self::Output {
        check_is_query(kind, name)?;
        let query = encode_for_client(name, arguments)?;
        Watch::open(&self.0, service, &query, read_reply::<R, true>, None)
    }

    fn call_method(
        &self,
        service: &str,
        method: &ClientMethod,
        name: &str,
        arguments: &[&dyn Data],
    ) -> Self::Output {
        check_is_query(method.kind, name)?;
        let query = encode_for_client(name, arguments)?;
        Watch::open(&self.0, service, &query, read_reply::<R, true>, method.declaration())
    }
}

impl<R: Data> Endpoint<R> for Watching<Harness> {
    type Output = Result<HarnessWatch<R>>;

    fn call(&self, _: &str, kind: &str, name: &str, arguments: &[&dyn Data]) -> Self::Output {
        check_is_query(kind, name)?;
        let query = self.0.encode(name, arguments)?;
        Ok(HarnessWatch {
            harness: self.0.clone(),
            query,
            declaration: None,
            state: 0,
            result: PhantomData,
        })
    }

    fn call_method(
        &self,
        service: &str,
        method: &ClientMethod,
        name: &str,
        arguments: &[&dyn Data],
    ) -> Self::Output {
        let watch = Endpoint::<R>::call(self, service, method.kind, name, arguments)?;
        Ok(HarnessWatch { declaration: method.declaration(), ..watch })
    }
}

/// A blocking iterator over the results of a query. It continues after an error, and ends when it
/// or its client is closed. Dropping it closes it.
pub struct Watch<R> {
    closer: Closer,
    read: fn(Reply) -> Result<R>,
    /// It outlives a dropped future, because the library gives each result only once.
    step: Option<Call<Reply>>,
    index: u64,
    _client: Client, // keeps the session open
}

/// Closes a [`Watch`], also while another thread or task waits for it.
#[derive(Clone)]
pub struct Closer {
    shared: Arc<Shared>,
    number: u64,
    is_closed: Arc<AtomicBool>,
}

impl Closer {
    /// It is idempotent.
    pub fn close(&self) {
        self.is_closed.store(true, Ordering::SeqCst);
        unsafe { raftcs_client_unwatch(self.shared.client, self.number) };
    }
}

impl Watch<Reply> {
    /// Watches a query that is given as for [`Client::query`].
    pub fn untyped(client: &Client, service: &str, query: &[u8]) -> Result<Self> {
        Watch::open(client, service, query, Ok, None)
    }
}

impl<R> Watch<R> {
    fn open(
        client: &Client,
        service: &str,
        query: &[u8],
        read: fn(Reply) -> Result<R>,
        declaration: Option<&'static CStr>,
    ) -> Result<Self> {
        let operation = client.operation(true, service, declaration)?;
        let (shared, mut number) = (client.shared().clone(), 0);
        check(unsafe {
            raftcs_client_watch(
                shared.client,
                operation.service.as_ptr(),
                query.as_ptr(),
                query.len(),
                &sys::CallOptions { flags: client.watch_flags, ..operation.options() },
                &mut number,
            )
        })?;
        let closer = Closer { shared, number, is_closed: Arc::default() };
        Ok(Watch { closer, read, step: None, index: 0, _client: client.clone() })
    }

    /// As `next`, with `ERR_TIMED_OUT` if there is no new result in time. Allow for a round trip.
    pub fn next_timeout(&mut self, timeout: Duration) -> Option<Result<R>> {
        // A step that a dropped future has left has no timeout of its own.
        let end = self.step.as_ref().and_then(|_| Instant::now().checked_add(timeout));
        let timeout_ms = timeout.as_millis().clamp(1, 1 << 40) as i64;
        block_until(end, Next { watch: self, timeout_ms })
            .unwrap_or_else(|| Some(Err(Error::refusal(sys::ERR_TIMED_OUT, ""))))
    }

    /// As `next`, for any runtime. Dropping the future loses no result.
    pub async fn next_async(&mut self) -> Option<Result<R>> {
        Next { watch: self, timeout_ms: NO_TIMEOUT }.await
    }

    /// For a `Stream`: `futures::stream::poll_fn(move |context| watch.poll_next(context))`.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<R>>> {
        self.poll_step(context, NO_TIMEOUT)
    }

    /// The log index of the last result or refusal.
    pub fn index(&self) -> u64 {
        self.index
    }

    pub fn closer(&self) -> Closer {
        self.closer.clone()
    }

    fn begin_step(&self, timeout_ms: i64) -> Call<Reply> {
        let Closer { shared, number, .. } = &self.closer;
        let slot = Arc::<Slot>::default();
        let (tag, mut state) = (Arc::into_raw(slot.clone()), slot.state());
        let status = unsafe {
            raftcs_client_watch_next(
                shared.client,
                *number,
                tag as u64,
                timeout_ms,
                &mut state.op_id,
            )
        };
        drop(state);
        if let Err(error) = check(status) {
            unsafe { Arc::from_raw(tag) }.end(Err(error), Kept::none()); // no event will follow
        }
        Call { shared: shared.clone(), slot, read: Ok, since: 1 }
    }

    fn poll_step(&mut self, context: &mut Context<'_>, timeout_ms: i64) -> Poll<Option<Result<R>>> {
        let mut step = self.step.take().unwrap_or_else(|| self.begin_step(timeout_ms));
        match Pin::new(&mut step).poll(context) {
            _ if self.closer.is_closed.load(Ordering::SeqCst) => Poll::Ready(None),
            Poll::Pending => {
                self.step = Some(step);
                Poll::Pending
            }
            Poll::Ready(Ok(reply)) => {
                self.index = reply.index;
                Poll::Ready(Some((self.read)(reply)))
            }
            Poll::Ready(Err(error)) if error.status == sys::ERR_CLOSED => Poll::Ready(None),
            Poll::Ready(Err(error)) => Poll::Ready(Some(Err(error))),
        }
    }
}

impl<R> Iterator for Watch<R> {
    type Item = Result<R>;

    fn next(&mut self) -> Option<Result<R>> {
        crate::block_on(self.next_async())
    }
}

impl<R> Drop for Watch<R> {
    fn drop(&mut self) {
        self.closer.close();
    }
}

struct Next<'a, R> {
    watch: &'a mut Watch<R>,
    timeout_ms: i64,
}

impl<R> Future for Next<'_, R> {
    type Output = Option<Result<R>>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Next { watch, timeout_ms } = self.get_mut();
        watch.poll_step(context, *timeout_ms)
    }
}

/// A watch in a [`Harness`]. It never waits: `next` gives None until the result changes.
pub struct HarnessWatch<R> {
    harness: Harness,
    query: Vec<u8>,
    declaration: Option<&'static CStr>,
    state: u64,
    result: PhantomData<fn() -> R>,
}

impl<R: Data> Iterator for HarnessWatch<R> {
    type Item = Result<R>;

    fn next(&mut self) -> Option<Result<R>> {
        match self.harness.watch_next(&mut self.state, &self.query, self.declaration) {
            Err(error) if error.status == sys::ERR_TIMED_OUT => None,
            reply => Some(reply.and_then(read_reply::<R, true>)),
        }
    }
}
