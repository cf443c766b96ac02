//! A session with a cluster.

use crate::error::{check, text_of};
use crate::shared::{Operation, Shared};
use crate::slot::Kept;
use crate::{sys, Call, Error, Reply, Request, Result};
use std::env;
use std::ffi::CString;
use std::future::Future;
use std::os::raw::c_void;
use std::pin::Pin;
use std::ptr::{null, null_mut};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::thread;
use std::time::Duration;

/// What a client is made of. Without endpoints those of RAFTCS_ENDPOINTS in the environment hold:
/// `Options::default().open()`.
#[derive(Clone, Debug, Default)]
pub struct Options {
    settings: Vec<(String, String)>,
    session: Option<Vec<u8>>,
}

impl Options {
    /// `endpoints` are the client addresses of some or all servers, with commas between them.
    pub fn new(endpoints: &str) -> Options {
        Options::default().set("client.endpoints", endpoints)
    }

    /// A setting of docs/operate/settings.md by its name: "client.request.timeout_ms".
    pub fn set(mut self, name: &str, value: impl ToString) -> Options {
        self.settings.push((name.to_owned(), value.to_string()));
        self
    }

    /// Goes on with the session that [`Client::export_session`] gave.
    pub fn session(mut self, token: &[u8]) -> Options {
        self.session = Some(token.to_owned());
        self
    }

    /// For a session of the same program that is no worker, and reads for itself.
    pub(crate) fn companion(&self) -> Options {
        let is_own = |name: &str| name == "client.capabilities" || name == "client.push.ack";
        let settings = self.settings.iter().filter(|(name, _)| !is_own(name)).cloned().collect();
        Options { settings, session: None }
    }

    /// Makes the client and starts to connect.
    pub fn open(&self) -> Result<Client> {
        let mut config = null_mut();
        check(unsafe { sys::raftcs_config_create(&mut config) })?;
        let made = self.create(config);
        unsafe { sys::raftcs_config_destroy(config) };
        let shared = Arc::new(made?);
        check(match &self.session {
            None => unsafe { sys::raftcs_client_open(shared.client) },
            Some(token) => unsafe {
                sys::raftcs_client_resume(shared.client, token.as_ptr().cast(), token.len())
            },
        })?;
        let taker = shared.clone();
        thread::Builder::new()
            .name("raftcs events".into())
            .spawn(move || taker.pump())
            .map_err(|error| Error::refusal(sys::ERR_RESOURCE_LIMIT, &error.to_string()))?;
        let owner = Arc::new(Owner { shared, companion: self.companion() });
        Ok(Client {
            owner,
            timeout_ms: 0,
            is_stale: false,
            is_blocking: false,
            max_age_ms: 0,
            min_index: 0,
            name: None,
            same: None,
        })
    }

    fn create(&self, config: *mut c_void) -> Result<Shared> {
        // Requests are acknowledged when the user has them, not when they come.
        set(config, "client.push.ack", "manual")?;
        if let Some(endpoints) = env::var("RAFTCS_ENDPOINTS").ok().filter(|all| !all.is_empty()) {
            set(config, "client.endpoints", &endpoints)?;
        }
        for (name, value) in &self.settings {
            set(config, name, value)?;
        }
        let leaves_acks = self.settings.iter().any(|(name, _)| name == "client.push.ack");
        let mut shared = Shared::new(leaves_acks)?;
        let mut failure = null_mut();
        let status = unsafe {
            sys::raftcs_client_create(config, shared.queue, 0, &mut shared.client, &mut failure)
        };
        explained(status, failure)?;
        let (name, mut value) = (c_text("client.request.timeout_ms")?, null());
        unsafe { sys::raftcs_config_get(config, name.as_ptr(), &mut value) };
        shared.timeout_ms = text_of(value).parse().unwrap_or(0);
        Ok(shared)
    }
}

pub(crate) fn set(config: *mut c_void, name: &str, value: &str) -> Result<()> {
    let (name, value) = (c_text(name)?, c_text(value)?);
    let mut failure = null_mut();
    let status =
        unsafe { sys::raftcs_config_set(config, name.as_ptr(), value.as_ptr(), &mut failure) };
    explained(status, failure)
}

pub(crate) fn c_text(text: &str) -> Result<CString> {
    CString::new(text)
        .map_err(|_| Error::refusal(sys::ERR_INVALID_ARGUMENT, "a string contains a NUL byte"))
}

