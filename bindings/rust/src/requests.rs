//! The services' pushes to this client.
//!
//! The library learns which push the application has and when it asks for the next, and then
//! acknowledges. Push ids restart in each session, so an id of an older session is not passed on.

use crate::{sys, Reply, Result};
use std::collections::VecDeque;
use std::os::raw::c_void;
use std::sync::Mutex;
use std::task::{Context, Poll, Waker};

/// A push from a service to this client.
#[derive(Clone, Debug)]
pub struct Request {
    pub id: u64,
    pub data: Vec<u8>,
    session: u64,
}

impl Request {
    /// A push that no session has delivered, and that needs no acknowledgement.
    pub(crate) fn local(data: Vec<u8>) -> Request {
        Request { id: 0, data, session: u64::MAX }
    }
}

#[derive(Default)]
struct Content {
    items: VecDeque<Result<Request>>,
    readers: Vec<Waker>,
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
            content.items.push_back(Ok(Request { id, data, session }));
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

    pub fn poll(&self, client: *mut c_void, context: &Context) -> Poll<Result<Option<Request>>> {
        let mut content = self.content.lock().unwrap();
        unsafe { sys::raftcs_client_set_current_push(client, 0) };
        if content.is_closed {
            return Poll::Ready(Ok(None));
        }
        match content.items.pop_front() {
            Some(item) => {
                if let Some(request) = item.as_ref().ok().filter(|r| r.session == content.session) {
                    unsafe { sys::raftcs_client_set_current_push(client, request.id) };
                }
                Poll::Ready(item.map(Some))
            }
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
