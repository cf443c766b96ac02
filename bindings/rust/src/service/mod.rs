//! Replicates a struct with typed methods: as a plugin of `raftcs-server` ([`serve`]), or in a node
//! inside your program ([`Server`]).
//!
//! Declare the state with [`record!`](crate::record), the methods with
//! [`methods!`](crate::methods), and implement [`Service`]. Commands and hooks must be
//! deterministic. A panic in one of them halts the service.

mod channel;
mod context;
mod data;
mod definition;
mod macros;
mod program;
mod replica;
mod server;
mod timers;
mod wire;

pub use context::Context;
pub use data::{Bytes, Data, Fields, Kind};
pub use definition::{default_service, Answer, Method, Methods, Refused, Service};
pub use definition::{SessionHook, SnapshotHooks, TimerHook};
pub use definition::{BAD_RESULT, NO_SUCH_METHOD, WRONG_ARGUMENTS};
pub use program::{serve, ServiceType};
pub use server::{Leadership, Server, ServerOptions, TestCluster};
pub use wire::{Purpose, Value, Writer};

use crate::{sys, Call, Client, Error, Outcome, Reply, Request};

#[doc(hidden)]
pub fn call<R: Data>(
    client: &Client,
    service: &str,
    kind: &str,
    name: &str,
    arguments: &[&dyn Data],
) -> Call<R> {
    // The service refuses an argument that is not valid.
    client.start(kind == "query", service, &data::message(name, arguments).bytes, read_reply)
}

fn read_reply<R: Data>(reply: Reply) -> crate::Result<R> {
    let app_code = reply.app_code;
    let error = |status, text: &str| Error {
        outcome: Outcome::Applied,
        app_code,
        ..Error::refusal(status, text)
    };
    if app_code != 0 {
        return Err(error(sys::ERR_APPLY_REJECTED, &String::from_utf8_lossy(&reply.data)));
    }
    Value::parse(&reply.data, wire::STATE_DEPTH_MAX)
        .and_then(|value| R::read(&value, Purpose::Call))
        .ok_or_else(|| error(sys::ERR_MALFORMED, "the method ran, but its result has another type"))
}

/// The value at `position`, from 0, of a push with this name. None for any other request.
pub fn read_push<T: Data>(request: &Request, name: &str, position: usize) -> Option<T> {
    let (_, values) = wire::split_call(&request.data).filter(|(found, _)| *found == name)?;
    T::read(values.get(position)?, Purpose::Call)
}
