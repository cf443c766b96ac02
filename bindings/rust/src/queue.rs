//! The commands of the queue service, for producers and workers (plugins/queue/README.md).

use crate::msgpack::{pack, unpack, Value};
use crate::{block_on, status, Call, Client, Error, Options, Reply, Request, Result};
use std::collections::HashSet;
use std::fmt::Display;
use std::sync::mpsc::{channel, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

const NOT_HELD: i32 = 3;
const REASON_MAX: usize = 1024;
const RETRY_MS: i64 = 1000;
const SENTENCES: [&str; 8] = [
    "",
    "no such queue or job",
    "the queue exists with other settings",
    "the job is not held by this worker",
    "unknown or malformed queue command",
    "payload or reason is too large",
    "the queue is full",
    "the queue still has jobs",
];

/// The queue service.
#[derive(Clone)]
pub struct Queue {
    client: Client,
    service: String,
    held: Arc<Mutex<HashSet<(u64, u64)>>>, // the id and attempt of each job whose handler runs
}

/// A job that was delivered to a worker. `attempt` counts its deliveries.
#[derive(Clone, Debug)]
pub struct Job {
    pub queue: String,
    pub id: u64,
    pub attempt: u64,
    pub payload: Vec<u8>,
    /// How long it is held without [`Queue::extend`].
    pub visibility: Duration,
}

impl Options {
    /// Makes the client a worker for up to `capacity` jobs at once from `queues` ("*" for all).
    pub fn worker(self, queues: &[&str], capacity: u32) -> Options {
        let names = queues.join("+");
        let capabilities = format!("queue.worker={},queue.capacity={}", names, capacity);
        self.set("client.capabilities", capabilities)
    }
}

fn nothing(reply: Reply) -> Result<()> {
    match reply.app_code {
        0 => Ok(()),
        code => Err(Error::rejected(code, &SENTENCES)),
    }
}

impl Queue {
    pub fn new(client: &Client) -> Queue {
        Queue { client: client.clone(), service: "queue".to_owned(), held: Arc::default() }
    }

    fn run<T>(&self, name: &str, values: &[Value], read: fn(Reply) -> Result<T>) -> Call<T> {
        self.client.start(false, &self.service, &pack(name, values), read)
    }

    /// Creates a queue. It is idempotent.
    pub fn create(&self, name: &str) -> Call<()> {
        let defaults = [Value::Nil, Value::Nil, Value::Nil, Value::Nil, Value::Nil];
        self.run("create", &[&[name.into()], &defaults[..]].concat(), nothing)
    }

    /// Adds a job and returns its id.
    pub fn put(&self, name: &str, payload: impl AsRef<[u8]>) -> Call<u64> {
        self.put_later(name, payload, 0, Duration::ZERO)
    }

    /// Adds a job with a priority (0 to 9) that is delivered after a delay.
    pub fn put_later(
        &self,
        name: &str,
        payload: impl AsRef<[u8]>,
        priority: u8,
        delay: Duration,
    ) -> Call<u64> {
        let delay_ms = delay.as_millis() as i64;
        let values =
            [name.into(), payload.as_ref().into(), i64::from(priority).into(), delay_ms.into()];
        self.run("put", &values, |reply| {
            let data = reply.data.clone();
            nothing(reply)?;
            Ok(unpack(&data, 1)?[0].int() as u64)
        })
    }

    /// Completes a job.
    pub fn done(&self, job: &Job) -> Call<()> {
        self.run("done", &[(job.id as i64).into(), (job.attempt as i64).into()], nothing)
    }

    /// Returns a job to its queue, which delivers it again after `retry`.
    pub fn fail(&self, job: &Job, reason: &str, retry: Duration) -> Call<()> {
        let reason = &reason.as_bytes()[..reason.len().min(REASON_MAX)];
        let retry_ms = retry.as_millis() as i64;
        let values =
            [(job.id as i64).into(), (job.attempt as i64).into(), reason.into(), retry_ms.into()];
        self.run("fail", &values, nothing)
    }

    /// Holds a job for its visibility time from now on.
    pub fn extend(&self, job: &Job) -> Call<()> {
        let ms = job.visibility.as_millis() as i64;
        let values = [(job.id as i64).into(), (job.attempt as i64).into(), ms.into()];
        self.run("extend", &values, nothing)
    }

    /// Returns this worker's next job, or None when the client is closed. End the job with `done`
    /// or `fail`. Each lost session causes one error, and its jobs are lost with it.
    pub async fn next_job(&self) -> Result<Option<Job>> {
        while let Some(request) = self.client.next_request().await? {
            if let Some(job) = job(&request) {
                return Ok(Some(job));
            }
        }
        Ok(None)
    }

    /// Runs `handle` for each job on its own thread, up to the client's capacity at once, until the
    /// client is closed or [`stop_requests`](Client::stop_requests) is called. If `handle` returns
    /// Ok the job is done, and otherwise it returns to the queue. After an expired session it opens
    /// a new one. The client must be made with [`Options::worker`].
    pub fn work<E: Display>(
        &self,
        handle: impl Fn(&Job) -> std::result::Result<(), E> + Sync,
    ) -> Result<()> {
        let handle = &|job: &Job| handle(job).map_err(|error| error.to_string());
        thread::scope(|scope| loop {
            match block_on(self.next_job()) {
                Ok(Some(job)) => {
                    scope.spawn(move || self.handle(&job, handle));
                }
                Ok(None) => return Ok(()),
                Err(error) if error.status == status::ERR_SESSION_EXPIRED => {
                    self.client.reopen()?
                }
                Err(error) => return Err(error),
            }
        })
    }

    /// For a handler of [`work`](Queue::work): false once the worker has lost the job.
    pub fn is_held(&self, job: &Job) -> bool {
        self.held.lock().unwrap().contains(&(job.id, job.attempt))
    }

    /// Runs one job. It ignores failed commands: the job is then no longer held, or returns to the
    /// queue after its visibility timeout.
    fn handle(&self, job: &Job, handle: &(dyn Fn(&Job) -> std::result::Result<(), String> + Sync)) {
        if self.extend(job).wait().is_err() {
            return; // the job may have timed out while it waited here
        }
        let release = || self.held.lock().unwrap().remove(&(job.id, job.attempt));
        self.held.lock().unwrap().insert((job.id, job.attempt));
        let result = thread::scope(|scope| {
            let (ended, end) = channel::<()>();
            let running = scope.spawn(move || {
                let _ended = ended; // gone with this thread, also when it panics
                handle(job)
            });
            while end.recv_timeout(job.visibility / 3) == Err(RecvTimeoutError::Timeout) {
                if matches!(self.extend(job).wait(), Err(error) if is_loss(&error)) {
                    release();
                }
            }
            running.join().unwrap_or_else(|_| Err("the handler panicked".to_owned()))
        });
        release();
        let _ = match result {
            Ok(()) => self.done(job).wait(),
            Err(reason) => self.fail(job, &reason, Duration::from_millis(RETRY_MS as u64)).wait(),
        };
    }
}

/// Whether the error of an extension means that this worker can no longer end the job.
fn is_loss(error: &Error) -> bool {
    let ends = [status::ERR_SESSION_EXPIRED, status::ERR_SESSION_TAKEN, status::ERR_CLOSED];
    error.app_code == NOT_HELD || ends.contains(&error.status)
}

/// Returns None for another kind of push.
fn job(request: &Request) -> Option<Job> {
    let mut fields = unpack(&request.data, 6).ok()?;
    let visibility = Duration::from_millis(fields[5].int().max(1) as u64);
    let payload = fields.remove(4).bytes();
    let queue = String::from_utf8_lossy(&fields.remove(1).bytes()).into_owned();
    let (id, attempt) = (fields[1].int() as u64, fields[2].int() as u64);
    let is_job = fields.remove(0) == "job".into();
    Some(Job { queue, id, attempt, payload, visibility }).filter(|_| is_job)
}
