// Made by bindings/gen/generate.py from the public headers: do not edit.

use std::os::raw::{c_char, c_int, c_void};

pub const VERSION_MAJOR: u32 = 0;
pub const VERSION_MINOR: u32 = 11;
pub const OK: i32 = 0;
pub const ERR_INVALID_ARGUMENT: i32 = -1;
pub const ERR_BAD_HANDLE: i32 = -2;
pub const ERR_UNKNOWN_OPTION: i32 = -3;
pub const ERR_BAD_STATE: i32 = -4;
pub const ERR_WRONG_THREAD: i32 = -5;
pub const ERR_UNSUPPORTED: i32 = -6;
pub const ERR_TOO_LARGE: i32 = -7;
pub const ERR_FORKED: i32 = -8;
pub const ERR_NOT_FOUND: i32 = -9;
pub const ERR_ALREADY_EXISTS: i32 = -10;
pub const ERR_PERMISSION_DENIED: i32 = -11;
pub const ERR_NO_MEMORY: i32 = -100;
pub const ERR_IO: i32 = -101;
pub const ERR_NO_SPACE: i32 = -102;
pub const ERR_RESOURCE_LIMIT: i32 = -103;
pub const ERR_INTERNAL: i32 = -104;
pub const ERR_BUSY: i32 = -200;
pub const ERR_NO_LEADER: i32 = -201;
pub const ERR_UNREACHABLE: i32 = -202;
pub const ERR_TIMED_OUT: i32 = -203;
pub const ERR_CANCELLED: i32 = -204;
pub const ERR_CLOSED: i32 = -205;
pub const ERR_NOT_LEADER: i32 = -300;
pub const ERR_DROPPED: i32 = -301;
pub const ERR_SESSION_EXPIRED: i32 = -302;
pub const ERR_CONFIG_IN_PROGRESS: i32 = -303;
pub const ERR_NOT_MEMBER: i32 = -304;
pub const ERR_COMPACTED: i32 = -305;
pub const ERR_STALE_READ_REFUSED: i32 = -306;
pub const ERR_EVICTED: i32 = -307;
pub const ERR_MISUSE: i32 = -308;
pub const ERR_SESSION_TAKEN: i32 = -309;
pub const ERR_SESSION_REJECTED: i32 = -310;
pub const ERR_WRONG_CLUSTER: i32 = -311;
pub const ERR_CORRUPT: i32 = -400;
pub const ERR_CHECKSUM: i32 = -401;
pub const ERR_VERSION_MISMATCH: i32 = -402;
pub const ERR_MALFORMED: i32 = -403;
pub const ERR_PLUGIN_LOAD: i32 = -500;
pub const ERR_PLUGIN_ABI: i32 = -501;
pub const ERR_PLUGIN_FAILED: i32 = -502;
pub const ERR_APPLY_REJECTED: i32 = -503;
pub const OUTCOME_NONE: i32 = 0;
pub const OUTCOME_APPLIED: i32 = 1;
pub const OUTCOME_NOT_APPLIED: i32 = 2;
pub const OUTCOME_UNKNOWN: i32 = 3;
pub const EVENT_REPLY: i32 = 1;
pub const EVENT_QUERY_REPLY: i32 = 2;
pub const EVENT_ADMIN_REPLY: i32 = 3;
pub const EVENT_SERVER_REQUEST: i32 = 4;
pub const EVENT_CLIENT_STATE: i32 = 5;
pub const EVENT_SESSION_LOST: i32 = 6;
pub const EVENT_TOPOLOGY: i32 = 7;
pub const EVENT_SERVER_STATE: i32 = 8;
pub const EVENT_LOG: i32 = 9;
pub const EVENT_CLOSED: i32 = 10;
pub const EVENT_REQUESTS_GONE: i32 = 11;
pub const EVENT_LEADERSHIP: i32 = 12;
pub const EVENT_TABLES_CHANGED: i32 = 13;
pub const QUEUE_GIVEN_WHEN_DESTROYED: i32 = 1;
pub const QUEUE_BUFFERS_PUSHES: i32 = 2;
pub const FD_DEFAULT: i32 = 0;
pub const FD_PIPE: i32 = 1;
pub const CLIENT_DISCONNECTED: i32 = 1;
pub const CLIENT_CONNECTING_NEW: i32 = 2;
pub const CLIENT_CONNECTING_EXISTING: i32 = 3;
pub const CLIENT_CONNECTED: i32 = 4;
pub const LINEARIZABLE: i32 = 0;
pub const STALE: i32 = 1;
pub const OWN_WRITES: i32 = 2;
pub const JOIN_LEARNER: i32 = 1;
pub const REPLAY_BEGIN: i32 = 1;
pub const REPLAY_COMMAND: i32 = 2;
pub const REPLAY_PUSH: i32 = 3;
pub const REPLAY_EVENT: i32 = 4;
pub const REPLAY_NOTE: i32 = 5;
pub const REPLAY_CALL: i32 = 6;
pub const REPLAY_DIFFERENCE: i32 = 7;
pub const REPLAY_END: i32 = 8;
pub const KV_STEP_COMMAND: i32 = 1;
pub const KV_STEP_QUERY: i32 = 2;
pub const KV_STEP_WAIT: i32 = 3;
pub const KV_STEP_READY: i32 = 4;
pub const KV_STEP_PUT: i32 = 5;
pub const KV_STEP_DELETE: i32 = 6;
pub const KV_STEP_RESET: i32 = 7;
pub const KV_WATCHER_PREFIX: i32 = 1;
pub const KV_WATCHER_FROM_VERSION: i32 = 2;
pub const KV_LOCK_ELECTION: i32 = 1;
pub const KV_LOCK_NO_WAIT: i32 = 2;

