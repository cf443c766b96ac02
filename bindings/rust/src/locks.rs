//! Locks and elections of the kv service.
//!
//! The cluster gives a lock to a session, and again to the session that has it. So each lock has a
//! client of its own while it is held or waited for: threads and tasks exclude each other as
//! programs do, and wait in the same line. An attempt that is dropped ends its session, and so its
//! place, also a grant that is under way.

use crate::call::block_until;
use crate::kv::{nothing, number};
use crate::kv_commands as commands;
use crate::recipe::Recipe;
use crate::{status, sys, Client, Error, Options, Outcome, Result};
use std::thread;
use std::time::{Duration, Instant};

/// Makes locks and elections.
#[derive(Clone)]
pub struct Locks {
    options: Options,
    service: String,
}

/// A lock that is held, or an election that was won. It ends with this object.
pub struct Lock {
    client: Client,
    service: String,
    name: Vec<u8>,
    is_election: bool,
    fence: u64,
    losses: u64, // of the client's sessions, when it was granted
}

impl Locks {
    /// `options` are those of the client that each lock has for itself.
    pub fn new(options: &Options) -> Locks {
        Locks::named(options, "kv")
    }

    /// The service under another name.
    pub fn named(options: &Options, service: &str) -> Locks {
        Locks { options: options.companion(), service: service.to_owned() }
    }

    /// Waits for its turn. Who drops the future gives the place up.
    pub async fn acquire(&self, name: impl AsRef<[u8]>) -> Result<Lock> {
        self.claim(name.as_ref(), None).await
    }

    /// Blocks this thread; TIMED_OUT when its turn has not come by then, also when no server answers.
    pub fn acquire_within(&self, name: impl AsRef<[u8]>, timeout: Duration) -> Result<Lock> {
        self.within(timeout, name.as_ref(), None)
    }

    /// Waits until this one leads. Meanwhile the key `name` has the leader's value: others read it
    /// with [`Kv::get`](crate::Kv::get) and follow it with [`Kv::watch`](crate::Kv::watch).
    pub async fn campaign(&self, name: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Result<Lock> {
        self.claim(name.as_ref(), Some(value.as_ref())).await
    }

    /// As [`acquire_within`](Locks::acquire_within).
    pub fn campaign_within(
        &self,
        name: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        timeout: Duration,
    ) -> Result<Lock> {
        self.within(timeout, name.as_ref(), Some(value.as_ref()))
    }

    fn within(&self, timeout: Duration, name: &[u8], value: Option<&[u8]>) -> Result<Lock> {
        block_until(Some(Instant::now() + timeout), self.claim(name, value)).unwrap_or_else(|| {
            Err(Error::refusal(status::ERR_TIMED_OUT, "the lock was not granted in time"))
        })
    }

    async fn claim(&self, name: &[u8], value: Option<&[u8]>) -> Result<Lock> {
        let client = self.options.open()?;
        let mut attempt = Attempt(Some(client.clone()));
        let mut recipe = Recipe::lock(&self.service, name, value)?;
        let grant = recipe.run(&client).await.map_err(|error| match error.outcome {
            Outcome::Unknown => Error { outcome: Outcome::NotApplied, ..error }, // the session ends
            _ => error,
        })?;
        attempt.0 = None;
        let (service, name, is_election) = (self.service.clone(), name.to_owned(), value.is_some());
        Ok(Lock { client, service, name, is_election, fence: grant.number, losses: grant.losses })
    }
}

/// The client of an attempt that has not succeeded. Nobody waits for its end: there may be no server
/// to hear of it.
struct Attempt(Option<Client>);

impl Drop for Attempt {
    fn drop(&mut self) {
        if let Some(client) = self.0.take() {
            unsafe { sys::raftcs_client_close(client.shared().client, 0) };
            let _ = thread::Builder::new().spawn(move || drop(client));
        }
    }
}

impl Lock {
    /// The number of this grant, higher than those of all before it: let what is written to refuse
    /// lower ones.
    pub fn fence(&self) -> u64 {
        self.fence
    }

    /// As far as is known here. After a pause it may be wrong for a moment: what must not happen
    /// twice needs the number.
    pub fn is_held(&self) -> bool {
        self.client.shared().inbox.losses() == self.losses
    }

    /// Gives an election another value, while this one leads.
    pub async fn proclaim(&self, value: impl AsRef<[u8]>) -> Result<()> {
        let command = commands::campaign(&self.name, value.as_ref(), true).payload;
        if self.is_held() {
            let reply = self.client.submit(&self.service, &command).await?;
            if number(reply)? as u64 == self.fence {
                return Ok(());
            }
        }
        Err(Error::refusal(status::ERR_SESSION_EXPIRED, "leadership was lost"))
    }

    /// Gives it back. An error says that it was lost before.
    pub async fn release(self) -> Result<()> {
        let give_back = if self.is_election { commands::resign } else { commands::unlock };
        let command = give_back(&self.name, self.fence as i64).payload;
        nothing(self.client.submit(&self.service, &command).await?)
    }
}
