//! The services' pushes to this client.
//!
//! The library learns which push the application has and when it asks for the next, and then
//! acknowledges. Push ids restart in each session, so an id of an older session is not passed on.

use crate::{sys, Reply, Result};
use std::collections::VecDeque;
use std::fmt;
use std::os::raw::c_void;
use std::panic::RefUnwindSafe;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, Waker};

/// A push from a service to this client.
#[derive(Clone, Debug)]
pub struct Request {
    pub id: u64,
    pub data: Vec<u8>,
    session: u64,
    hold: Option<Arc<Hold>>,
}

/// The client that an inbox belongs to. Its handle is valid for as long as it lives.
pub(crate) trait InboxOwner: Send + Sync + RefUnwindSafe {
    fn inbox(&self) -> &Inbox;
    fn handle(&self) -> *mut c_void;
}

/// Keeps a push unacknowledged until it is dropped, or until the task that took it asks again.
struct Hold {
    owner: Weak<dyn InboxOwner>,
    id: u64,
    session: u64,
}

// Rust 1.63 cannot derive this, because it prints a `Weak` only if it can print the value.
impl fmt::Debug for Hold {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Hold").finish_non_exhaustive()
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        if let Some(owner) = self.owner.upgrade() {
            let is_this = |held: &Held| held.session == self.session && held.id == self.id;
            owner.inbox().release(owner.handle(), is_this);
        }
    }
}

struct Held {
    task: Waker,
    id: u64,
    session: u64,
}

/// Holds a reader's latest push if the reader gets only its decoded form. A clone is a new reader.
#[derive(Default)]
pub(crate) struct Latest(Mutex<Option<Request>>);

impl Latest {
    pub fn set(&self, request: Option<Request>) {
        let previous = std::mem::replace(&mut *self.0.lock().unwrap(), request);
        drop(previous); // after the lock
    }
}

impl Clone for Latest {
    fn clone(&self) -> Latest {
        Latest::default()
    }
}

impl Request {
    /// A push that no session has delivered, and that needs no acknowledgement.
    pub(crate) fn local(data: Vec<u8>) -> Request {
        Request { id: 0, data, session: u64::MAX, hold: None }
    }
}

#[derive(Default)]
struct Content {
    items: VecDeque<Result<Request>>,
    readers: Vec<Waker>,
    held: Vec<Held>,
    session: u64, // the number of lost sessions
    is_closed: bool,
}

#[derive(Default)]
pub(crate) struct Inbox {
    content: Mutex<Content>,
}

impl Inbox {
    pub fn put(&self, id: u64, data: Vec<u8>) {
        self.change(|content| {
            let session = content.session;
            content.items.push_back(Ok(Request { id, data, session, hold: None }));
        });
    }

    pub fn lose(&self, error: Result<Reply>) {
        self.change(|content| {
            content.session += 1;
            content.items.extend(error.err().map(Err));
        });
    }

    /// How many sessions were lost.
    pub fn losses(&self) -> u64 {
        self.content.lock().unwrap().session
    }

    pub fn close(&self) {
        self.change(|content| content.is_closed = true);
    }

    fn change(&self, change: impl FnOnce(&mut Content)) {
        let mut content = self.content.lock().unwrap();
        change(&mut content);
        let readers = std::mem::take(&mut content.readers);
        drop(content); // before the wakers' code runs
        readers.into_iter().for_each(Waker::wake);
    }

    pub fn ack(&self, client: *mut c_void, request: &Request) {
        let content = self.content.lock().unwrap();
        if request.session == content.session {
            unsafe { sys::raftcs_client_ack(client, request.id) };
        }
    }

    fn release(&self, client: *mut c_void, matches: impl Fn(&Held) -> bool) {
        let mut content = self.content.lock().unwrap();
        let held = content.held.iter().position(matches).map(|at| content.held.swap_remove(at));
        if let Some(held) = held.as_ref().filter(|held| held.session == content.session) {
            unsafe { sys::raftcs_client_hold_push(client, held.id, 0) };
        }
        drop(content); // before the waker's code runs
    }

    pub fn poll<Owner: InboxOwner + 'static>(
        &self,
        owner: &Arc<Owner>,
        context: &Context,
    ) -> Poll<Result<Option<Request>>> {
        let client = owner.handle();
        let task = context.waker().clone(); // an original may compare unequal to its clones
        self.release(client, |held| held.task.will_wake(&task));
        let mut content = self.content.lock().unwrap();
        unsafe { sys::raftcs_client_set_current_push(client, 0) };
        if content.is_closed {
            return Poll::Ready(Ok(None));
        }
        match content.items.pop_front() {
            Some(Ok(mut request)) if request.session == content.session => {
                let Request { id, session, .. } = request;
                unsafe { sys::raftcs_client_hold_push(client, id, 1) };
                unsafe { sys::raftcs_client_set_current_push(client, id) };
                content.held.push(Held { task, id, session });
                let owner: Weak<Owner> = Arc::downgrade(owner);
                request.hold = Some(Arc::new(Hold { owner, id, session }));
                Poll::Ready(Ok(Some(request)))
            }
            Some(item) => Poll::Ready(item.map(Some)),
            None => {
                let waker = context.waker();
                if !content.readers.iter().any(|reader| reader.will_wake(waker)) {
                    content.readers.push(waker.clone());
                }
                Poll::Pending
            }
        }
    }
}
