//! A session with a cluster.

use crate::error::{check, check_library_version, text_of};
use crate::key_paths::absolute_key_list;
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

/// `RAFTCS_CALL_REPEAT`
pub(crate) const REPEAT: u32 = 4;

/// The configuration of a client. The endpoints default to the environment variable
/// RAFTCS_ENDPOINTS: `Options::default().open()`.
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

    /// Resumes the session of a token from [`Client::export_session`].
    pub fn session(mut self, token: &[u8]) -> Options {
        self.session = Some(token.to_owned());
        self
    }

    /// Options for a separate session, which is no worker and acknowledges its own pushes.
    pub(crate) fn companion(&self) -> Options {
        let is_own = |name: &str| name == "client.capabilities" || name == "client.push.ack";
        let mut own = Options { settings: self.settings.clone(), session: None };
        own.settings.retain(|(name, _)| !is_own(name));
        for (name, value) in &mut own.settings {
            if name == "client.expiry" && value == "renew_any" {
                *value = "renew".to_owned(); // a subscriber must notice a restore
            } else if name == "security.key" || name == "security.server_keys" {
                *value = absolute_key_list(value);
            }
        }
        own
    }

    /// Makes the client and starts to connect.
    pub fn open(&self) -> Result<Client> {
        check_library_version()?;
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
            consistency: sys::LINEARIZABLE,
            is_blocking: false,
            max_age_ms: 0,
            min_index: 0,
            watch_flags: 0,
            name: None,
            same: None,
        })
    }

    fn create(&self, config: *mut c_void) -> Result<Shared> {
        if let Some(endpoints) = env::var("RAFTCS_ENDPOINTS").ok().filter(|all| !all.is_empty()) {
            set(config, "client.endpoints", &endpoints)?;
        }
        for (name, value) in &self.settings {
            set(config, name, value)?;
        }
        let mut shared = Shared::new()?;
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
    consistency: i32, // of queries
    is_blocking: bool,
    pub(crate) watch_flags: u32,
    max_age_ms: i64,       // of queries; 0: any
    min_index: u64,        // of queries; 0: any
    name: Option<String>,  // the idempotency key of the next command
    same: Option<Vec<u8>>, // the bytes that a retry must repeat; None: the whole command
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

    /// Blocks until the session is open. After the timeout the error says why it is not, and the
    /// client keeps trying. Calls need not wait for this.
    pub fn wait_connected(&self, timeout: Duration) -> Result<()> {
        let ms = timeout.as_millis().min(1 << 40) as i64;
        let shared = self.shared();
        match unsafe { sys::raftcs_client_wait_connected(shared.client, ms) } {
            sys::OK => Ok(()),
            // The trouble is that of an earlier attempt.
            status @ sys::ERR_SESSION_REJECTED => Err(Error::refusal(status, "")),
            status => Err(Error::refusal(status, &shared.trouble.lock().unwrap())),
        }
    }

    /// The same session, with this time limit for each call.
    pub fn with_timeout(&self, timeout: Duration) -> Client {
        let timeout_ms = timeout.as_millis().clamp(1, 1 << 40) as i64;
        Client { timeout_ms, ..self.clone() }
    }

    /// Returns the same session with the idempotency key for one command. For a day, a retry from
    /// any process gets the first reply. A different command with the same key fails with MISUSE.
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

    /// Like `with_name`, for a command that differs between retries, for example by a timestamp. A
    /// retry must repeat `same` instead of the whole command.
    pub(crate) fn with_name_of(&self, name: &str, same: &[u8]) -> Client {
        Client { same: Some(same.to_owned()), ..self.with_name(name) }
    }

    /// Derives the idempotency key for a further command of one call; `number` starts at 2.
    pub(crate) fn part(&self, number: u32) -> Client {
        let name = self.name.as_ref().map(|name| format!("{}/{}", name, number));
        Client { name, ..self.clone() }
    }

    /// Returns the same session with stale reads: any server answers from its local state.
    pub fn stale(&self) -> Client {
        Client { consistency: sys::STALE, ..self.clone() }
    }

    /// Returns the same session with stale reads that include all that its replies and pushes have
    /// shown.
    pub fn own_writes(&self) -> Client {
        Client { consistency: sys::OWN_WRITES, ..self.clone() }
    }

    /// The same session, for callers that [`wait`](Call::wait) for each query. With the client of
    /// an embedded node, a query of an embedded table service runs on the thread that starts it,
    /// which is much faster. Starting a query may then block, so do not use this in async code.
    pub fn blocking(&self) -> Client {
        Client { is_blocking: true, ..self.clone() }
    }

    /// Returns the same session with queries that need not be linearizable. Any server whose state
    /// is no older than this may answer.
    pub fn with_max_age(&self, age: Duration) -> Client {
        let max_age_ms = age.as_millis().clamp(1, 1 << 40) as i64;
        Client { max_age_ms, ..self.clone() }
    }

    /// Returns the same session with queries that need not be linearizable, but include this index
    /// of a reply or version of a key.
    pub fn with_min_index(&self, min_index: u64) -> Client {
        Client { min_index, ..self.clone() }
    }

    /// The same session, whose watches also deliver an equal result after a write to what
    /// their query has read. They may then repeat a result without a write too.
    pub fn with_repeat(&self) -> Client {
        Client { watch_flags: REPEAT, ..self.clone() }
    }

    /// Returns the same session with linearizable queries.
    pub(crate) fn fresh(&self) -> Client {
        Client { consistency: sys::LINEARIZABLE, max_age_ms: 0, min_index: 0, ..self.clone() }
    }

    /// Opens a separate session with the same timeout.
    pub(crate) fn companion(&self) -> Result<Client> {
        Ok(Client { timeout_ms: self.timeout_ms, ..self.companion_options().open()? })
    }

    /// Runs a command exactly once. The command is in flight when this returns.
    pub fn submit(&self, service: &str, command: &[u8]) -> Call<Reply> {
        self.start(false, service, command, Ok)
    }

    /// Runs a read, which by default sees every command that completed before it began.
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
        self.start_declared(is_query, service, payload, read, None)
    }

    /// With the declaration of a method, the library adapts the call to the deployed code.
    pub(crate) fn start_declared<T>(
        &self,
        is_query: bool,
        service: &str,
        payload: &[u8],
        read: fn(Reply) -> Result<T>,
        declaration: Option<&'static std::ffi::CStr>,
    ) -> Call<T> {
        let shared = self.shared();
        let operation = match self.operation(is_query, service, declaration) {
            Ok(operation) => operation,
            Err(error) => return self.failed_call(error, read),
        };
        let call = Call { shared: shared.clone(), slot: operation.slot.clone(), read, since: 1 };
        if is_query && self.is_blocking {
            shared.query_here(operation, payload);
        } else {
            shared.start(operation, payload);
        }
        call
    }

    pub(crate) fn operation(
        &self,
        is_query: bool,
        service: &str,
        declaration: Option<&'static std::ffi::CStr>,
    ) -> Result<Operation> {
        if self.consistency == sys::OWN_WRITES && unsafe { sys::raftcs_version() } >> 16 < 11 {
            let text = "own_writes needs libraftcs 0.11 or later; upgrade it";
            return Err(Error::refusal(sys::ERR_VERSION_MISMATCH, text));
        }
        let service = c_text(service)?;
        let name = self.name.as_deref().filter(|_| !is_query).map(c_text).transpose()?;
        Ok(Operation {
            slot: Arc::default(),
            is_query,
            service,
            name,
            same: self.same.clone(),
            timeout_ms: self.timeout_ms,
            consistency: if is_query { self.consistency } else { sys::LINEARIZABLE },
            max_age_ms: if is_query { self.max_age_ms } else { 0 },
            min_index: if is_query { self.min_index } else { 0 },
            declaration,
        })
    }

    pub(crate) fn failed_call<T>(&self, error: Error, read: fn(Reply) -> Result<T>) -> Call<T> {
        let call = Call { shared: self.shared().clone(), slot: Arc::default(), read, since: 1 };
        call.slot.end(Err(error), Kept::none());
        call
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.owner.shared
    }

    /// For a further session of this program.
    pub(crate) fn companion_options(&self) -> &Options {
        &self.owner.companion
    }

    /// Opens a new session after the old one was lost. With client.expiry = renew the client does
    /// this automatically.
    pub fn reopen(&self) -> Result<()> {
        check(unsafe { sys::raftcs_client_open(self.shared().client) })
    }

    /// Returns a token for [`Options::session`]. Keep it secret, because it grants the session. A
    /// process that resumes the session and submits the same commands in the same order gets the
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

    /// Returns the leader's node id, if it is known.
    pub fn leader(&self) -> Option<u64> {
        let mut info: sys::ClientInfo = unsafe { std::mem::zeroed() };
        info.struct_size = std::mem::size_of_val(&info) as u32;
        let status = unsafe { sys::raftcs_client_info(self.shared().client, &mut info) };
        Some(info.leader).filter(|leader| status == sys::OK && *leader != 0)
    }

    /// Ends the session and the operations in flight, and waits for them. It is idempotent.
    pub fn close(&self) {
        self.shared().close(0);
    }

    /// Closes the client but keeps the session, which a token from
    /// [`export_session`](Client::export_session) can resume.
    pub fn close_keeping_session(&self) {
        self.shared().close(1);
    }

    /// Returns the next push, or None when the client is closed. Each push goes to one reader, in
    /// order. It is acknowledged when its task asks again, or when any task asks after the
    /// [`Request`] was dropped. Each lost session causes one error; later pushes belong to the next
    /// session.
    pub async fn next_request(&self) -> Result<Option<Request>> {
        Next(self.shared().clone()).await
    }

    /// Makes [`next_request`](Client::next_request) return None, as if the client were closed. A
    /// worker's loop then ends when its running jobs are done.
    pub fn stop_requests(&self) {
        self.shared().inbox.close();
    }

    /// Acknowledges a push and all earlier ones. It is needed only with client.push.ack = manual,
    /// where delivery stops after 1,024 unacknowledged pushes.
    pub fn ack(&self, request: &Request) {
        let shared = self.shared();
        shared.inbox.ack(shared.client, request);
    }
}

struct Next(Arc<Shared>);

impl Future for Next {
    type Output = Result<Option<Request>>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.0.inbox.poll(&self.0, context)
    }
}
