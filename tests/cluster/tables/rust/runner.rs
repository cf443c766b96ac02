//! Runs test functions in an ordinary program, because `cargo test` would compile a second one.

use std::panic::{catch_unwind, UnwindSafe};

pub type Test = (&'static str, fn() -> raftcs::Result<()>);

#[macro_export]
macro_rules! tests {
    ($($name:ident),* $(,)?) => {
        pub const TESTS: &[$crate::runner::Test] = &[$((stringify!($name), $name)),*];
    };
}

pub fn run(tests: &[Test]) -> raftcs::Result<()> {
    for (name, test) in tests {
        eprintln!("test {name}");
        test()?;
    }
    eprintln!("{} tests passed", tests.len());
    Ok(())
}

#[track_caller]
pub fn assert_fails<T>(result: raftcs::Result<T>, reason: &str) {
    let error = result.err().expect("the call has succeeded");
    assert_eq!(error.status, raftcs::status::ERR_PLUGIN_FAILED, "{error}");
    assert!(error.text.contains(reason), "{error}");
}

#[track_caller]
pub fn assert_panics<T>(body: impl FnOnce() -> T + UnwindSafe, reason: &str) {
    let text = catch_unwind(body).err().expect("no panic").downcast::<String>().unwrap();
    assert!(text.contains(reason), "{text}");
}
