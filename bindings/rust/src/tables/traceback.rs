//! Says where a method has failed.

use std::cell::RefCell;
use std::panic::{set_hook, take_hook, Location};
use std::sync::Once;

thread_local! {
    static LAST_PANIC: RefCell<String> = RefCell::default();
}

/// The location, and the stack if `RUST_BACKTRACE` asks for it.
pub fn at(location: &Location) -> String {
    #[cfg(not(lacks_backtraces))]
    {
        let stack = std::backtrace::Backtrace::capture();
        if stack.status() == std::backtrace::BacktraceStatus::Captured {
            return format!("at {location}\n{stack}");
        }
    }
    format!("at {location}")
}

/// Only a panic hook learns the location. The program's own hook still runs.
pub fn record_panics() {
    static INSTALL: Once = Once::new();
    if std::thread::panicking() {
        return; // set_hook would abort the process
    }
    INSTALL.call_once(|| {
        let previous = take_hook();
        set_hook(Box::new(move |panic| {
            let text = panic.location().map(at).unwrap_or_default();
            _ = LAST_PANIC.try_with(|last| last.replace(text));
            previous(panic)
        }));
    });
}

pub fn take_last_panic() -> String {
    LAST_PANIC.try_with(RefCell::take).unwrap_or_default()
}