pub(crate) fn explained(status: i32, failure: *mut c_void) -> Result<()> {
    if status == sys::OK {
        return Ok(());
    }
    let text = if failure.is_null() { null() } else { unsafe { sys::raftcs_error_text(failure) } };
    let error = Error::refusal(status, &text_of(text));
    unsafe { sys::raftcs_error_destroy(failure) };
    Err(error)
}

/// A durable session with a cluster. Clones share it; it ends with the last of them, or by
/// [`close`](Client::close).
#[derive(Clone)]
pub struct Client {
    owner: Arc<Owner>,
    timeout_ms: i64,
    is_stale: bool,
    is_blocking: bool,
    max_age_ms: i64,       // of queries; 0: any
    min_index: u64,        // likewise
    name: Option<String>,  // of the next command
    same: Option<Vec<u8>>, // what must be equal when the name comes again; None: the whole command
}

struct Owner {
    shared: Arc<Shared>,
    companion: Options,
}

impl Drop for Owner {
    fn drop(&mut self) {
        self.shared.close(0);
    }
}

impl Client {
    /// A client with the default settings.
    pub fn open(endpoints: &str) -> Result<Client> {
        Options::new(endpoints).open()
    }

    /// Blocks until the session is open; the error says why there is none in time. The attempt goes
    /// on, and calls need not wait for it.
    pub fn wait_connected(&self, timeout: Duration) -> Result<()> {
        let ms = timeout.as_millis().min(1 << 40) as i64;
        let shared = self.shared();
        match unsafe { sys::raftcs_client_wait_connected(shared.client, ms) } {
            sys::OK => Ok(()),
            status => Err(Error::refusal(status, &shared.trouble.lock().unwrap())),
        }
    }

    /// The same session, with this time limit for each call.
    pub fn with_timeout(&self, timeout: Duration) -> Client {
        let timeout_ms = timeout.as_millis().clamp(1, 1 << 40) as i64;
        Client { timeout_ms, ..self.clone() }
    }

    /// The same session, for one command, which runs once under this name, whoever submits it again,
    /// from any process: each gets the first reply, for a day. Another command with the name fails
    /// with MISUSE.
    ///
    /// ```no_run
    /// # fn main() -> Result<(), raftcs::Error> {
    /// # let client = raftcs::Client::open("tcp://127.0.0.1:7001")?;
    /// let kv = raftcs::Kv::new(&client.with_name("order-4711-visit"));
    /// println!("{}", kv.increment("visits", 1).wait()?);
    /// # Ok(())
    /// # }
    /// ```
    pub fn with_name(&self, name: &str) -> Client {
        Client { name: Some(name.to_owned()), ..self.clone() }
    }

    /// The same for a command that has the time in it: `same` is what must be equal when the name comes
    /// again.
    pub(crate) fn with_name_of(&self, name: &str, same: &[u8]) -> Client {
        Client { same: Some(same.to_owned()), ..self.with_name(name) }
    }

    /// The same for a further command that belongs to the same call; `number` is from 2.
    pub(crate) fn part(&self, number: u32) -> Client {
        let name = self.name.as_ref().map(|name| format!("{}/{}", name, number));
        Client { name, ..self.clone() }
    }

    /// The same session, whose queries tell what the server that answers has applied by now.
    pub fn stale(&self) -> Client {
        Client { is_stale: true, ..self.clone() }
    }

    /// The same session, for callers that [`wait`](Call::wait) for each query. With the client of
    /// an embedded node, a query of an embedded table service runs on the thread that starts it,
    /// which is much faster. Starting a query may then block, so do not use this in async code.
    pub fn blocking(&self) -> Client {
        Client { is_blocking: true, ..self.clone() }
    }

    /// The same session, whose queries need not be linearizable, only no older than this. Any server
    /// where that holds answers.
    pub fn with_max_age(&self, age: Duration) -> Client {
        let max_age_ms = age.as_millis().clamp(1, 1 << 40) as i64;
        Client { max_age_ms, ..self.clone() }
    }

    /// The same session, whose queries need not be linearizable, but see all up to this index of a
    /// reply, or version of a key.
    pub fn with_min_index(&self, min_index: u64) -> Client {
        Client { min_index, ..self.clone() }
    }

    /// The same whose queries are linearizable.
    pub(crate) fn fresh(&self) -> Client {
        Client { is_stale: false, max_age_ms: 0, min_index: 0, ..self.clone() }
    }

    /// A session of its own with the same time limit, for what is not to share this one's.
    pub(crate) fn companion(&self) -> Result<Client> {
        Ok(Client { timeout_ms: self.timeout_ms, ..self.companion_options().open()? })
    }

