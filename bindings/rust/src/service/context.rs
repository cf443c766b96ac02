//! The context that commands and hooks receive.

use super::channel::Channel;
use super::data::{message, Bytes, Data};
use super::timers::Timers;

const DEADLINE_MAX_MS: i64 = 9_000_000_000_000;
pub(crate) const PAYLOAD_BYTES_MAX: usize = 16 << 20;

/// What a command or hook can see and do besides changing the state.
pub struct Context<'a> {
    /// Of the command in the log; 0 in hooks.
    pub index: u64,
    /// That sent the command, or that starts or ends; 0 in a timer.
    pub session: u64,
    /// Cluster time, not the time of day.
    pub now_ms: i64,
    /// The behaviour version in force.
    pub version: u32,
    pub(super) has_timer_hook: bool,
    pub(super) timers: &'a mut Timers,
    pub(super) channel: &'a mut Channel,
}

impl Context<'_> {
    /// Sets or replaces a timer, which calls [`ON_TIMER`](super::Service::ON_TIMER) once.
    pub fn after(&mut self, delay_ms: i64, name: &str) {
        assert!(self.has_timer_hook, "a timer needs Service::ON_TIMER");
        self.timers.set(name, self.now_ms.saturating_add(delay_ms.max(1)).min(DEADLINE_MAX_MS));
    }

    /// Removes a timer, if it exists.
    pub fn cancel(&mut self, name: &str) {
        self.timers.cancel(name);
    }

    /// Sends values to a session. False if its window is full or the push exceeds 16 MiB.
    pub fn push(&mut self, session: u64, name: &str, values: &[&dyn Data]) -> bool {
        let payload = message(name, values);
        assert!(payload.is_valid, "a push has a float that is not finite, or nested Options");
        // If the channel has closed, the node has discarded this replica.
        payload.bytes.len() <= PAYLOAD_BYTES_MAX
            && self.channel.deliver("push", &[&session, &Bytes(payload.bytes)]).is_ok()
    }
}
