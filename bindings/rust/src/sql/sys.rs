// Made by bindings/gen/generate.py from raftcs_sql.h: do not edit.

use std::os::raw::{c_char, c_void};

pub const SQL_OK: i32 = 0;
pub const SQL_ERROR: i32 = 1;
pub const SQL_ABORT: i32 = 4;
pub const SQL_BUSY: i32 = 5;
pub const SQL_NOMEM: i32 = 7;
pub const SQL_INTERRUPT: i32 = 9;
pub const SQL_TOOBIG: i32 = 18;
pub const SQL_CONSTRAINT: i32 = 19;
pub const SQL_MISMATCH: i32 = 20;
pub const SQL_MISUSE: i32 = 21;
pub const SQL_RANGE: i32 = 25;
pub const SQL_ROW: i32 = 100;
pub const SQL_DONE: i32 = 101;
pub const SQL_CONFLICT: i32 = 517;
pub const SQL_INTEGER: i32 = 1;
pub const SQL_FLOAT: i32 = 2;
pub const SQL_TEXT: i32 = 3;
pub const SQL_BLOB: i32 = 4;
pub const SQL_NULL: i32 = 5;
pub const SQL_CHANGE_NONE: i32 = 0;
pub const SQL_CHANGE_INSERT: i32 = 1;
pub const SQL_CHANGE_UPDATE: i32 = 2;
pub const SQL_CHANGE_DELETE: i32 = 3;
pub const SQL_CHANGE_LOST: i32 = 4;
pub const SQL_NEXT_DONE: i32 = 0;
pub const SQL_NEXT_COMMAND: i32 = 1;
pub const SQL_NEXT_QUERY: i32 = 2;
pub const SQL_SAW_END: i32 = 1;
pub const SQL_SAW_LAST_ID: i32 = 2;
pub const SQL_SAW_CHANGES: i32 = 4;
pub const SQL_SAW_ENOUGH: i32 = 8;
pub const SQL_SAW_CHANGES_LATER: i32 = 16;
pub const SQL_SAW_LAST_ID_LATER: i32 = 32;
pub const SQL_SAW_BATCH: i32 = 64;
pub const SQL_MODE_ATOMIC: i32 = 0;
pub const SQL_MODE_PARTIAL: i32 = 1;
pub const SQL_MODE_DEFERRED: i32 = 2;
pub const SQL_MODE_IMPLICIT: i32 = 3;
pub const SQL_MODE_PEEK: i32 = 4;
pub const SQL_FOLLOWER_COMMAND: i32 = 1;
pub const SQL_FOLLOWER_QUERY: i32 = 2;
pub const SQL_FOLLOWER_NEWS: i32 = 3;
pub const SQL_FOLLOWER_CHANGES: i32 = 4;
pub const SQL_FOLLOWER_FAILED: i32 = 5;
pub const SQL_KIND_COMMAND: i32 = 0;
pub const SQL_KIND_QUERY: i32 = 1;
pub const SQL_KIND_SETTING: i32 = 2;
pub const SQL_KIND_BEGIN: i32 = 3;
pub const SQL_KIND_BEGIN_LOCKED: i32 = 4;
pub const SQL_KIND_COMMIT: i32 = 5;
pub const SQL_KIND_ROLLBACK: i32 = 6;
pub const SQL_KIND_SAVEPOINT: i32 = 7;
pub const SQL_KIND_RELEASE: i32 = 8;
pub const SQL_KIND_ROLLBACK_TO: i32 = 9;

#[repr(C)]
#[derive(Clone, Copy)]
pub struct SqlChange {
    pub struct_size: u32,
    pub kind: i32,
    pub table: *const c_char,
    pub version: i64,
    pub last: i64,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct SqlProtocolOptions {
    pub struct_size: u32,
    pub flags: u32,
    pub lock_wait_ms: i64,
    pub lock_hold_ms: i64,
    pub like: *const c_void,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct SqlTurn {
    pub struct_size: u32,
    pub next: i32,
    pub data: *const c_void,
    pub data_len: usize,
    pub wait_ms: i32,
    pub code: i32,
    pub outcome: i32,
    pub statement: u32,
    pub text: *const c_char,
    pub result: u64,
    pub count: u32,
    pub in_transaction: i32,
    pub same: *const c_void,
    pub same_len: usize,
    pub script_changes: i64,
    pub total_changes: i64,
    pub last_id: i64,
    pub first_with_id: u64,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct SqlFollowerStep {
    pub struct_size: u32,
    pub next: i32,
    pub data: *const c_void,
    pub data_len: usize,
    pub wait_ms: i64,
    pub version: i64,
    pub has_begun: i32,
    pub code: i32,
    pub outcome: i32,
    pub reserved: i32,
    pub text: *const c_char,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct SqlText {
    pub struct_size: u32,
    pub kind: i32,
    pub text: *const c_char,
    pub text_len: usize,
    pub name: *const c_char,
    pub name_len: usize,
    pub behind: usize,
    pub is_complete: i32,
    pub reserved: i32,
}

#[link(name = "raftcs")]
extern "C" {
    pub fn raftcs_sql_protocol_create(_: *const SqlProtocolOptions, _: *mut *mut c_void) -> i32;
    pub fn raftcs_sql_protocol_destroy(_: *mut c_void);
    pub fn raftcs_sql_protocol_run(
        _: *mut c_void,
        _: *const c_void,
        _: usize,
        _: *mut SqlTurn,
    ) -> i32;
    pub fn raftcs_sql_protocol_run_with(
        _: *mut c_void,
        _: *const c_void,
        _: usize,
        _: i32,
        _: *mut SqlTurn,
    ) -> i32;
    pub fn raftcs_sql_protocol_more(_: *mut c_void, _: u64, _: *mut SqlTurn) -> i32;
    pub fn raftcs_sql_protocol_answer(
        _: *mut c_void,
        _: i32,
        _: i32,
        _: i32,
        _: *const c_void,
        _: usize,
        _: *const c_char,
        _: *mut SqlTurn,
    ) -> i32;
    pub fn raftcs_sql_protocol_saw(_: *mut c_void, _: u64, _: u64, _: u32) -> i32;
    pub fn raftcs_sql_follower_create(
        _: *const c_char,
        _: *const c_void,
        _: usize,
        _: i64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_sql_follower_destroy(_: *mut c_void);
    pub fn raftcs_sql_follower_next(_: *mut c_void, _: *mut SqlFollowerStep) -> i32;
    pub fn raftcs_sql_follower_answer(
        _: *mut c_void,
        _: i32,
        _: i32,
        _: i32,
        _: *const c_void,
        _: usize,
        _: *const c_char,
    ) -> i32;
    pub fn raftcs_sql_follower_heard(_: *mut c_void) -> i32;
    pub fn raftcs_sql_follower_lost(_: *mut c_void) -> i32;
    pub fn raftcs_sql_first_statement(_: *const c_char, _: usize, _: *mut SqlText) -> i32;
}
