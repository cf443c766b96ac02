//! The loop that serves one instance, in a plugin process or an embedded node.

use super::replica::{Fallible, Handler, Replica};
use super::wire::split_call;
use super::{default_service, Bytes, Data, Purpose, Service, Writer};
use crate::client::{c_text, explained};
use crate::error::check;
use crate::{sys, Error, Result};
use std::any::Any;
use std::io::{self, Cursor, Read, Write};
use std::os::raw::c_void;
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::ptr::{null, null_mut};

pub(crate) const PART_BYTES: usize = 1 << 20;
pub(crate) const LOG_WARNING: i32 = 3;
const HAS_DIGEST: u32 = 8;
const BEGINS_HIGHEST: u32 = 16;
const EARLY_REPLIES: u32 = 32;
const DIGEST_KIND: u64 = 6 << 32;

/// Owns a handle of the library, which any thread may use.
pub(crate) struct Handle(pub *mut c_void, unsafe extern "C" fn(*mut c_void));

unsafe impl Send for Handle {}
unsafe impl Sync for Handle {}

impl Handle {
    /// `create` gets the places for the handle and for an error.
    pub fn new(
        destroy: unsafe extern "C" fn(*mut c_void),
        create: impl FnOnce(&mut *mut c_void, &mut *mut c_void) -> i32,
    ) -> Result<Handle> {
        let mut raw = null_mut();
        explain(|failure| create(&mut raw, failure))?;
        Ok(Handle(raw, destroy))
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        unsafe { self.1(self.0) }
    }
}

pub(crate) fn explain(call: impl FnOnce(&mut *mut c_void) -> i32) -> Result<()> {
    let mut failure = null_mut();
    let status = call(&mut failure);
    explained(status, failure)
}

/// A [`Service`], for [`serve`].
#[derive(Clone)]
pub struct ServiceType {
    id: &'static str,
    offer: Vec<u8>,
    create: fn() -> Box<dyn Handler>,
}

impl ServiceType {
    /// Panics if the declaration is not supported.
    pub fn of<S: Service>() -> ServiceType {
        assert!(S::IS_RECORD || S::SNAPSHOT.is_some(), "{} needs record! or SNAPSHOT", S::ID);
        let calls = S::ON_SESSION_START.map_or(0, |_| 1)
            | S::ON_SESSION_END.map_or(0, |_| 2)
            | S::ON_TIMER.map_or(0, |_| 8)
            | S::ON_INDEX_JUMP.map_or(0, |_| 16);
        let flags = BEGINS_HIGHEST | if S::COMPARE { HAS_DIGEST } else { 0 };
        let flags = flags | if S::EARLY_REPLIES { EARLY_REPLIES } else { 0 };
        let version = S::methods().iter().map(|method| method.since).fold(S::VERSION, u32::max);
        let format = u64::from(S::SNAPSHOT_VERSION);
        let offer =
            message(S::ID, &[&calls, &flags, &1, &version, &1, &format, &(DIGEST_KIND + format)]);
        ServiceType { id: S::ID, offer: offer.bytes, create: Replica::<S>::create }
    }
}

/// The version is the binding's. The node notices a correction by the changed executable.
pub(crate) fn hello(types: &[ServiceType]) -> Vec<u8> {
    let mut out = Writer::new(Purpose::Call);
    let name = types.first().map_or("", |first| default_service(first.id));
    out.array(5).text("hello").put(&1).text(name).text(concat!("rust-", env!("CARGO_PKG_VERSION")));
    out.array(types.len()).bytes.extend(types.iter().flat_map(|each| &each.offer));
    out.bytes
}

/// Runs this program as a plugin: install it as NAME.run in the plugins directory of each node.
/// The node ends the process, so this returns only on failure.
pub fn serve(types: &[ServiceType]) -> Result<()> {
    let address = c_text(&std::env::args().nth(1).unwrap_or_default())?;
    let hello = hello(types);
    let handle = Handle::new(sys::raftcs_channel_destroy, |out, failure| unsafe {
        sys::raftcs_channel_connect(
            address.as_ptr(),
            hello.as_ptr().cast(),
            hello.len(),
            out,
            failure,
        )
    })?;
    Channel(handle).serve(types)
}

