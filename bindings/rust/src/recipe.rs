//! Does the I/O for the library's watcher and lock state machines (raftcs_kv_recipes.h).

use crate::error::check;
use crate::kv_commands::SENTENCES;
use crate::{sys, Client, Error, Reply, Result};
use std::os::raw::c_void;
use std::ptr::null_mut;

/// One watcher or lock attempt.
pub(crate) struct Recipe {
    handle: *mut c_void,
    service: String,
    since: i32, // the version of the service that it needs
}

// The handle is bound to no thread, and is used only through `&mut self`.
unsafe impl Send for Recipe {}
unsafe impl Sync for Recipe {}

pub(crate) struct Step {
    pub kind: i32,
    pub key: Vec<u8>,
    pub data: Vec<u8>,
    pub number: u64,
    pub losses: u64,
}

impl Recipe {
    pub fn watcher(service: &str, key: &[u8], is_prefix: bool, from: Option<u64>) -> Result<Self> {
        let prefix = if is_prefix { sys::KV_WATCHER_PREFIX } else { 0 };
        let flags = (prefix | from.map_or(0, |_| sys::KV_WATCHER_FROM_VERSION)) as u32;
        let version = from.unwrap_or(0) as i64;
        Recipe::create(service, 3, |out| unsafe {
            sys::raftcs_kv_watcher_create(key.as_ptr().cast(), key.len(), flags, version, 0, out)
        })
    }

    /// With `value` it is an election.
    pub fn lock(service: &str, name: &[u8], value: Option<&[u8]>) -> Result<Self> {
        let flags = value.map_or(0, |_| sys::KV_LOCK_ELECTION) as u32;
        let value = value.unwrap_or_default();
        let (name_at, value_at) = (name.as_ptr().cast(), value.as_ptr().cast());
        Recipe::create(service, 2, |out| unsafe {
            sys::raftcs_kv_lock_create(name_at, name.len(), flags, value_at, value.len(), out)
        })
    }

    fn create(service: &str, since: i32, make: impl Fn(&mut *mut c_void) -> i32) -> Result<Self> {
        let mut handle = null_mut();
        check(make(&mut handle))?;
        Ok(Recipe { handle, service: service.to_owned(), since })
    }

    /// Returns the next result. Dropping the future loses nothing.
    pub async fn run(&mut self, client: &Client) -> Result<Step> {
        loop {
            let step = self.next(client.shared().inbox.losses())?;
            let result = match step.kind {
                sys::KV_STEP_COMMAND | sys::KV_STEP_QUERY => {
                    let is_query = step.kind == sys::KV_STEP_QUERY;
                    let reply = client.start(is_query, &self.service, &step.data, Ok).await;
                    reply.and_then(|reply| self.answer(reply))
                }
                sys::KV_STEP_WAIT => self.wait(client).await,
                _ => return Ok(step),
            };
            match result {
                Err(error) if error.status == sys::ERR_SESSION_EXPIRED => client.reopen()?,
                other => other?,
            }
        }
    }

    fn next(&mut self, losses: u64) -> Result<Step> {
        let mut step: sys::KvStep = unsafe { std::mem::zeroed() };
        step.struct_size = std::mem::size_of_val(&step) as u32;
        check(unsafe { sys::raftcs_kv_recipe_next(self.handle, losses, &mut step) })?;
        let key = unsafe { std::slice::from_raw_parts(step.key.cast(), step.key_len) }.to_vec();
        let data = unsafe { std::slice::from_raw_parts(step.data.cast(), step.data_len) }.to_vec();
        Ok(Step { kind: step.next, key, data, number: step.number, losses })
    }

    fn answer(&mut self, reply: Reply) -> Result<()> {
        let (code, data) = (reply.app_code, reply.data.as_ptr().cast());
        match unsafe { sys::raftcs_kv_recipe_answer(self.handle, code, data, reply.data.len()) } {
            sys::ERR_APPLY_REJECTED => Err(Error::rejected(code, &SENTENCES).of_since(self.since)),
            status => check(status),
        }
    }

    async fn wait(&mut self, client: &Client) -> Result<()> {
        let request = client.next_request().await;
        if request.is_err() {
            check(unsafe { sys::raftcs_kv_recipe_lost(self.handle) })?;
        }
        let data = request?.ok_or_else(|| Error::refusal(sys::ERR_CLOSED, ""))?.data;
        check(unsafe { sys::raftcs_kv_recipe_heard(self.handle, data.as_ptr().cast(), data.len()) })
    }
}

impl Drop for Recipe {
    fn drop(&mut self) {
        unsafe { sys::raftcs_kv_recipe_destroy(self.handle) };
    }
}
