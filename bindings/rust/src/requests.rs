//! The services' pushes to this client.
//!
//! A push is acknowledged when the application reads it, so the server stops sending if nothing
//! reads. Push ids restart in each session, so an acknowledgement for an older session is dropped.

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

pub(crate) struct Inbox {
    content: Mutex<Content>,
    leaves_acks: bool, // the application acknowledges pushes itself
}

impl Inbox {
    pub fn new(leaves_acks: bool) -> Inbox {
        Inbox { content: Mutex::default(), leaves_acks }
    }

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
        self.content.lock().unwrap().ack(client, request);
    }

    pub fn poll(&self, client: *mut c_void, context: &Context) -> Poll<Result<Option<Request>>> {
        let mut content = self.content.lock().unwrap();
        if content.is_closed {
            return Poll::Ready(Ok(None));
        }
        match content.items.pop_front() {
            Some(item) => {
                if let (Ok(request), false) = (&item, self.leaves_acks) {
                    content.ack(client, request);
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

impl Content {
    fn ack(&self, client: *mut c_void, request: &Request) {
        if request.session == self.session {
            unsafe { sys::raftcs_client_ack(client, request.id) };
        }
    }
}
