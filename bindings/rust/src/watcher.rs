//! The changes of one key or prefix, as a dedicated stream.
//!
//! Each watcher has its own session, because the service reports a change once per session, however
//! many watches cover the key. This also keeps a slow reader from delaying others. A watcher tracks
//! its position, and resumes there if its session is lost or the service ends its watch for being
//! slow.

use crate::recipe::{Recipe, Step};
use crate::{block_on, sys, Change, Client, Entry, Kv, Result};
use std::thread;
use std::time::Duration;

/// The changes of the key or prefix given to [`Kv::watcher`]. Read them with
/// [`next_change`](Watcher::next_change), or as an iterator, which blocks. [`Change::Lost`] means
/// that the service no longer retains some changes; the current values follow.
pub struct Watcher {
    client: Client, // a session of its own
    recipe: Recipe,
    is_prefix: bool,
}

impl Kv {
    /// Returns a dedicated stream of a key's current value and changes. It needs version 3 of the
    /// service.
    pub async fn watcher(&self, key: impl AsRef<[u8]>) -> Result<Watcher> {
        Watcher::begin(self, key.as_ref(), false, None).await
    }

    /// The same for all keys that begin with `prefix`.
    pub async fn watcher_prefix(&self, prefix: impl AsRef<[u8]>) -> Result<Watcher> {
        Watcher::begin(self, prefix.as_ref(), true, None).await
    }

    /// Like `watcher`, but starts with the changes at or after a version instead of the current
    /// value.
    pub async fn watcher_from(&self, key: impl AsRef<[u8]>, version: u64) -> Result<Watcher> {
        Watcher::begin(self, key.as_ref(), false, Some(version)).await
    }

    /// The same for all keys that begin with `prefix`.
    pub async fn watcher_prefix_from(
        &self,
        prefix: impl AsRef<[u8]>,
        version: u64,
    ) -> Result<Watcher> {
        Watcher::begin(self, prefix.as_ref(), true, Some(version)).await
    }
}

impl Watcher {
    async fn begin(kv: &Kv, key: &[u8], is_prefix: bool, from: Option<u64>) -> Result<Watcher> {
        let recipe = Recipe::watcher(&kv.service, key, is_prefix, from)?;
        let mut watcher =
            Watcher { client: kv.client.companion_options().open()?, recipe, is_prefix };
        watcher.recipe.run(&watcher.client).await?;
        // The reader is waiting for a change anyway.
        watcher.client = watcher.client.with_timeout(Duration::MAX);
        Ok(watcher)
    }

    /// Waits for the next change.
    pub async fn next_change(&mut self) -> Result<Change> {
        let Step { kind, key, data, number: version, .. } = self.recipe.run(&self.client).await?;
        Ok(match kind {
            sys::KV_STEP_PUT => Change::Put(Entry { key, value: data, version }),
            sys::KV_STEP_DELETE => Change::Delete { key, version },
            _ => Change::Lost { key, is_prefix: self.is_prefix },
        })
    }
}

impl Iterator for Watcher {
    type Item = Result<Change>;

    fn next(&mut self) -> Option<Result<Change>> {
        Some(block_on(self.next_change()))
    }
}

/// It does not wait for the session to close, because no server may be reachable.
impl Drop for Watcher {
    fn drop(&mut self) {
        let client = self.client.clone();
        let _ = thread::Builder::new().spawn(move || client.close());
    }
}
