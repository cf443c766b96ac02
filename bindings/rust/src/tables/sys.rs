//! The declarations of raftcs_tables.h and raftcs_harness.h, and the type of raftcs_plugin.h.

use std::os::raw::{c_char, c_void};
use std::ptr::null;

pub const EXTENSION: &[u8] = b"raftcs.tables/1";
pub const TIMER_AFTER: i32 = 0;
pub const TIMER_AT: i32 = 1;
pub const ORIGIN_UNKNOWN: u64 = 0;
pub const FETCH_KEYS_AND_ROWS: u32 = 3;
pub const FETCH_ONE: u32 = 8;

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Packed {
    pub data: *const u8,
    pub len: usize,
}

impl Packed {
    pub const NONE: Packed = Packed { data: null(), len: 0 };

    pub fn of(value: &Option<Vec<u8>>) -> Packed {
        value.as_ref().map_or(Packed::NONE, |it| Packed { data: it.as_ptr(), len: it.len() })
    }

    /// Safety: the library has given out this value, and has not been called since.
    pub unsafe fn bytes<'a>(self) -> &'a [u8] {
        std::slice::from_raw_parts(self.data, self.len)
    }
}

#[repr(C)]
pub struct Range {
    pub struct_size: u32,
    pub reverse: u32,
    pub start: Packed,
    pub stop: Packed,
    pub prefix: Packed,
}

#[repr(C)]
pub struct Row {
    pub value: Packed,
    pub origin: u64,
}

#[repr(C)]
pub struct RowBatch {
    pub struct_size: u32,
    pub flags: u32,
    pub rows_max: u32,
    pub count: u32,
    pub values: Packed,
    pub last_key: Packed,
    pub first_origin: u64,
    pub has_ended: u64,
    pub scan: u64,
}

type Buffer = *const u8;
type Out = *mut Packed;

#[repr(C)]
pub struct Txn {
    pub struct_size: u32,
    pub method: u32,
    pub host: *mut c_void,
    pub context: *const c_void,
    pub index: u64,
    pub unchecked_session: u64,
    pub now_ms: i64,
    pub caller: *const c_char,
    pub argument_count: usize,
    pub arguments: *const Packed,
    pub argument_array: Packed,
    pub get: unsafe extern "C" fn(*mut Txn, u32, Buffer, usize, Out) -> i32,
    pub put: unsafe extern "C" fn(*mut Txn, u32, Buffer, usize, Buffer, usize) -> i32,
    pub erase: unsafe extern "C" fn(*mut Txn, u32, Buffer, usize) -> i32,
    pub count: unsafe extern "C" fn(*mut Txn, u32, *mut u64) -> i32,
    pub scan: unsafe extern "C" fn(*mut Txn, u32, *const Range, Buffer, usize, Out, Out) -> i32,
    pub set_timer: unsafe extern "C" fn(*mut Txn, Buffer, usize, i32, i64) -> i32,
    pub cancel_timer: unsafe extern "C" fn(*mut Txn, Buffer, usize) -> i32,
    pub push: unsafe extern "C" fn(*mut Txn, u64, Buffer, usize) -> i32,
    pub reply: unsafe extern "C" fn(*mut Txn, Buffer, usize) -> i32,
    pub refuse: unsafe extern "C" fn(*mut Txn, i32, Buffer, usize) -> i32,
    pub fail: unsafe extern "C" fn(*mut Txn, Buffer, usize) -> i32,
    pub get_row: unsafe extern "C" fn(*mut Txn, u32, Buffer, usize, *mut Row) -> i32,
    pub put_row: unsafe extern "C" fn(*mut Txn, u32, Buffer, usize, Buffer, usize, u64) -> i32,
    pub fetch:
        unsafe extern "C" fn(*mut Txn, u32, *const Range, Buffer, usize, *mut RowBatch) -> i32,
    pub note: unsafe extern "C" fn(*mut Txn, Buffer, usize) -> i32,
    pub value: *const c_void,
    pub push_value: *const c_void,
    pub user: *const c_char,
    pub ignores_caller: u64,
    pub ignores_time: u64,
    pub schedule: unsafe extern "C" fn(*mut Txn, Buffer, usize, i32, i64, Buffer, usize) -> i32,
    pub schedule_value: *const c_void,
    pub capabilities: Packed,
    pub session_error: *const c_char,
    pub relies_on_session: u64,
}

#[repr(C)]
pub struct TableMethod {
    pub declaration: *const c_char,
    pub run: unsafe extern "C" fn(*mut Txn) -> i32,
}

pub const QUERY_ON_CALLER: u64 = 1;

#[repr(C)]
pub struct TableService {
    pub struct_size: u32,
    pub timeout_ms: u32,
    pub tables: *const *const c_char,
    pub methods: *const TableMethod,
    pub context: *const c_void,
    pub doc: *const c_char,
    pub flags: u64,
    pub warnings: *const c_char,
}

#[repr(C)]
pub struct SmType {
    pub struct_size: u32,
    pub flags: u32,
    pub id: *const c_char,
    pub versions: [u32; 4],
    pub functions: [*const c_void; 11],
    pub extension: unsafe extern "C" fn(*mut c_void, *const c_char) -> *const TableService,
}

type Handle = *mut c_void;

/// `raftcs_harness_call` or `raftcs_harness_watch_next`.
pub type HarnessCall<T> = unsafe extern "C" fn(
    Handle,
    T,
    Buffer,
    usize,
    *mut i32,
    *mut *const c_void,
    *mut usize,
    *mut Handle,
) -> i32;

extern "C" {
    pub fn raftcs_harness_open(_: *const c_void, _: *mut Handle, _: *mut Handle) -> i32;
    pub fn raftcs_harness_close(_: Handle);
    pub fn raftcs_harness_deploy(_: Handle, _: *const c_void, _: *mut Handle) -> i32;
    pub fn raftcs_harness_use_session(_: Handle, _: u64, _: *const c_char, _: *mut Handle) -> i32;
    pub fn raftcs_harness_use_user(_: Handle, _: *const c_char, _: *mut Handle) -> i32;
    pub fn raftcs_harness_use_capabilities(_: Handle, _: *const c_char, _: *mut Handle) -> i32;
    pub fn raftcs_harness_end_session(_: Handle, _: u64, _: *mut Handle) -> i32;
    pub fn raftcs_harness_set_call_options(_: Handle, _: *const c_char, flags: u32) -> i32;
    pub fn raftcs_harness_call(
        _: Handle,
        is_query: u32,
        call: Buffer,
        call_len: usize,
        out_app_code: *mut i32,
        out_reply: *mut *const c_void,
        out_reply_len: *mut usize,
        _: *mut Handle,
    ) -> i32;
    pub fn raftcs_harness_watch_next(
        _: Handle,
        state: *mut u64,
        call: Buffer,
        call_len: usize,
        out_app_code: *mut i32,
        out_reply: *mut *const c_void,
        out_reply_len: *mut usize,
        _: *mut Handle,
    ) -> i32;
    pub fn raftcs_harness_advance(_: Handle, _: i64, _: *mut Handle) -> i32;
    pub fn raftcs_harness_next_message(
        _: Handle,
        out_is_failure: *mut u32,
        out_text: *mut *const c_void,
        out_len: *mut usize,
    ) -> i32;
    pub fn raftcs_harness_next_push(
        _: Handle,
        out_session: *mut u64,
        out_data: *mut *const c_void,
        out_len: *mut usize,
    ) -> i32;
}
