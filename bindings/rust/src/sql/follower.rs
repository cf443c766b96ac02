//! The changes of tables as others commit them, as a stream. The library knows where a follower is
//! among them, and says what is to be sent; here it is sent, in a session of its own.

use crate::call::block_until;
use crate::error::{check, text_of};
use crate::msgpack::{pack_bytes, STR};
use crate::sql::params::pack_count;
use crate::sql::pause::{pause, Pause};
use crate::sql::protocol::{refusal, End};
use crate::sql::{sys, Change, Error, Result};
use crate::{block_on, status, Client, Outcome, Reply};
use std::collections::VecDeque;
use std::ffi::CString;
use std::future::Future;
use std::mem::{size_of, zeroed};
use std::os::raw::c_void;
use std::pin::Pin;
use std::ptr::null_mut;
use std::task::{Context, Poll};
use std::thread;
use std::time::{Duration, Instant};

/// The committed changes of tables, each once and in order. Read them with
/// [`next_change`](Follower::next_change), or as an iterator, which blocks.
pub struct Follower {
    place: Place,
    client: Client,
    service: String,
    failure: Option<crate::Error>, // of the last message
    ready: VecDeque<Change>,
    alarm: Pause,
}

impl Follower {
    /// One that misses nothing from now on. `since`: -1 is now.
    pub(crate) async fn begin(
        client: &Client,
        service: &str,
        tables: &[&str],
        since: i64,
    ) -> Result<Follower> {
        let place = Place::new(service, tables, since)?;
        let mut follower = Follower {
            place,
            client: client.companion()?,
            service: service.to_owned(),
            failure: None,
            ready: VecDeque::new(),
            alarm: Pause::new(Duration::ZERO),
        };
        while !follower.place.has_begun {
            follower.step().await?;
            if let Some(error) = follower.failure.take() {
                return Err(error.into());
            }
        }
        // Who reads has waited for a change anyway.
        follower.client = follower.client.with_timeout(Duration::MAX);
        Ok(follower)
    }

    /// Waits for the next change. Dropping this future loses none.
    pub async fn next_change(&mut self) -> Result<Change> {
        loop {
            if let Some(change) = self.ready.pop_front() {
                self.place.version = change.version;
                return Ok(change);
            }
            self.step().await?;
        }
    }

    /// Blocks this thread until the next change; None: there was none in time.
    pub fn next_within(&mut self, timeout: Duration) -> Result<Option<Change>> {
        block_until(Some(Instant::now() + timeout), self.next_change()).transpose()
    }

    /// Where to go on later.
    pub fn version(&self) -> i64 {
        self.place.version
    }

    /// Does what the library says next.
    async fn step(&mut self) -> Result<()> {
        match self.place.next()? {
            Step::Changes(packed) => {
                self.ready = Change::read_all(packed).ok_or_else(|| {
                    crate::Error::refusal(crate::sys::ERR_MALFORMED, "malformed change event")
                })?;
            }
            Step::Begun => {}
            Step::News(time) => {
                self.alarm.end = Instant::now() + time;
                let request = Box::pin(self.client.next_request());
                match (News { request, alarm: &mut self.alarm }).await {
                    Some(Ok(_)) => self.place.hear(),
                    Some(Err(_)) => self.reopen()?,
                    None => {}
                }
            }
            Step::Message { is_query, data, wait } => {
                pause(wait).await;
                let send = if is_query { Client::query } else { Client::submit };
                match send(&self.client, &self.service, data).await {
                    Err(error) if error.status == status::ERR_SESSION_EXPIRED => self.reopen()?,
                    reply => {
                        // What only asks changes nothing.
                        let reply = reply.map_err(|error| crate::Error {
                            outcome: Outcome::NotApplied,
                            ..error
                        });
                        self.failure = reply.as_ref().err().cloned();
                        self.place.answer(reply, is_query)?;
                    }
                }
            }
        }
        Ok(())
    }

    /// The service tells a session, and this one has ended.
    fn reopen(&mut self) -> Result<()> {
        self.place.lose();
        Ok(self.client.reopen()?)
    }
}

impl Iterator for Follower {
    type Item = Result<Change>;

    fn next(&mut self) -> Option<Result<Change>> {
        Some(block_on(self.next_change()))
    }
}

