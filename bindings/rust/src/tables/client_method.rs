//! A method as a typed client knows it.

use super::findings;
use std::ffi::{CStr, CString};
use std::panic::catch_unwind;
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::sync::Once;

pub struct ClientMethod {
    pub(crate) kind: &'static str,
    declare: fn() -> String,
    once: Once,
    declaration: AtomicPtr<CString>, // never freed
}

impl ClientMethod {
    pub const fn new(kind: &'static str, declare: fn() -> String) -> Self {
        ClientMethod { kind, declare, once: Once::new(), declaration: AtomicPtr::new(null_mut()) }
    }

    /// None if a service could not declare these types, which a client may still use.
    pub(crate) fn declaration(&self) -> Option<&'static CStr> {
        self.once.call_once(|| {
            let earlier = findings::take();
            let text = catch_unwind(self.declare).ok().and_then(|text| CString::new(text).ok());
            findings::with(|it| *it = earlier);
            if let Some(text) = text {
                self.declaration.store(Box::into_raw(Box::new(text)), Ordering::Release);
            }
        });
        unsafe { self.declaration.load(Ordering::Acquire).as_ref() }.map(CString::as_c_str)
    }
}
