//! Operations in flight, as futures that work with any runtime or none.

use crate::shared::Shared;
use crate::slot::{Reply, Slot};
use crate::{sys, Result};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

/// A command or query in flight. Await it, or [`wait`](Call::wait) for it. Dropping it early
/// cancels it, and leaves its outcome unknown.
#[must_use = "a call that is dropped is cancelled"]
pub struct Call<T> {
    pub(crate) shared: Arc<Shared>,
    pub(crate) slot: Arc<Slot>,
    pub(crate) read: fn(Reply) -> Result<T>,
    /// The behaviour version of the service that the command needs.
    pub(crate) since: i32,
}

impl<T> Call<T> {
    /// Blocks this thread until the end.
    pub fn wait(self) -> Result<T> {
        block_on(self)
    }

    /// Also returns the log index of the result, for
    /// [`with_min_index`](crate::Client::with_min_index).
    pub fn with_index(self) -> CallWithIndex<T> {
        CallWithIndex(self)
    }

    fn poll_with_index(&self, context: &mut Context<'_>) -> Poll<Result<(T, u64)>> {
        let mut state = self.slot.state();
        match state.result.take() {
            Some((result, _event)) => {
                let index = result.as_ref().map_or(0, |reply| reply.index);
                let read = result.and_then(self.read).map(|value| (value, index));
                Poll::Ready(read.map_err(|error| error.of_since(self.since)))
            }
            None => {
                state.waker = Some(context.waker().clone());
                Poll::Pending
            }
        }
    }
}

impl<T> Future for Call<T> {
    type Output = Result<T>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Result<T>> {
        self.poll_with_index(context).map_ok(|(value, _)| value)
    }
}

impl<T> Drop for Call<T> {
    fn drop(&mut self) {
        let mut state = self.slot.state();
        state.is_dropped = true;
        if state.op_id != 0 {
            unsafe { sys::raftcs_client_cancel(self.shared.client, state.op_id) };
        }
    }
}

/// A [`Call`] that gives its result and its log index.
#[must_use = "a call that is dropped is cancelled"]
pub struct CallWithIndex<T>(Call<T>);

impl<T> CallWithIndex<T> {
    /// Blocks this thread until the end.
    pub fn wait(self) -> Result<(T, u64)> {
        block_on(self)
    }
}

impl<T> Future for CallWithIndex<T> {
    type Output = Result<(T, u64)>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.poll_with_index(context)
    }
}

struct Parked(Thread);

impl Wake for Parked {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Runs a future on this thread until its end: for programs without a runtime.
pub fn block_on<F: Future>(future: F) -> F::Output {
    block_until(None, future).expect("future polled after completion")
}

/// Returns None and drops the future if it has not completed by `end`.
pub(crate) fn block_until<F: Future>(end: Option<Instant>, future: F) -> Option<F::Output> {
    // A thread keeps its waker, because a reader of pushes is recognized by it.
    fn new_waker() -> Waker {
        Waker::from(Arc::new(Parked(thread::current())))
    }
    thread_local!(static WAKER: Waker = new_waker());
    let waker = WAKER.try_with(Waker::clone).unwrap_or_else(|_| new_waker());
    let mut context = Context::from_waker(&waker);
    let mut future = Box::pin(future);
    loop {
        if let Poll::Ready(output) = future.as_mut().poll(&mut context) {
            return Some(output);
        }
        match end.map(|end| end.saturating_duration_since(Instant::now())) {
            None => thread::park(),
            Some(Duration::ZERO) => return None,
            Some(left) => thread::park_timeout(left),
        }
    }
}