/// Nobody waits for the end of its session: there may be no server to hear of it.
impl Drop for Follower {
    fn drop(&mut self) {
        let client = self.client.clone();
        let _ = thread::Builder::new().spawn(move || client.close());
    }
}

/// A word of the service, or none before the alarm.
struct News<'f, F> {
    request: Pin<Box<F>>,
    alarm: &'f mut Pause,
}

impl<F: Future> Future for News<'_, F> {
    type Output = Option<F::Output>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.request.as_mut().poll(context) {
            Poll::Ready(request) => Poll::Ready(Some(request)),
            Poll::Pending => Pin::new(&mut *self.alarm).poll(context).map(|()| None),
        }
    }
}

/// The library's object that knows where a follower is. This only makes it safe to call.
struct Place {
    handle: *mut c_void,
    has_begun: bool,
    /// To go on from later.
    version: i64,
}

// One thread at a time may call the library with it, and each call needs `&mut`.
unsafe impl Send for Place {}
unsafe impl Sync for Place {}

enum Step<'a> {
    Changes(&'a [u8]),
    /// Whoever has begun need not wait for the next step.
    Begun,
    /// Wait at most so long for a word of the service.
    News(Duration),
    Message {
        is_query: bool,
        data: &'a [u8],
        wait: Duration,
    },
}

impl Place {
    fn new(service: &str, tables: &[&str], since: i64) -> Result<Place> {
        let mut packed = Vec::new();
        pack_count(&mut packed, 0x90, 0xdd, tables.len());
        tables.iter().for_each(|name| pack_bytes(&mut packed, STR, name.as_bytes()));
        let service = CString::new(service)
            .map_err(|_| Error::Value("the service name contains a NUL byte".into()))?;
        let (data, length) = (packed.as_ptr().cast(), packed.len());
        let mut handle = null_mut();
        check(unsafe {
            sys::raftcs_sql_follower_create(service.as_ptr(), data, length, since, &mut handle)
        })?;
        Ok(Place { handle, has_begun: false, version: since })
    }

    fn next(&mut self) -> Result<Step<'_>> {
        let mut step: sys::SqlFollowerStep = unsafe { zeroed() };
        step.struct_size = size_of::<sys::SqlFollowerStep>() as u32;
        check(unsafe { sys::raftcs_sql_follower_next(self.handle, &mut step) })?;
        let has_begun = !self.has_begun && step.has_begun != 0;
        self.has_begun = step.has_begun != 0;
        if step.next != sys::SQL_FOLLOWER_CHANGES {
            self.version = step.version; // else that of each change, when the program has it
        }
        let wait = Duration::from_millis(step.wait_ms.max(0) as u64);
        let data = match step.data_len {
            0 => &[][..],
            length => unsafe { std::slice::from_raw_parts(step.data.cast(), length) },
        };
        let is_query = step.next == sys::SQL_FOLLOWER_QUERY;
        match step.next {
            sys::SQL_FOLLOWER_CHANGES => Ok(Step::Changes(data)),
            sys::SQL_FOLLOWER_FAILED => {
                Err(refusal(step.code, step.outcome, 0, text_of(step.text)))
            }
            _ if has_begun => Ok(Step::Begun), // this one comes again
            sys::SQL_FOLLOWER_NEWS => Ok(Step::News(wait)),
            _ => Ok(Step::Message { is_query, data, wait }),
        }
    }

    fn answer(&mut self, reply: crate::Result<Reply>, is_query: bool) -> Result<()> {
        let end = End::of(reply, is_query);
        Ok(check(unsafe {
            sys::raftcs_sql_follower_answer(
                self.handle,
                end.status,
                end.outcome,
                end.app_code,
                end.data.as_ptr().cast(),
                end.data.len(),
                end.text.as_ptr(),
            )
        })?)
    }

    // Both fail only without a handle.

    /// There is something to read.
    fn hear(&mut self) {
        unsafe { sys::raftcs_sql_follower_heard(self.handle) };
    }

    /// The session was lost.
    fn lose(&mut self) {
        unsafe { sys::raftcs_sql_follower_lost(self.handle) };
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        unsafe { sys::raftcs_sql_follower_destroy(self.handle) };
    }
}