    /// Runs a command exactly once. It is under way when this returns.
    pub fn submit(&self, service: &str, command: &[u8]) -> Call<Reply> {
        self.start(false, service, command, Ok)
    }

    /// Asks without changing anything. It sees every command that ended before.
    pub fn query(&self, service: &str, query: &[u8]) -> Call<Reply> {
        self.start(true, service, query, Ok)
    }

    pub(crate) fn start<T>(
        &self,
        is_query: bool,
        service: &str,
        payload: &[u8],
        read: fn(Reply) -> Result<T>,
    ) -> Call<T> {
        let shared = self.shared();
        let call = Call { shared: shared.clone(), slot: Arc::default(), read, since: 1 };
        let name = self.name.as_deref().filter(|_| !is_query).map(c_text).transpose();
        let (service, name) = match c_text(service).and_then(|service| Ok((service, name?))) {
            Ok(texts) => texts,
            Err(error) => {
                call.slot.end(Err(error), Kept::none());
                return call;
            }
        };
        let operation = Operation {
            slot: call.slot.clone(),
            is_query,
            service,
            name,
            same: self.same.clone(),
            timeout_ms: self.timeout_ms,
            consistency: if self.is_stale && is_query { sys::STALE } else { sys::LINEARIZABLE },
            max_age_ms: if is_query { self.max_age_ms } else { 0 },
            min_index: if is_query { self.min_index } else { 0 },
        };
        if is_query && self.is_blocking {
            shared.query_here(operation, payload);
        } else {
            shared.start(operation, payload);
        }
        call
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.owner.shared
    }

    /// For a further session of this program.
    pub(crate) fn companion_options(&self) -> &Options {
        &self.owner.companion
    }

    /// Opens a new session after the old one was lost. With the setting client.expiry = renew that
    /// comes by itself.
    pub fn reopen(&self) -> Result<()> {
        check(unsafe { sys::raftcs_client_open(self.shared().client) })
    }

    /// The session as bytes for [`Options::session`]. Secret: who has them has the session. A
    /// process that goes on with it and submits the same commands in the same order gets the
    /// original replies.
    pub fn export_session(&self) -> Result<Vec<u8>> {
        let client = self.shared().client;
        let mut length = 0;
        check(unsafe { sys::raftcs_client_export_session(client, null_mut(), 0, &mut length) })?;
        let mut token = vec![0; length + 256];
        loop {
            let out = token.as_mut_ptr().cast();
            let status =
                unsafe { sys::raftcs_client_export_session(client, out, token.len(), &mut length) };
            if status != sys::ERR_TOO_LARGE {
                check(status)?;
                token.truncate(length);
                return Ok(token);
            }
            token.resize(2 * token.len(), 0); // it has grown meanwhile
        }
    }

    /// The number of the server that leads, when it is known.
    pub fn leader(&self) -> Option<u64> {
        let mut info: sys::ClientInfo = unsafe { std::mem::zeroed() };
        info.struct_size = std::mem::size_of_val(&info) as u32;
        let status = unsafe { sys::raftcs_client_info(self.shared().client, &mut info) };
        Some(info.leader).filter(|leader| status == sys::OK && *leader != 0)
    }

    /// Ends the session and what is under way, and waits for the end. Twice is harmless.
    pub fn close(&self) {
        self.shared().close(0);
    }

    /// Leaves the session to who goes on with what [`export_session`](Client::export_session) gave.
    pub fn close_keeping_session(&self) {
        self.shared().close(1);
    }

    /// What the servers ask, in order, each to one reader; none when the client is closed. It is
    /// acknowledged with this. An error tells once of each lost session; what comes after it is of
    /// the next one.
    pub async fn next_request(&self) -> Result<Option<Request>> {
        Next(self.shared().clone()).await
    }

    /// From now on [`next_request`](Client::next_request) gives none, as if the client were closed;
    /// so a worker's loop ends when the jobs at hand are done.
    pub fn stop_requests(&self) {
        self.shared().inbox.close();
    }

    /// Acknowledges a request and those before it. Only with the setting client.push.ack = manual:
    /// after 1,024 that are not acknowledged no more come.
    pub fn ack(&self, request: &Request) {
        let shared = self.shared();
        shared.inbox.ack(shared.client, request);
    }
}

struct Next(Arc<Shared>);

impl Future for Next {
    type Output = Result<Option<Request>>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.inbox.poll(self.0.client, context)
    }
}