/// Encodes `[name, field...]`.
pub(crate) fn message(name: &str, fields: &[&dyn Data]) -> Writer {
    let mut out = Writer::new(Purpose::Call);
    out.array(1 + fields.len()).text(name);
    fields.iter().for_each(|field| field.write(&mut out));
    out
}

fn panic_text(cause: Box<dyn Any + Send>) -> String {
    let owned = cause.downcast_ref::<String>().map(String::as_str);
    format!("panic: {}", owned.or_else(|| cause.downcast_ref().copied()).unwrap_or("unknown"))
}

pub(crate) struct Channel(pub Handle);

impl Channel {
    pub fn serve(mut self, types: &[ServiceType]) -> Result<()> {
        let mut replica = None;
        loop {
            let call = self.receive()?;
            // After a failed command the node discards the replica, so no broken state is seen.
            let done = catch_unwind(AssertUnwindSafe(|| -> Fallible<Writer> {
                let (name, fields) = split_call(&call).ok_or("the node sent a malformed call")?;
                if name == "create" {
                    let found = types.iter().find(|each| fields[0].text() == Some(each.id));
                    replica = found.map(|each| (each.create)());
                }
                replica.as_mut().ok_or("no such type")?.handle(&mut self, name, &fields)
            }));
            match done {
                Ok(Ok(done)) => self.send(done)?,
                Ok(Err(error)) => self.fail(error.to_string())?,
                Err(cause) => self.fail(panic_text(cause))?,
            }
        }
    }

    fn fail(&mut self, reason: String) -> Result<()> {
        self.send(message("log", &[&LOG_WARNING, &reason]))?;
        self.send(message("done", &[&sys::ERR_PLUGIN_FAILED, &(), &(), &0, &reason]))
    }

    fn send(&mut self, out: Writer) -> Result<()> {
        check(unsafe {
            sys::raftcs_channel_send(self.0 .0, out.bytes.as_ptr().cast(), out.bytes.len())
        })
    }

    fn receive(&mut self) -> Result<Vec<u8>> {
        let (mut data, mut size) = (null(), 0);
        check(unsafe { sys::raftcs_channel_receive(self.0 .0, -1, &mut data, &mut size) })?;
        Ok(unsafe { copy(data, size) })
    }

    /// Returns the first field of the node's answer.
    fn ask<T: Data>(&mut self, name: &str, fields: &[&dyn Data]) -> Result<T> {
        self.send(message(name, fields))?;
        let answer = self.receive()?;
        let first =
            split_call(&answer).and_then(|(_, fields)| T::read(fields.first()?, Purpose::Call));
        first.ok_or_else(|| Error::refusal(sys::ERR_MALFORMED, ""))
    }

    pub fn deliver(&mut self, name: &str, fields: &[&dyn Data]) -> Result<()> {
        check(self.ask(name, fields)?)
    }

    pub fn snapshot(&mut self) -> impl Read + '_ {
        Snapshot { channel: self, part: Cursor::default() }
    }
}

/// Safety: `data` has `size` bytes, and may be null if there are none.
pub(crate) unsafe fn copy(data: *const c_void, size: usize) -> Vec<u8> {
    match size {
        0 => Vec::new(),
        _ => std::slice::from_raw_parts(data.cast(), size).to_vec(),
    }
}

fn io_error(error: Error) -> io::Error {
    io::Error::new(io::ErrorKind::Other, error)
}

impl Write for Channel {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let part = Bytes(data[..data.len().min(PART_BYTES)].to_vec());
        self.deliver("write", &[&part]).map_err(io_error)?;
        Ok(part.0.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Snapshot<'a> {
    channel: &'a mut Channel,
    part: Cursor<Vec<u8>>,
}

impl Read for Snapshot<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.part.position() == self.part.get_ref().len() as u64 {
            self.part = Cursor::new(self.channel.ask::<Bytes>("read", &[]).map_err(io_error)?.0);
        }
        self.part.read(out)
    }
}
