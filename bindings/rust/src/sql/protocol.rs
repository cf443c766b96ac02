//! The library's object that has the rules of transactions: it says what is to be sent, and what
//! the answer means. This only makes it safe to call.

use crate::error::{check, text_of};
use crate::sql::{sys, Error, Result};
use crate::{Outcome, Reply};
use std::ffi::CString;
use std::mem::{size_of, zeroed};
use std::os::raw::c_void;
use std::ptr::{null, null_mut};
use std::time::Duration;

pub(crate) struct Protocol {
    handle: *mut c_void,
    /// What the last call has said. Its pointers are of `handle`, and hold until the next call.
    turn: sys::SqlTurn,
}

// One thread at a time may call the library with it, and each call needs `&mut`.
unsafe impl Send for Protocol {}
unsafe impl Sync for Protocol {}

/// To be sent.
pub(crate) struct Message<'a> {
    pub is_query: bool,
    pub data: &'a [u8],
    /// Before that.
    pub pause: Duration,
    /// What must be equal when a name comes again. None: it can have no name.
    pub same: Option<&'a [u8]>,
}

/// The results of all statements, one behind the other.
pub(crate) struct Results<'a> {
    pub data: &'a [u8],
    pub count: u32,
    /// The first one's number; the others follow.
    pub number: u64,
}

impl Protocol {
    pub fn new() -> Result<Protocol> {
        let mut handle = null_mut();
        check(unsafe { sys::raftcs_sql_protocol_create(null(), &mut handle) })?;
        let mut turn: sys::SqlTurn = unsafe { zeroed() };
        turn.struct_size = size_of::<sys::SqlTurn>() as u32;
        Ok(Protocol { handle, turn })
    }

    pub fn run(&mut self, statements: &[u8]) -> Result<()> {
        let (data, length) = (statements.as_ptr().cast(), statements.len());
        Ok(check(unsafe {
            sys::raftcs_sql_protocol_run(self.handle, data, length, &mut self.turn)
        })?)
    }

    /// Asks for the next part of a large result.
    pub fn more(&mut self, result: u64) -> Result<()> {
        Ok(check(unsafe { sys::raftcs_sql_protocol_more(self.handle, result, &mut self.turn) })?)
    }

    /// None: it is done.
    pub fn message(&self) -> Option<Message<'_>> {
        if self.turn.next == sys::SQL_NEXT_DONE {
            return None;
        }
        let pause = Duration::from_millis(self.turn.wait_ms.max(0) as u64);
        let is_query = self.turn.next == sys::SQL_NEXT_QUERY;
        Some(Message { is_query, data: self.data(), pause, same: self.same() })
    }

    /// Of the last message.
    pub fn answer(&mut self, reply: crate::Result<Reply>) -> Result<()> {
        let end = End::of(reply, self.turn.next == sys::SQL_NEXT_QUERY);
        Ok(check(unsafe {
            sys::raftcs_sql_protocol_answer(
                self.handle,
                end.status,
                end.outcome,
                end.app_code,
                end.data.as_ptr().cast(),
                end.data.len(),
                end.text.as_ptr(),
                &mut self.turn,
            )
        })?)
    }

    /// When there is no further message.
    pub fn results(&self) -> Result<Results<'_>> {
        let turn = &self.turn;
        match turn.code {
            sys::SQL_OK => {
                Ok(Results { data: self.data(), count: turn.count, number: turn.result })
            }
            code => Err(refusal(code, turn.outcome, turn.statement as usize, text_of(turn.text))),
        }
    }

    /// The connection's last row id.
    pub fn last_id(&self) -> i64 {
        self.turn.last_id
    }

    pub fn in_transaction(&self) -> bool {
        self.turn.in_transaction != 0
    }

    /// What the program has looked at: so many rows of a result, and flags of what else.
    pub fn saw(&mut self, result: u64, rows: u64, flags: i32) {
        // It fails only without a handle.
        unsafe { sys::raftcs_sql_protocol_saw(self.handle, result, rows, flags as u32) };
    }

    fn same(&self) -> Option<&[u8]> {
        let turn = &self.turn;
        (!turn.same.is_null())
            .then(|| unsafe { std::slice::from_raw_parts(turn.same.cast(), turn.same_len) })
    }

    fn data(&self) -> &[u8] {
        if self.turn.data_len == 0 {
            return &[];
        }
        unsafe { std::slice::from_raw_parts(self.turn.data.cast(), self.turn.data_len) }
    }
}

/// How a message has ended, as the library is told.
pub(crate) struct End {
    pub status: i32,
    pub outcome: i32,
    pub app_code: i32,
    pub data: Vec<u8>,
    pub text: CString,
}

impl End {
    pub fn of(reply: crate::Result<Reply>, is_query: bool) -> End {
        let done = if is_query { Outcome::None } else { Outcome::Applied };
        let (status, outcome, app_code, data, text) = match reply {
            Ok(reply) => (crate::sys::OK, done, reply.app_code, reply.data, String::new()),
            Err(error) => (error.status, error.outcome, error.app_code, Vec::new(), error.text),
        };
        let text = CString::new(text).unwrap_or_default();
        End { status, outcome: outcome.number(), app_code, data, text }
    }
}

/// What a code of the library means, where those of raftcs are below 0.
pub(crate) fn refusal(code: i32, outcome: i32, statement: usize, text: String) -> Error {
    if code == sys::SQL_CONFLICT {
        return Error::Conflict;
    }
    if code > 0 {
        return Error::Sqlite { code, statement, text };
    }
    let outcome = Outcome::of(outcome);
    let retry_after = Duration::ZERO;
    Error::Client(crate::Error { status: code, outcome, text, retry_after, app_code: 0 })
}

impl Drop for Protocol {
    fn drop(&mut self) {
        unsafe { sys::raftcs_sql_protocol_destroy(self.handle) };
    }
}

/// The kind of the first statement, and whether any statement changes something.
pub(crate) fn changes_of(sql: &str) -> (i32, bool) {
    let is_change = |text: &sys::SqlText| text.text_len > 0 && text.kind == sys::SQL_KIND_COMMAND;
    let first = first_statement(sql.as_bytes());
    let (mut next, mut rest) = (first, sql.as_bytes());
    while next.text_len > 0 && !is_change(&next) {
        rest = &rest[next.behind..];
        next = first_statement(rest);
    }
    (first.kind, is_change(&next))
}

fn first_statement(sql: &[u8]) -> sys::SqlText {
    let mut first: sys::SqlText = unsafe { zeroed() };
    first.struct_size = size_of::<sys::SqlText>() as u32;
    unsafe { sys::raftcs_sql_first_statement(sql.as_ptr().cast(), sql.len(), &mut first) };
    first
}