pub type WakeupFn = unsafe extern "C" fn(u64);

pub type ReadFn = unsafe extern "C" fn(*mut c_void, *const c_void, *mut c_void);

pub type LineFn = unsafe extern "C" fn(u64, *const c_char, usize);

pub type ReplayFn = unsafe extern "C" fn(u64, *const ReplayStep);

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Setting {
    pub struct_size: u32,
    pub flags: u32,
    pub name: *const c_char,
    pub r#type: *const c_char,
    pub default_value: *const c_char,
    pub range: *const c_char,
    pub unit: *const c_char,
    pub text: *const c_char,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct QueueOptions {
    pub struct_size: u32,
    pub flags: u32,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct EventInfo {
    pub struct_size: u32,
    pub kind: i32,
    pub status: i32,
    pub outcome: i32,
    pub app_code: i32,
    pub retry_after_ms: i32,
    pub tag: u64,
    pub op_id: u64,
    pub index: u64,
    pub data: *const c_void,
    pub data_len: usize,
    pub text: *const c_char,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct CallOptions {
    pub struct_size: u32,
    pub flags: u32,
    pub timeout_ms: i64,
    pub consistency: i32,
    pub reserved: i32,
    pub name: *const c_char,
    pub same: *const c_void,
    pub same_len: usize,
    pub max_age_ms: i64,
    pub min_index: u64,
    pub declaration: *const c_char,
    pub user: *const c_char,
    pub r#type: *const c_char,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct ClientInfo {
    pub struct_size: u32,
    pub state: i32,
    pub session_id: [u8; 16],
    pub leader: u64,
    pub outstanding: u64,
    pub submitted: u64,
    pub completed: u64,
    pub resent: u64,
    pub reconnects: u64,
    pub server_requests: u64,
    pub rtt_us: i64,
    pub rtt_smoothed_us: i64,
    pub latency_us: i64,
    pub session_timeout_ms: u64,
    pub attempts: u64,
    pub late_replies: u64,
    pub busy: u64,
    pub sessions_lost: u64,
    pub malformed_frames: u64,
    pub trouble: i32,
    pub reserved: i32,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct ServerInfo {
    pub struct_size: u32,
    pub running: i32,
    pub id: u64,
    pub leader: u64,
    pub term: u64,
    pub commit_index: u64,
    pub applied_index: u64,
    pub leads: i32,
    pub health: i32,
    pub client_address: *const c_char,
    pub peer_address: *const c_char,
    pub witness: i32,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct ReplayStep {
    pub struct_size: u32,
    pub kind: i32,
    pub index: u64,
    pub cluster_time_ns: i64,
    pub session: u64,
    pub number: u64,
    pub service: *const c_char,
    pub text: *const c_char,
    pub plugin: *const c_char,
    pub data: *const c_void,
    pub len: usize,
    pub reply: *const c_void,
    pub reply_len: usize,
    pub earlier: *const c_void,
    pub earlier_len: usize,
    pub apply_version: u32,
    pub app_code: i32,
    pub earlier_code: i32,
    pub reserved: u32,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct ReplayOptions {
    pub struct_size: u32,
    pub flags: u32,
    pub data: *const c_char,
    pub plugin: *const c_char,
    pub against: *const c_char,
    pub service: *const c_char,
    pub to_index: u64,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct KvStep {
    pub struct_size: u32,
    pub next: i32,
    pub data: *const c_void,
    pub data_len: usize,
    pub key: *const c_void,
    pub key_len: usize,
    pub number: u64,
    pub resume_version: i64,
    pub resume_skip: u64,
    pub sessions_lost: u64,
    pub app_code: i32,
    pub outcome: i32,
    pub text: *const c_char,
}

#[link(name = "raftcs")]
extern "C" {
    pub fn raftcs_version() -> u32;
    pub fn raftcs_version_string() -> *const c_char;
    pub fn raftcs_version_commit() -> *const c_char;
    pub fn raftcs_has(_: *const c_char) -> i32;
    pub fn raftcs_status_name(_: i32) -> *const c_char;
    pub fn raftcs_status_text(_: i32) -> *const c_char;
    pub fn raftcs_status_at(_: u32, _: *mut i32) -> i32;
    pub fn raftcs_status_is_retriable(_: i32) -> i32;
    pub fn raftcs_status_is_fatal(_: i32) -> i32;
    pub fn raftcs_status_outcome(_: i32) -> i32;
    pub fn raftcs_error_status(_: *const c_void) -> i32;
    pub fn raftcs_error_text(_: *const c_void) -> *const c_char;
    pub fn raftcs_error_destroy(_: *mut c_void);
    pub fn raftcs_config_create(_: *mut *mut c_void) -> i32;
    pub fn raftcs_config_copy(_: *const c_void, _: *mut *mut c_void) -> i32;
    pub fn raftcs_config_destroy(_: *mut c_void);
    pub fn raftcs_config_set(
        _: *mut c_void,
        _: *const c_char,
        _: *const c_char,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_config_get(_: *mut c_void, _: *const c_char, _: *mut *const c_char) -> i32;
    pub fn raftcs_config_load_file(_: *mut c_void, _: *const c_char, _: *mut *mut c_void) -> i32;
    pub fn raftcs_setting_at(_: u32, _: *mut Setting) -> i32;
    pub fn raftcs_queue_create(_: *const QueueOptions, _: *mut *mut c_void) -> i32;
    pub fn raftcs_queue_destroy(_: *mut c_void);
    pub fn raftcs_queue_next(_: *mut c_void, _: i64, _: *mut *mut c_void) -> i32;
    pub fn raftcs_queue_next_batch(
        _: *mut c_void,
        _: i64,
        _: *mut *mut c_void,
        _: usize,
        _: *mut usize,
    ) -> i32;
    pub fn raftcs_queue_interrupt(_: *mut c_void) -> i32;
    pub fn raftcs_queue_open_fd(_: *mut c_void, _: i32, _: *mut c_int) -> i32;
    pub fn raftcs_queue_set_wakeup(_: *mut c_void, _: Option<WakeupFn>, _: u64) -> i32;
    pub fn raftcs_queue_length(_: *mut c_void) -> usize;
    pub fn raftcs_event_info(_: *const c_void, _: *mut EventInfo) -> i32;
    pub fn raftcs_event_kind(_: *const c_void) -> i32;
    pub fn raftcs_event_status(_: *const c_void) -> i32;
    pub fn raftcs_event_outcome(_: *const c_void) -> i32;
    pub fn raftcs_event_app_code(_: *const c_void) -> i32;
    pub fn raftcs_event_tag(_: *const c_void) -> u64;
    pub fn raftcs_event_op_id(_: *const c_void) -> u64;
    pub fn raftcs_event_index(_: *const c_void) -> u64;
    pub fn raftcs_event_data(_: *const c_void, _: *mut *const c_void, _: *mut usize) -> i32;
    pub fn raftcs_event_text(_: *const c_void) -> *const c_char;
    pub fn raftcs_event_is_retriable(_: *const c_void) -> i32;
    pub fn raftcs_event_give(_: *mut c_void);
    pub fn raftcs_event_destroy(_: *mut c_void);
    pub fn raftcs_event_destroy_batch(_: *const *mut c_void, _: usize);
    pub fn raftcs_client_create(
        _: *const c_void,
        _: *mut c_void,
        _: u64,
        _: *mut *mut c_void,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_client_open(_: *mut c_void) -> i32;
    pub fn raftcs_client_resume(_: *mut c_void, _: *const c_void, _: usize) -> i32;
    pub fn raftcs_client_wait_connected(_: *mut c_void, _: i64) -> i32;
    pub fn raftcs_client_submit(
        _: *mut c_void,
        _: *const c_char,
        _: u64,
        _: *const c_void,
        _: usize,
        _: *const CallOptions,
        _: *mut u64,
    ) -> i32;
    pub fn raftcs_client_query(
        _: *mut c_void,
        _: *const c_char,
        _: u64,
        _: *const c_void,
        _: usize,
        _: *const CallOptions,
        _: *mut u64,
    ) -> i32;
    pub fn raftcs_client_query_attended(
        _: *mut c_void,
        _: *const c_char,
        _: u64,
        _: *const c_void,
        _: usize,
        _: *const CallOptions,
        _: *mut u64,
    ) -> i32;
    pub fn raftcs_client_cancel(_: *mut c_void, _: u64) -> i32;
    pub fn raftcs_client_submit_wait(
        _: *mut c_void,
        _: *const c_char,
        _: *const c_void,
        _: usize,
        _: *const CallOptions,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_client_query_wait(
        _: *mut c_void,
        _: *const c_char,
        _: *const c_void,
        _: usize,
        _: *const CallOptions,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_client_ack(_: *mut c_void, _: u64) -> i32;
    pub fn raftcs_client_set_current_push(_: *mut c_void, _: u64) -> i32;
    pub fn raftcs_client_hold_push(_: *mut c_void, _: u64, _: i32) -> i32;
    pub fn raftcs_client_admin(
        _: *mut c_void,
        _: *const c_char,
        _: u64,
        _: *const c_char,
        _: *const c_char,
        _: *const CallOptions,
        _: *mut u64,
    ) -> i32;
    pub fn raftcs_client_admin_wait(
        _: *mut c_void,
        _: *const c_char,
        _: *const c_char,
        _: *const c_char,
        _: *const CallOptions,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_client_info(_: *mut c_void, _: *mut ClientInfo) -> i32;
    pub fn raftcs_client_is_replaceable(_: *const c_void) -> i32;
    pub fn raftcs_client_export_session(
        _: *mut c_void,
        _: *mut c_void,
        _: usize,
        _: *mut usize,
    ) -> i32;
    pub fn raftcs_client_close(_: *mut c_void, _: i32) -> i32;
    pub fn raftcs_client_destroy(_: *mut c_void);
    pub fn raftcs_server_create(
        _: *const c_void,
        _: *mut c_void,
        _: u64,
        _: *mut *mut c_void,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_server_register_sm(_: *mut c_void, _: *const c_void, _: *mut *mut c_void) -> i32;
    pub fn raftcs_server_start(_: *mut c_void, _: *mut *mut c_void) -> i32;
    pub fn raftcs_server_stop(_: *mut c_void) -> i32;
    pub fn raftcs_server_reload(_: *mut c_void, _: *mut *mut c_void) -> i32;
    pub fn raftcs_server_admin(_: *mut c_void, _: u64, _: *const c_char, _: *const c_char) -> i32;
    pub fn raftcs_server_info(_: *mut c_void, _: *mut ServerInfo) -> i32;
    pub fn raftcs_server_destroy(_: *mut c_void);
    pub fn raftcs_server_register_sm_with(
        _: *mut c_void,
        _: *const c_void,
        _: *mut c_void,
        _: *const c_char,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_server_client(
        _: *mut c_void,
        _: *const c_void,
        _: *mut c_void,
        _: u64,
        _: *mut *mut c_void,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_server_configure_client(
        _: *mut c_void,
        _: *mut c_void,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_server_watch_leadership(_: *mut c_void) -> i32;
    pub fn raftcs_server_watch_tables(
        _: *mut c_void,
        _: *const c_char,
        _: *const *const c_char,
        _: u64,
    ) -> i32;
    pub fn raftcs_server_unwatch_tables(_: *mut c_void, _: u64) -> i32;
    pub fn raftcs_event_keys(_: *mut c_void, _: *const c_char) -> *mut c_void;
    pub fn raftcs_server_admin_wait(
        _: *mut c_void,
        _: *const c_char,
        _: *const c_char,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_server_read(
        _: *mut c_void,
        _: *const c_char,
        _: *const CallOptions,
        _: Option<ReadFn>,
        _: *mut c_void,
    ) -> i32;
    pub fn raftcs_server_read_barrier(
        _: *mut c_void,
        _: *const c_char,
        _: u64,
        _: *const CallOptions,
    ) -> i32;
    pub fn raftcs_server_join(_: *mut c_void, _: u32, _: i64, _: *mut *mut c_void) -> i32;
    pub fn raftcs_test_cluster_create(_: u32, _: *mut *mut c_void, _: *mut *mut c_void) -> i32;
    pub fn raftcs_test_cluster_configure(_: *const c_void, _: u32, _: *mut c_void) -> i32;
    pub fn raftcs_test_cluster_destroy(_: *mut c_void);
    pub fn raftcs_channel_connect(
        _: *const c_char,
        _: *const c_void,
        _: usize,
        _: *mut *mut c_void,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_server_register_program(
        _: *mut c_void,
        _: *const c_void,
        _: usize,
        _: *mut *mut c_void,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_program_accept(_: *mut c_void, _: i64, _: *mut *mut c_void) -> i32;
    pub fn raftcs_program_destroy(_: *mut c_void);
    pub fn raftcs_channel_receive(
        _: *mut c_void,
        _: i64,
        _: *mut *const c_void,
        _: *mut usize,
    ) -> i32;
    pub fn raftcs_channel_send(_: *mut c_void, _: *const c_void, _: usize) -> i32;
    pub fn raftcs_channel_destroy(_: *mut c_void);
    pub fn raftcs_plugin_open(_: *const c_char, _: *mut *mut c_void, _: *mut *mut c_void) -> i32;
    pub fn raftcs_plugin_name(_: *const c_void) -> *const c_char;
    pub fn raftcs_plugin_version(_: *const c_void) -> *const c_char;
    pub fn raftcs_plugin_type_count(_: *const c_void) -> u32;
    pub fn raftcs_plugin_type(_: *const c_void, _: u32) -> *const c_void;
    pub fn raftcs_plugin_close(_: *mut c_void);
    pub fn raftcs_plugin_serve(
        _: *const c_char,
        _: *const c_char,
        _: *const c_char,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_tables_serve(
        _: *const c_char,
        _: *const *const c_void,
        _: usize,
        _: *const c_char,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_make_keys(_: *const c_char, _: *mut *mut c_void) -> i32;
    pub fn raftcs_server_check(
        _: *const c_void,
        _: Option<LineFn>,
        _: u64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_log_dump(_: *const c_char, _: Option<LineFn>, _: u64, _: *mut *mut c_void) -> i32;
    pub fn raftcs_log_verify(
        _: *const c_char,
        _: Option<LineFn>,
        _: u64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_replay(
        _: *const ReplayOptions,
        _: Option<ReplayFn>,
        _: u64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_force_new_cluster(
        _: *const c_char,
        _: i32,
        _: Option<LineFn>,
        _: u64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_backup_verify(
        _: *const c_char,
        _: Option<LineFn>,
        _: u64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_kv_watcher_create(
        _: *const c_void,
        _: usize,
        _: u32,
        _: i64,
        _: u64,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_kv_lock_create(
        _: *const c_void,
        _: usize,
        _: u32,
        _: *const c_void,
        _: usize,
        _: *mut *mut c_void,
    ) -> i32;
    pub fn raftcs_kv_recipe_destroy(_: *mut c_void);
    pub fn raftcs_kv_recipe_run(
        _: *mut c_void,
        _: *mut c_void,
        _: *mut c_void,
        _: *const c_char,
        _: i64,
        _: *mut KvStep,
    ) -> i32;
    pub fn raftcs_kv_recipe_next(_: *mut c_void, _: u64, _: *mut KvStep) -> i32;
    pub fn raftcs_kv_recipe_answer(_: *mut c_void, _: i32, _: *const c_void, _: usize) -> i32;
    pub fn raftcs_kv_recipe_heard(_: *mut c_void, _: *const c_void, _: usize) -> i32;
    pub fn raftcs_kv_recipe_lost(_: *mut c_void) -> i32;
}
