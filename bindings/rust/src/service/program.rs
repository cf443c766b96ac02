//! Offers service types to a node and serves their instances, in a plugin or an embedded node.

use super::channel::{explain, Channel, Handle};
use super::data::message;
use super::replica::{layout_hash, Fallible, Handler, Replica};
use super::wire::split_call;
use super::{default_service, Purpose, Service, Writer};
use crate::client::c_text;
use crate::error::check_library_version;
use crate::{sys, Result};
use std::any::Any;
use std::os::raw::c_void;
use std::panic::{catch_unwind, resume_unwind, AssertUnwindSafe};

const HAS_DIGEST: u32 = 8;
const BEGINS_HIGHEST: u32 = 16;
const EARLY_REPLIES: u32 = 32;
pub(crate) const TABLES: u32 = 64;
const TYPED: u32 = 1024;
const VERSION: &str = concat!("rust-", env!("CARGO_PKG_VERSION"));
const DIGEST_KIND: u64 = 6 << 32;
const LAYOUT_MASK: u64 = 0x7f_ffff;
const LAYOUT_SHIFT: u32 = 40;

/// A [`Service`] or a [`TableService`](crate::tables::TableService).
pub trait Servable {
    #[doc(hidden)]
    fn service_type() -> ServiceType;
}

impl<S: Service> Servable for S {
    fn service_type() -> ServiceType {
        ServiceType::deterministic::<S>()
    }
}

#[derive(Clone, Copy)]
enum Code {
    Deterministic(fn() -> Box<dyn Handler>),
    /// The address of a `raftcs_sm_type_t` that is never freed.
    Tables(usize),
}

/// A service, for [`serve`].
#[derive(Clone)]
pub struct ServiceType {
    id: &'static str,
    offer: Vec<u8>,
    code: Code,
}

impl ServiceType {
    /// Panics if the declaration is not supported.
    pub fn of<S: Servable>() -> ServiceType {
        catch_unwind(S::service_type).unwrap_or_else(|cause| {
            // A node reports a plugin's last output, which would be the hint about backtraces.
            eprintln!("{}", panic_text(&*cause));
            resume_unwind(cause)
        })
    }

    pub(crate) fn with_tables(id: &'static str, sm_type: *const c_void) -> ServiceType {
        let offer = message(id, &[&0, &TABLES, &1, &1, &1, &1, &0]).bytes;
        ServiceType { id, offer, code: Code::Tables(sm_type as usize) }
    }

    /// The `raftcs_sm_type_t` of a table service.
    pub(crate) fn sm_type(&self) -> Option<*const c_void> {
        match self.code {
            Code::Tables(address) => Some(address as *const c_void),
            Code::Deterministic(_) => None,
        }
    }

    fn create(&self) -> Option<Box<dyn Handler>> {
        match self.code {
            Code::Deterministic(create) => Some(create()),
            Code::Tables(_) => None,
        }
    }

    fn deterministic<S: Service>() -> ServiceType {
        assert!(S::IS_RECORD || S::SNAPSHOT.is_some(), "{} needs record! or SNAPSHOT", S::ID);
        let calls = S::ON_SESSION_START.map_or(0, |_| 1)
            | S::ON_SESSION_END.map_or(0, |_| 2)
            | S::ON_TIMER.map_or(0, |_| 8)
            | S::ON_INDEX_JUMP.map_or(0, |_| 16);
        let flags = TYPED | BEGINS_HIGHEST | if S::COMPARE { HAS_DIGEST } else { 0 };
        let flags = flags | if S::EARLY_REPLIES { EARLY_REPLIES } else { 0 };
        let version = S::methods().iter().map(|method| method.since).fold(S::VERSION, u32::max);
        let format = u64::from(S::SNAPSHOT_VERSION);
        let layout = S::SNAPSHOT.map_or(layout_hash::<S>() & LAYOUT_MASK | 1, |_| 0);
        let digest_kind = (layout << LAYOUT_SHIFT) + DIGEST_KIND + format;
        let subscriptions = S::methods().into_iter().filter(|method| method.is_subscription);
        let names = subscriptions.map(|method| method.name).collect::<Vec<_>>().join(" ");
        let offer =
            message(S::ID, &[&calls, &flags, &1, &version, &1, &format, &digest_kind, &0, &names]);
        ServiceType {
            id: S::ID,
            offer: offer.bytes,
            code: Code::Deterministic(Replica::<S>::create),
        }
    }
}

/// The version is the binding's. The node notices a correction by the changed executable.
pub(crate) fn hello(types: &[ServiceType]) -> Vec<u8> {
    let mut out = Writer::new(Purpose::Call);
    let name = types.first().map_or("", |first| default_service(first.id));
    out.array(5).text("hello").put(&1).text(name).text(VERSION);
    out.array(types.len()).bytes.extend(types.iter().flat_map(|each| &each.offer));
    out.bytes
}

/// Runs this program as a plugin: install it as NAME.run in the plugins directory of each node.
/// Returns on failure, or when the node no longer needs the process.
pub fn serve(types: &[ServiceType]) -> Result<()> {
    check_library_version()?;
    let address = c_text(&std::env::args().nth(1).unwrap_or_default())?;
    let tables: Vec<_> = types.iter().filter_map(ServiceType::sm_type).collect();
    let version = c_text(VERSION)?;
    match explain(|failure| unsafe {
        let (address, version) = (address.as_ptr(), version.as_ptr());
        sys::raftcs_tables_serve(address, tables.as_ptr(), tables.len(), version, failure)
    }) {
        Err(error) if error.status == sys::ERR_UNSUPPORTED => {} // not started as a table worker
        ended => return ended,
    }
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
    serve_instance(Channel(handle), types)
}

pub(crate) fn panic_text(cause: &(dyn Any + Send)) -> String {
    let owned = cause.downcast_ref::<String>().map(String::as_str);
    format!("panic: {}", owned.or_else(|| cause.downcast_ref().copied()).unwrap_or("unknown"))
}

pub(crate) fn serve_instance(mut channel: Channel, types: &[ServiceType]) -> Result<()> {
    let mut replica = None;
    loop {
        let call = channel.receive()?;
        // After a failed command the node discards the replica, so no broken state is seen.
        let done = catch_unwind(AssertUnwindSafe(|| -> Fallible<Writer> {
            let (name, fields) = split_call(&call).ok_or("the node sent a malformed call")?;
            if name == "create" {
                let found = types.iter().find(|each| fields[0].text() == Some(each.id));
                replica = found.and_then(ServiceType::create);
            }
            replica.as_mut().ok_or("no such type")?.handle(&mut channel, name, &fields)
        }));
        match done {
            Ok(Ok(done)) => channel.send(done)?,
            Ok(Err(error)) => channel.fail(error.to_string())?,
            Err(cause) => channel.fail(panic_text(&*cause))?,
        }
    }
}
