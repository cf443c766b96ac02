//! Locks and elections of the kv service.
//!
//! The service grants a lock to a session, and grants it again if that session asks again. So each
//! lock has its own client while it holds or waits: threads and tasks exclude each other as
//! processes do, and wait in the same queue. Dropping an attempt closes its session, which drops
//! its place and any grant in flight.

use crate::call::block_until;
use crate::kv::{nothing, number};
use crate::kv_commands as commands;
use crate::recipe::Recipe;
use crate::{status, sys, Client, Error, Options, Outcome, Result};
use std::thread;
use std::time::{Duration, Instant};

/// Acquires locks and campaigns in elections.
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
    losses: u64, // how many sessions the client had lost at the grant
}

impl Locks {
    /// `options` configure the client that each lock opens.
    pub fn new(options: &Options) -> Locks {
        Locks::named(options, "kv")
    }

    /// The service under another name.
    pub fn named(options: &Options, service: &str) -> Locks {
        Locks { options: options.companion(), service: service.to_owned() }
    }

    /// Waits until the lock is granted. Dropping the future leaves the queue of waiters.
    pub async fn acquire(&self, name: impl AsRef<[u8]>) -> Result<Lock> {
        self.claim(name.as_ref(), None).await
    }

    /// Blocks this thread until the lock is granted. It fails with TIMED_OUT after the timeout,
    /// also when no server is reachable.
    pub fn acquire_within(&self, name: impl AsRef<[u8]>, timeout: Duration) -> Result<Lock> {
        self.within(timeout, name.as_ref(), None)
    }

    /// Waits until the caller is elected. The key `name` holds the current leader's value, which
    /// others read with [`Kv::get`](crate::Kv::get) and [`Kv::watch`](crate::Kv::watch).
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

/// The client of an attempt that has not succeeded. Dropping it does not wait for the close,
/// because no server may be reachable.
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
    /// Returns the fencing token, which is higher than that of every earlier grant. The protected
    /// resource should refuse lower tokens.
    pub fn fence(&self) -> u64 {
        self.fence
    }

    /// Whether the lock is still held, as far as this process knows. After a pause it may briefly
    /// be wrong, so protect external effects with the fencing token.
    pub fn is_held(&self) -> bool {
        self.client.shared().inbox.losses() == self.losses
    }

    /// Changes the value of an election while the caller leads.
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

    /// Releases the lock. It fails if the lock was already lost.
    pub async fn release(self) -> Result<()> {
        let give_back = if self.is_election { commands::resign } else { commands::unlock };
        let command = give_back(&self.name, self.fence as i64).payload;
        nothing(self.client.submit(&self.service, &command).await?)
    }
}
