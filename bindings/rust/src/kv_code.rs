// Made by bindings/gen/generate.py from kv_commands.py: do not edit.

//! What the kv service answers when it refuses: the `app_code` of an error.

pub const NOT_FOUND: i32 = 1;
pub const COMPARE_FAILED: i32 = 2;
pub const NOT_A_NUMBER: i32 = 3;
pub const MALFORMED: i32 = 4;
pub const TOO_LARGE: i32 = 5;
pub const NOT_HELD: i32 = 6;
pub const ELECTION: i32 = 7;
pub const FORGOTTEN: i32 = 8;
