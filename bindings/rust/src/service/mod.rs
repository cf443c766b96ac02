//! Replicates a struct with typed methods: as a plugin of `raftcs-server` ([`serve`]), or in a node
//! inside your program ([`Server`]).
//!
//! Declare the state with [`record!`](crate::record), the methods with
//! [`methods!`](crate::methods), and implement [`Service`]. Commands and hooks must be
//! deterministic. A panic in one of them halts the service. [Table services](crate::tables) have
//! neither restriction.

pub(crate) mod channel;
mod context;
pub(crate) mod data;
mod definition;
mod macros;
pub(crate) mod program;
mod replica;
mod server;
mod timers;
pub(crate) mod wire;

pub use crate::msgpack::Value;
pub use context::Context;
#[doc(hidden)]
pub use data::declare_record;
pub use data::{Bytes, Data, Fields, Kind};
pub use definition::{default_service, Answer, Method, Methods, Refused, Service};
pub use definition::{SessionHook, SnapshotHooks, TimerHook};
pub use definition::{BAD_RESULT, NO_SUCH_METHOD, OVER_QUOTA, WRONG_ARGUMENTS};
pub use program::{serve, Servable, ServiceType};
pub use server::{Leadership, Server, ServerOptions, TestCluster};
pub use wire::{Purpose, Writer};

use crate::{sys, Call, Client, Error, Outcome, Reply, Request};
use std::ffi::CStr;
use std::sync::Mutex;

/// Fails if an argument would lose data. The service refuses one that is not valid.
pub(crate) fn encode_call(name: &str, arguments: &[&dyn Data]) -> crate::Result<Writer> {
    let mut out = Writer::new(Purpose::Call);
    out.table.destination = wire::Destination::Argument;
    out.array(1 + arguments.len()).text(name);
    for (number, argument) in (1..).zip(arguments) {
        argument.write(&mut out);
        if let Some(loss) = &out.table.loss {
            let text = format!("cannot send argument {number} of '{name}': {loss}");
            return Err(Error::refusal(sys::ERR_INVALID_ARGUMENT, &text));
        }
    }
    Ok(out)
}

fn warn_once(method: &str, warning: &str) {
    static METHODS: Mutex<Vec<String>> = Mutex::new(Vec::new());
    let mut methods = METHODS.lock().unwrap();
    if !methods.iter().any(|known| known == method) {
        methods.push(method.to_owned());
        eprintln!("raftcs: warning: in a call of '{method}', {warning}");
    }
}

#[doc(hidden)]
pub fn call<R: Data>(
    client: &Client,
    service: &str,
    kind: &str,
    name: &str,
    arguments: &[&dyn Data],
) -> Call<R> {
    call_declared(client, service, kind, name, arguments, None)
}

pub(crate) fn call_declared<R: Data>(
    client: &Client,
    service: &str,
    kind: &str,
    name: &str,
    arguments: &[&dyn Data],
    declaration: Option<&'static CStr>,
) -> Call<R> {
    let is_query = kind == "query";
    let read = if is_query { read_reply::<R, true> } else { read_reply::<R, false> };
    match encode_for_client(name, arguments) {
        Ok(call) => client.start_declared(is_query, service, &call, read, declaration),
        Err(error) => client.failed_call(error, read),
    }
}

pub(crate) fn encode_for_client(name: &str, arguments: &[&dyn Data]) -> crate::Result<Vec<u8>> {
    let out = encode_call(name, arguments)?;
    if let Some(warning) = &out.table.warning {
        warn_once(name, warning);
    }
    Ok(out.bytes)
}

pub(crate) fn read_reply<R: Data, const IS_QUERY: bool>(reply: Reply) -> crate::Result<R> {
    let app_code = reply.app_code;
    let error =
        |status, outcome, text: &str| Error { outcome, app_code, ..Error::refusal(status, text) };
    let bad_result = || {
        let (what, outcome) = match IS_QUERY {
            true => ("the query ran", Outcome::None),
            false => ("the command was applied", Outcome::Applied),
        };
        let text = format!("{what}, but its result is too large or not of the declared type");
        error(sys::ERR_MALFORMED, outcome, &text)
    };
    match app_code {
        0 => Value::parse(&reply.data, wire::STATE_DEPTH_MAX)
            .and_then(|value| data::read_received(&value))
            .ok_or_else(bad_result),
        BAD_RESULT => Err(bad_result()),
        _ => {
            let text = String::from_utf8_lossy(&reply.data);
            Err(error(sys::ERR_APPLY_REJECTED, Outcome::Applied, &text))
        }
    }
}

/// The value at `position`, from 0, of a push with this name. None for any other request.
pub fn read_push<T: Data>(request: &Request, name: &str, position: usize) -> Option<T> {
    let (_, values) = wire::split_call(&request.data).filter(|(found, _)| *found == name)?;
    data::read_received(values.get(position)?)
}
