//! The IPC channel between a service instance and its node.

use super::data::{message, Bytes, Data};
use super::wire::{split_call, Purpose, Writer};
use crate::client::explained;
use crate::error::check;
use crate::{sys, Error, Result};
use std::io::{self, Cursor, Read, Write};
use std::os::raw::c_void;
use std::ptr::{null, null_mut};

pub(crate) const PART_BYTES: usize = 1 << 20;
pub(crate) const LOG_WARNING: i32 = 3;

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
        crate::error::check_library_version()?;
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

pub(crate) struct Channel(pub Handle);

impl Channel {
    pub fn fail(&mut self, reason: String) -> Result<()> {
        self.send(message("log", &[&LOG_WARNING, &reason]))?;
        self.send(message("done", &[&sys::ERR_PLUGIN_FAILED, &(), &(), &0, &reason]))
    }

    pub fn send(&mut self, out: Writer) -> Result<()> {
        check(unsafe {
            sys::raftcs_channel_send(self.0 .0, out.bytes.as_ptr().cast(), out.bytes.len())
        })
    }

    pub fn receive(&mut self) -> Result<Vec<u8>> {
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
