//! The commands of the kv service (plugins/kv/README.md). Their encodings and error messages are in
//! kv_commands.rs, which is generated from a list that all languages share.

use crate::kv_code::{COMPARE_FAILED, NOT_FOUND};
use crate::kv_commands::{self as commands, Command, SENTENCES};
use crate::msgpack::{unpack, Value};
use crate::requests::Latest;
use crate::{Call, Client, Error, Reply, Request, Result};
use std::time::Duration;

const PAGE: usize = 10_000;

/// A client of the kv service. A missing key and a failed comparison are results. Any other refusal
/// is an error with the status APPLY_REJECTED and a [`kv_code`](crate::kv_code) in `app_code`.
#[derive(Clone)]
pub struct Kv {
    pub(crate) client: Client,
    pub(crate) service: String,
    latest: Latest,
}

/// A key with its value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    pub version: u64,
}

/// A change of a watched key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Change {
    Put(Entry),
    Delete {
        key: Vec<u8>,
        version: u64,
    },
    /// Some changes of this key or prefix were missed: the watch has ended because the session fell
    /// behind. Watch it again. A [`Watcher`](crate::Watcher) does so automatically, and delivers
    /// the current values next.
    Lost {
        key: Vec<u8>,
        is_prefix: bool,
    },
}

/// A condition of [`Kv::transact`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison<'a> {
    /// The key has this value; None: there is no such key.
    Value(&'a [u8], Option<&'a [u8]>),
    /// The key has this version; 0: there is no such key.
    Version(&'a [u8], u64),
    /// The lock is held with this fencing token.
    Lock(&'a [u8], u64),
    /// The election is held with this fencing token.
    Election(&'a [u8], u64),
}

/// A change of [`Kv::transact`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Write<'a> {
    Put(&'a [u8], &'a [u8]),
    Delete(&'a [u8]),
}

/// The holder of a lock or the leader of an election.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    pub fence: u64,
    /// The leader's value. A lock has none.
    pub value: Vec<u8>,
    /// The number of waiters.
    pub waiting: u64,
}

fn answer(reply: &Reply, results: &[i32]) -> Result<bool> {
    if reply.app_code == 0 || results.contains(&reply.app_code) {
        return Ok(reply.app_code == 0);
    }
    Err(Error::rejected(reply.app_code, &SENTENCES))
}

pub(crate) fn number(reply: Reply) -> Result<i64> {
    answer(&reply, &[])?;
    Ok(unpack(&reply.data, 1)?[0].int())
}

fn version(reply: Reply) -> Result<u64> {
    number(reply).map(|version| version as u64)
}

pub(crate) fn nothing(reply: Reply) -> Result<()> {
    answer(&reply, &[]).map(drop)
}

fn holder(reply: Reply) -> Result<Option<Holder>> {
    if !answer(&reply, &[NOT_FOUND])? {
        return Ok(None);
    }
    let mut found = unpack(&reply.data, 3)?;
    let (fence, waiting) = (found[0].int() as u64, found[2].int() as u64);
    Ok(Some(Holder { fence, value: found.remove(1).bytes(), waiting }))
}

/// One page of a range, and the start of the next.
type Page = (Vec<Entry>, Option<Vec<u8>>);

fn page(reply: Reply) -> Result<Page> {
    answer(&reply, &[])?;
    let mut found = unpack(&reply.data, 2)?;
    let rows = found.remove(1).array();
    let entries: Vec<Entry> = rows.into_iter().filter_map(|row| entry(row.array())).collect();
    let last = entries.last().filter(|_| found[0] == Value::Bool(true));
    let next = last.map(|last| [&last.key[..], &[0]].concat());
    Ok((entries, next))
}

impl Kv {
    pub fn new(client: &Client) -> Kv {
        Kv::named(client, "kv")
    }

    /// The service under another name.
    pub fn named(client: &Client, service: &str) -> Kv {
        Kv { client: client.clone(), service: service.to_owned(), latest: Latest::default() }
    }

    fn start<T>(&self, is_query: bool, command: Command, read: fn(Reply) -> Result<T>) -> Call<T> {
        let mut call = self.client.start(is_query, &self.service, &command.payload, read);
        call.since = command.since;
        call
    }

    fn run<T>(&self, command: Command, read: fn(Reply) -> Result<T>) -> Call<T> {
        self.start(false, command, read)
    }

    fn ask<T>(&self, query: Command, read: fn(Reply) -> Result<T>) -> Call<T> {
        self.start(true, query, read)
    }

    /// Sets a key and returns its version.
    pub fn put(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Call<u64> {
        self.run(commands::put(key.as_ref(), value.as_ref()), version)
    }

    /// Sets an ephemeral or expiring key. The service deletes it when this client's session ends if
    /// `bound` is set, and after `ttl`.
    pub fn put_passing(
        &self,
        key: impl AsRef<[u8]>,
        value: impl AsRef<[u8]>,
        bound: bool,
        ttl: Option<Duration>,
    ) -> Call<u64> {
        let ttl_ms = ttl.map_or(0, |ttl| (ttl.as_micros().min(1 << 60) as i64 + 999) / 1000);
        let ttl_ms = ttl_ms.max(i64::from(ttl.is_some()));
        self.run(commands::put_passing(key.as_ref(), value.as_ref(), bound, ttl_ms), version)
    }

    /// None: there is no such key.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Call<Option<Vec<u8>>> {
        self.ask(commands::get(key.as_ref()), |reply| {
            if !answer(&reply, &[NOT_FOUND])? {
                return Ok(None);
            }
            Ok(Some(unpack(&reply.data, 1)?.remove(0).bytes()))
        })
    }

    /// The value and its version.
    pub fn get_entry(&self, key: impl AsRef<[u8]>) -> Call<Option<(Vec<u8>, u64)>> {
        self.ask(commands::get(key.as_ref()), |reply| {
            if !answer(&reply, &[NOT_FOUND])? {
                return Ok(None);
            }
            let mut found = unpack(&reply.data, 2)?;
            let version = found[1].int() as u64;
            Ok(Some((found.remove(0).bytes(), version)))
        })
    }

    /// Deletes a key, and returns whether it existed.
    pub fn delete(&self, key: impl AsRef<[u8]>) -> Call<bool> {
        self.run(commands::delete(key.as_ref()), |reply| answer(&reply, &[NOT_FOUND]))
    }

    /// Deletes all keys that begin with `prefix`, and says how many there were. More than 10,000
    /// take several commands.
    pub async fn delete_prefix(&self, prefix: impl AsRef<[u8]>) -> Result<u64> {
        let (mut deleted, mut part, mut kv) = (0, 1, self.clone());
        loop {
            let command = commands::delete_prefix(prefix.as_ref());
            let (count, more) = kv
                .run(command, |reply| {
                    answer(&reply, &[])?;
                    let found = unpack(&reply.data, 3)?;
                    Ok((found[1].int() as u64, found[2] == Value::Bool(true)))
                })
                .await?;
            deleted += count;
            if !more {
                return Ok(deleted);
            }
            part += 1;
            kv.client = self.client.part(part);
        }
    }

    /// Sets a key to `value` if it holds `expected`, and says whether it did. None is "no such key"
    /// in both.
    pub fn compare_and_swap(
        &self,
        key: impl AsRef<[u8]>,
        expected: Option<&[u8]>,
        value: Option<&[u8]>,
    ) -> Call<bool> {
        let command = commands::cas(key.as_ref(), expected, value);
        self.run(command, |reply| answer(&reply, &[COMPARE_FAILED]))
    }

    /// Applies all writes if all comparisons hold, and otherwise none. It returns which.
    pub fn transact(&self, comparisons: &[Comparison], writes: &[Write]) -> Call<bool> {
        let compared = comparisons.iter().map(|each| {
            let (what, name, wanted): (&str, &[u8], Value) = match *each {
                Comparison::Value(key, value) => ("value", key, value.into()),
                Comparison::Version(key, version) => ("version", key, (version as i64).into()),
                Comparison::Lock(name, fence) => ("lock", name, (fence as i64).into()),
                Comparison::Election(name, fence) => ("election", name, (fence as i64).into()),
            };
            Value::Array(vec![what.into(), name.into(), wanted])
        });
        let changed = writes.iter().map(|each| {
            Value::Array(match *each {
                Write::Put(key, value) => vec!["put".into(), key.into(), value.into()],
                Write::Delete(key) => vec!["del".into(), key.into()],
            })
        });
        let command = commands::transact(compared.collect(), changed.collect());
        self.run(command, |reply| answer(&reply, &[COMPARE_FAILED]))
    }

    /// Adds to a number and returns the sum. A missing key counts as 0.
    pub fn increment(&self, key: impl AsRef<[u8]>, delta: i64) -> Call<i64> {
        self.run(commands::incr(key.as_ref(), delta), number)
    }

    /// Adds to the end of a value, and returns the key's new version.
    pub fn append(&self, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Call<u64> {
        self.run(commands::append(key.as_ref(), value.as_ref()), version)
    }

    /// Returns the holder of a lock, or None if the lock is free.
    pub fn holder(&self, lock: impl AsRef<[u8]>) -> Call<Option<Holder>> {
        self.ask(commands::holder(lock.as_ref()), holder)
    }

    /// Returns the leader of an election, if there is one.
    pub fn leader(&self, election: impl AsRef<[u8]>) -> Call<Option<Holder>> {
        self.ask(commands::leader(election.as_ref()), holder)
    }

    pub(crate) fn page(&self, first: &[u8], end: Option<&[u8]>, limit: usize) -> Call<Page> {
        self.ask(commands::range(first, end, limit as i64), page)
    }

    /// Returns in order up to `limit` keys from `first` to before `end` (None is unbounded).
    pub async fn range(
        &self,
        first: &[u8],
        end: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<Entry>> {
        let mut entries: Vec<Entry> = Vec::new();
        let mut next = Some(first.to_owned());
        while let Some(from) = next.filter(|_| entries.len() < limit) {
            let (page, after) = self.page(&from, end, PAGE.min(limit - entries.len())).await?;
            entries.extend(page);
            next = after;
        }
        Ok(entries)
    }

    fn watch_at(&self, key: &[u8], is_prefix: bool, version: u64) -> Call<()> {
        self.run(commands::watch_from(key, is_prefix, version as i64), nothing)
    }

    /// Makes [`next_change`](Kv::next_change) deliver a key's current value and each later change.
    /// For a dedicated stream, see [`watcher`](Kv::watcher).
    pub fn watch(&self, key: impl AsRef<[u8]>) -> Call<()> {
        self.run(commands::watch(key.as_ref(), false), nothing)
    }

    /// The same for all keys that begin with `prefix`.
    pub fn watch_prefix(&self, prefix: impl AsRef<[u8]>) -> Call<()> {
        self.run(commands::watch(prefix.as_ref(), true), nothing)
    }

    /// Like `watch`, but starts with the changes at or after a version instead of the current
    /// value. It fails with the `app_code` 8 if the service no longer retains them. It needs
    /// version 3 of the service.
    pub fn watch_from(&self, key: impl AsRef<[u8]>, version: u64) -> Call<()> {
        self.watch_at(key.as_ref(), false, version)
    }

    /// The same for all keys that begin with `prefix`.
    pub fn watch_prefix_from(&self, prefix: impl AsRef<[u8]>, version: u64) -> Call<()> {
        self.watch_at(prefix.as_ref(), true, version)
    }

    /// Returns the service's latest version. Later reads are at least as new, so a watch can start
    /// from it.
    pub fn version(&self) -> Call<u64> {
        self.ask(commands::version(), |reply| {
            answer(&reply, &[])?;
            Ok(unpack(&reply.data, 2)?[1].int() as u64)
        })
    }

    pub fn unwatch(&self, key: impl AsRef<[u8]>) -> Call<()> {
        self.run(commands::unwatch(key.as_ref(), false), nothing)
    }

    pub fn unwatch_prefix(&self, prefix: impl AsRef<[u8]>) -> Call<()> {
        self.run(commands::unwatch(prefix.as_ref(), true), nothing)
    }

    /// Returns the next change of this client's watches, or None when the client is closed. It
    /// consumes [`next_request`](Client::next_request), so use only one of the two. Give each
    /// concurrent reader its own clone of this `Kv`.
    pub async fn next_change(&self) -> Result<Option<Change>> {
        self.latest.set(None);
        while let Some(request) = self.client.next_request().await? {
            if let Some(change) = Change::of(&request) {
                self.latest.set(Some(request));
                return Ok(Some(change));
            }
        }
        Ok(None)
    }
}

fn entry(mut row: Vec<Value>) -> Option<Entry> {
    if row.len() < 3 {
        return None;
    }
    let version = row[2].int() as u64;
    let value = row.remove(1).bytes();
    Some(Entry { key: row.remove(0).bytes(), value, version })
}

impl Change {
    /// Decodes the change in a push, for applications that acknowledge pushes themselves. Returns
    /// None for another kind of push.
    pub fn of(request: &Request) -> Option<Change> {
        let mut fields = unpack(&request.data, 4).ok()?;
        let is_prefix = fields[2] == Value::Bool(true);
        let event = fields.remove(0).bytes();
        let Entry { key, value, version } = entry(fields)?;
        match &event[..] {
            b"put" => Some(Change::Put(Entry { key, value, version })),
            b"del" => Some(Change::Delete { key, version }),
            b"lost" => Some(Change::Lost { key, is_prefix }),
            _ => None,
        }
    }
}
