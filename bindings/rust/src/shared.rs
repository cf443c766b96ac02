//! The library's client. One thread takes its events, in batches, and wakes the waiting tasks.

use crate::error::{check, text_of};
use crate::requests::{Inbox, InboxOwner};
use crate::slot::{Kept, Reply, Slot};
use crate::{sys, Error, Outcome, Result};
use std::cell::Cell;
use std::collections::VecDeque;
use std::ffi::{CStr, CString};
use std::mem::replace;
use std::os::raw::{c_char, c_void};
use std::ptr::{null, null_mut};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

const BATCH: usize = 256;
const CALL_ON_CALLER: u32 = 1;
const BUSY: std::result::Result<(), i32> = Err(sys::ERR_BUSY);

thread_local!(static IS_PUMP: Cell<bool> = Cell::new(false));

pub(crate) struct Operation {
    pub slot: Arc<Slot>,
    pub is_query: bool,
    pub service: CString,
    pub name: Option<CString>,
    pub same: Option<Vec<u8>>,
    pub timeout_ms: i64,
    pub consistency: i32,
    pub max_age_ms: i64,
    pub min_index: u64,
    pub declaration: Option<&'static CStr>,
}

impl Operation {
    /// Explains a refused idempotency key, because the library gives only a status.
    fn refusal(&self, status: i32) -> Error {
        let text = match (status, self.name.as_ref().map(|name| name.as_bytes().len())) {
            (sys::ERR_INVALID_ARGUMENT, Some(0 | 129..)) => {
                "an idempotency key has 1 to 128 bytes; replace a longer one with its hash in hex"
            }
            _ => "",
        };
        Error::refusal(status, text)
    }

    pub fn options(&self) -> sys::CallOptions {
        sys::CallOptions {
            struct_size: std::mem::size_of::<sys::CallOptions>() as u32,
            flags: 0,
            timeout_ms: self.timeout_ms,
            consistency: self.consistency,
            reserved: 0,
            name: self.name.as_ref().map_or_else(null, |name| name.as_ptr()),
            same: self.same.as_ref().map_or_else(null, |same| same.as_ptr().cast()),
            same_len: self.same.as_ref().map_or(0, Vec::len),
            max_age_ms: self.max_age_ms,
            min_index: self.min_index,
            declaration: self.declaration.map_or_else(null, CStr::as_ptr),
            user: null(),
            r#type: null(),
        }
    }
}

/// The library's client, which lives as long as any call that it may complete.
pub(crate) struct Shared {
    pub queue: *mut c_void,
    pub client: *mut c_void,
    pub timeout_ms: i64, // the setting client.request.timeout_ms
    waiting: Mutex<VecDeque<(Operation, Vec<u8>)>>, // queued until a slot is free
    pub inbox: Inbox,
    pub trouble: Mutex<String>, // why there is no session yet
    is_closed: Mutex<bool>,
    closed: Condvar,
}

// Every function of the library may be called from any thread.
unsafe impl Send for Shared {}
unsafe impl Sync for Shared {}

impl Drop for Shared {
    fn drop(&mut self) {
        unsafe {
            sys::raftcs_client_destroy(self.client);
            sys::raftcs_queue_destroy(self.queue);
        }
    }
}

impl InboxOwner for Shared {
    fn inbox(&self) -> &Inbox {
        &self.inbox
    }

    fn handle(&self) -> *mut c_void {
        self.client
    }
}

impl Shared {
    /// Creates the queue. The caller creates `client`.
    pub fn new() -> Result<Shared> {
        let mut shared = Shared {
            queue: null_mut(),
            client: null_mut(),
            timeout_ms: 0,
            waiting: Mutex::default(),
            inbox: Inbox::default(),
            trouble: Mutex::default(),
            is_closed: Mutex::default(),
            closed: Condvar::new(),
        };
        let options = sys::QueueOptions {
            struct_size: std::mem::size_of::<sys::QueueOptions>() as u32,
            flags: (sys::QUEUE_GIVEN_WHEN_DESTROYED | sys::QUEUE_BUFFERS_PUSHES) as u32,
        };
        check(unsafe { sys::raftcs_queue_create(&options, &mut shared.queue) })?;
        Ok(shared)
    }

    /// Runs a query on this thread. If that is not possible, it begins the query as usual.
    pub fn query_here(&self, mut query: Operation, payload: &[u8]) {
        let options = sys::CallOptions { flags: CALL_ON_CALLER, ..query.options() };
        let (began, mut event) = (Instant::now(), Kept::none());
        let (service, data, len) = (query.service.as_ptr(), payload.as_ptr().cast(), payload.len());
        let status = unsafe {
            sys::raftcs_client_query_wait(self.client, service, data, len, &options, &mut event.0)
        };
        if status == sys::OK {
            return query.slot.end(result_of(&info_of(event.0)), Kept::none());
        }
        // It may have waited for a read index, and that counts towards the timeout.
        let timeout_ms = if query.timeout_ms != 0 { query.timeout_ms } else { self.timeout_ms };
        if timeout_ms > 0 {
            query.timeout_ms = (timeout_ms - began.elapsed().as_millis() as i64).max(1);
        }
        self.start(query, payload);
    }

    /// Begins an operation, or queues it until there is room.
    pub fn start(&self, operation: Operation, payload: &[u8]) {
        let mut waiting = self.waiting.lock().unwrap();
        let begun = if waiting.is_empty() { self.begin(&operation, payload) } else { BUSY };
        match begun {
            Ok(()) => {}
            BUSY => waiting.push_back((operation, payload.to_owned())),
            Err(status) => operation.slot.end(Err(operation.refusal(status)), Kept::none()),
        }
    }

    /// Returns BUSY if too many operations are in flight.
    fn begin(&self, operation: &Operation, payload: &[u8]) -> std::result::Result<(), i32> {
        let mut state = operation.slot.state();
        if state.is_dropped {
            return Ok(());
        }
        let options = operation.options();
        let start =
            if operation.is_query { sys::raftcs_client_query } else { sys::raftcs_client_submit };
        let tag = Arc::into_raw(operation.slot.clone());
        let status = unsafe {
            start(
                self.client,
                operation.service.as_ptr(),
                tag as u64,
                payload.as_ptr().cast(),
                payload.len(),
                &options,
                &mut state.op_id,
            )
        };
        if status == sys::OK {
            return Ok(());
        }
        drop(unsafe { Arc::from_raw(tag) }); // no event will release it
        Err(status)
    }

    /// Starts as many queued operations as the library accepts.
    fn begin_waiting(&self) {
        let mut refused = Vec::new();
        let mut waiting = self.waiting.lock().unwrap();
        while let Some((operation, payload)) = waiting.front() {
            match self.begin(operation, payload) {
                Ok(()) => {}
                BUSY => break,
                Err(status) => refused.push((operation.slot.clone(), operation.refusal(status))),
            }
            waiting.pop_front();
        }
        drop(waiting); // before the wakers' code runs
        for (slot, error) in refused {
            slot.end(Err(error), Kept::none());
        }
    }

    /// Takes events until CLOSED, which is the last one.
    pub fn pump(&self) {
        IS_PUMP.with(|is_pump| is_pump.set(true));
        let mut events = [null_mut(); BATCH];
        let mut is_open = true;
        while is_open {
            let mut count = 0;
            let out = events.as_mut_ptr();
            unsafe { sys::raftcs_queue_next_batch(self.queue, -1, out, BATCH, &mut count) };
            for event in &mut events[..count] {
                let info = info_of(*event);
                self.on_event(&info, event);
                is_open = is_open && info.kind != sys::EVENT_CLOSED;
            }
            unsafe { sys::raftcs_event_destroy_batch(events.as_ptr(), count) };
            self.begin_waiting();
        }
        self.inbox.close();
        *self.is_closed.lock().unwrap() = true;
        self.closed.notify_all();
    }

    fn on_event(&self, event: &sys::EventInfo, handle: &mut *mut c_void) {
        match event.kind {
            sys::EVENT_REPLY | sys::EVENT_QUERY_REPLY => {
                let slot = unsafe { Arc::from_raw(event.tag as *const Slot) };
                let is_command = event.kind == sys::EVENT_REPLY;
                let kept = if is_command { replace(handle, null_mut()) } else { null_mut() };
                slot.end(result_of(event), Kept(kept));
            }
            sys::EVENT_SERVER_REQUEST => self.inbox.put(event.op_id, bytes_of(event)),
            sys::EVENT_CLIENT_STATE => *self.trouble.lock().unwrap() = text_of(event.text),
            sys::EVENT_SESSION_LOST => self.inbox.lose(result_of(event)),
            _ => {}
        }
    }

    pub fn close(&self, keep_session: i32) {
        unsafe { sys::raftcs_client_close(self.client, keep_session) };
        if IS_PUMP.with(Cell::get) {
            return; // a waker dropped the last client; this thread handles CLOSED later
        }
        let mut is_closed = self.is_closed.lock().unwrap();
        while !*is_closed {
            is_closed = self.closed.wait(is_closed).unwrap();
        }
    }
}

fn info_of(event: *mut c_void) -> sys::EventInfo {
    let mut info: sys::EventInfo = unsafe { std::mem::zeroed() };
    info.struct_size = std::mem::size_of_val(&info) as u32;
    unsafe { sys::raftcs_event_info(event, &mut info) };
    info
}

fn bytes_of(event: &sys::EventInfo) -> Vec<u8> {
    if event.data_len == 0 {
        return Vec::new();
    }
    unsafe { std::slice::from_raw_parts(event.data.cast::<u8>(), event.data_len) }.to_vec()
}

fn result_of(event: &sys::EventInfo) -> Result<Reply> {
    if event.status == sys::OK {
        return Ok(Reply { data: bytes_of(event), app_code: event.app_code, index: event.index });
    }
    Err(Error {
        status: event.status,
        outcome: Outcome::of(event.outcome),
        text: text_of(event.text as *const c_char),
        retry_after: Duration::from_millis(event.retry_after_ms as u64),
        app_code: event.app_code,
    })
}
