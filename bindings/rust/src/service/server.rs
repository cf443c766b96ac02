//! A cluster node inside this process, and a whole cluster for tests.

use super::channel::{copy, explain, Channel, Handle, LOG_WARNING};
use super::program::{hello, serve_instance};
use super::{Servable, ServiceType};
use crate::client::{c_text, set};
use crate::error::{check, text_of};
use crate::{sys, Client, Error, Options, Outcome, Result};
use std::mem::{size_of, zeroed};
use std::ptr::null;
use std::sync::mpsc::{channel, Receiver, RecvTimeoutError};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

type Log = Arc<dyn Fn(i32, &str) + Send + Sync>;
type LeaderTask = Arc<dyn Fn(Leadership) + Send + Sync>;

/// One period in which a node leads. This is not a lock: fence external effects with the term.
pub struct Leadership {
    pub term: u64,
    /// The node's client.
    pub client: Client,
    end: Receiver<()>,
}

impl Leadership {
    /// Sleeps for at most this long. True once the node has stopped leading.
    pub fn ends_within(&self, timeout: Duration) -> bool {
        self.end.recv_timeout(timeout) != Err(RecvTimeoutError::Timeout)
    }
}

/// What a [`Server`] is made of. The settings server.id and server.data are required.
#[derive(Clone, Default)]
pub struct ServerOptions {
    settings: Vec<(String, String)>,
    types: Vec<ServiceType>,
    log: Option<Log>,
    on_leader: Option<LeaderTask>,
}

impl ServerOptions {
    /// A setting of docs/operate/settings.md.
    pub fn set(mut self, name: &str, value: impl ToString) -> Self {
        self.settings.push((name.to_owned(), value.to_string()));
        self
    }

    /// Adds a deterministic service or a table service.
    pub fn with<S: Servable>(mut self) -> Self {
        self.types.push(ServiceType::of::<S>());
        self
    }

    /// Receives the node's log, with levels from 1 (debug) to 4 (error). By default, warnings and
    /// errors go to stderr.
    pub fn log(self, log: impl Fn(i32, &str) + Send + Sync + 'static) -> Self {
        Self { log: Some(Arc::new(log)), ..self }
    }

    /// Runs on a new thread whenever the node starts to lead.
    pub fn on_leader(self, task: impl Fn(Leadership) + Send + Sync + 'static) -> Self {
        Self { on_leader: Some(Arc::new(task)), ..self }
    }

    /// Opens the data directory and starts the node. Does not wait for a leader.
    pub fn start(&self) -> Result<Server> {
        self.start_with(&self.config()?)
    }

    fn config(&self) -> Result<Handle> {
        let config = Handle::new(sys::raftcs_config_destroy, |out, _| unsafe {
            sys::raftcs_config_create(out)
        })?;
        self.settings.iter().try_for_each(|(name, value)| set(config.0, name, value))?;
        Ok(config)
    }

    fn start_with(&self, config: &Handle) -> Result<Server> {
        let queue = Handle::new(sys::raftcs_queue_destroy, |out, _| unsafe {
            sys::raftcs_queue_create(null(), out)
        })?;
        let handle = Handle::new(sys::raftcs_server_destroy, |out, failure| unsafe {
            sys::raftcs_server_create(config.0, queue.0, 0, out, failure)
        })?;
        let mut types = Vec::new();
        for each in &self.types {
            match each.sm_type() {
                Some(tables) => explain(|failure| unsafe {
                    sys::raftcs_server_register_sm(handle.0, tables, failure)
                })?,
                None => types.push(each.clone()),
            }
        }
        if !types.is_empty() {
            let hello = hello(&types);
            let program = Handle::new(sys::raftcs_program_destroy, |out, failure| unsafe {
                sys::raftcs_server_register_program(
                    handle.0,
                    hello.as_ptr().cast(),
                    hello.len(),
                    out,
                    failure,
                )
            })?;
            spawn("raftcs acceptor", move || accept(program, types))?;
        }
        check(unsafe { sys::raftcs_server_watch_leadership(handle.0) })?;
        explain(|failure| unsafe { sys::raftcs_server_start(handle.0, failure) })?;
        explain(|failure| unsafe {
            sys::raftcs_server_configure_client(handle.0, config.0, failure)
        })?;
        let client_options = options_of(config)?;
        let server = Server { client: client_options.open()?, client_options, handle };
        let (options, client) = (self.clone(), server.client.clone());
        spawn("raftcs server events", move || options.read_events(queue, client))?;
        Ok(server)
    }

    fn read_events(&self, queue: Handle, client: Client) -> Result<()> {
        let mut leading = None; // dropping the sender ends the Leadership
        loop {
            let event = Handle::new(sys::raftcs_event_destroy, |out, _| unsafe {
                sys::raftcs_queue_next(queue.0, -1, out)
            })?;
            let (info, data) = read_event(&event)?;
            match (info.kind, &self.log, self.on_leader.clone()) {
                (sys::EVENT_CLOSED, ..) => return Ok(()),
                (sys::EVENT_LOG, Some(log), _) => log(info.app_code, &data),
                (sys::EVENT_LOG, ..) if info.app_code >= LOG_WARNING => eprintln!("raftcs: {data}"),
                (sys::EVENT_LEADERSHIP, _, Some(task)) if info.app_code == 1 => {
                    let (sender, end) = channel();
                    leading = Some(sender);
                    let leadership = Leadership { term: info.op_id, client: client.clone(), end };
                    spawn("raftcs leader", move || task(leadership))?;
                }
                (sys::EVENT_LEADERSHIP, ..) => drop(leading.take()),
                _ => {}
            }
        }
    }
}

fn spawn<T: Send + 'static>(name: &str, body: impl FnOnce() -> T + Send + 'static) -> Result<()> {
    let started = thread::Builder::new().name(name.into()).spawn(body);
    started.map(drop).map_err(|error| Error::refusal(sys::ERR_RESOURCE_LIMIT, &error.to_string()))
}

/// Ends with CLOSED when the server stops.
fn accept(program: Handle, types: Vec<ServiceType>) -> Result<()> {
    loop {
        let handle = Handle::new(sys::raftcs_channel_destroy, |out, _| unsafe {
            sys::raftcs_program_accept(program.0, -1, out)
        })?;
        let types = types.clone();
        spawn("raftcs service", move || serve_instance(Channel(handle), &types))?;
    }
}

/// The settings that differ from their defaults.
fn options_of(config: &Handle) -> Result<Options> {
    let mut options = Options::default();
    let mut row =
        sys::Setting { struct_size: size_of::<sys::Setting>() as u32, ..unsafe { zeroed() } };
    let mut i = 0;
    while unsafe { sys::raftcs_setting_at(i, &mut row) } == sys::OK {
        let mut value = null();
        check(unsafe { sys::raftcs_config_get(config.0, row.name, &mut value) })?;
        if text_of(value) != text_of(row.default_value) {
            options = options.set(&text_of(row.name), text_of(value));
        }
        i += 1;
    }
    Ok(options)
}

fn read_event(event: &Handle) -> Result<(sys::EventInfo, String)> {
    let mut info =
        sys::EventInfo { struct_size: size_of::<sys::EventInfo>() as u32, ..unsafe { zeroed() } };
    check(unsafe { sys::raftcs_event_info(event.0, &mut info) })?;
    if info.status != sys::OK {
        let outcome = Outcome::of(info.outcome);
        return Err(Error { outcome, ..Error::refusal(info.status, &text_of(info.text)) });
    }
    let data = unsafe { copy(info.data, info.data_len) };
    Ok((info, String::from_utf8_lossy(&data).into_owned()))
}

/// A running node. Dropping it hands over leadership, stops the node and waits for it. Its methods
/// block, and must not be called from inside a service.
pub struct Server {
    client: Client,
    client_options: Options,
    handle: Handle,
}

impl Server {
    /// The node's client, whose queries this node's replica answers. It closes with the node.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// The options for further clients like [`client`](Server::client).
    pub fn client_options(&self) -> Options {
        self.client_options.clone()
    }

    /// Makes this node a voter of the cluster that server.join names. Safe to repeat.
    pub fn join(&self, timeout: Duration) -> Result<()> {
        self.join_with(0, timeout)
    }

    /// As [`join`](Server::join), without the vote.
    pub fn join_as_learner(&self, timeout: Duration) -> Result<()> {
        self.join_with(sys::JOIN_LEARNER as u32, timeout)
    }

    fn join_with(&self, flags: u32, timeout: Duration) -> Result<()> {
        let ms = timeout.as_millis().min(1 << 40) as i64;
        explain(|failure| unsafe { sys::raftcs_server_join(self.handle.0, flags, ms, failure) })
    }

    /// Rereads the key and role files that the settings security.* name. It fails if it refuses
    /// a file; the other files still apply.
    pub fn reload(&self) -> Result<()> {
        explain(|failure| unsafe { sys::raftcs_server_reload(self.handle.0, failure) })
    }

    /// Runs a verb of docs/extend/administration.md, or "metrics", and returns its JSON.
    pub fn admin(&self, verb: &str, arguments_json: &str) -> Result<String> {
        let (verb, json) = (c_text(verb)?, c_text(arguments_json)?);
        let event = Handle::new(sys::raftcs_event_destroy, |out, _| unsafe {
            sys::raftcs_server_admin_wait(self.handle.0, verb.as_ptr(), json.as_ptr(), out)
        })?;
        Ok(read_event(&event)?.1)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        self.client.close();
    }
}

/// Nodes on free loopback ports. Dropping it stops them and deletes their data.
pub struct TestCluster {
    /// Applies to later starts, so a test can upgrade one node at a time.
    pub options: ServerOptions,
    nodes: Vec<Option<Server>>,
    handle: Handle,
}

impl TestCluster {
    /// Starts the nodes.
    pub fn new(size: u32, options: ServerOptions) -> Result<TestCluster> {
        let handle = Handle::new(sys::raftcs_test_cluster_destroy, |out, failure| unsafe {
            sys::raftcs_test_cluster_create(size, out, failure)
        })?;
        let mut cluster = TestCluster { options, nodes: (0..size).map(|_| None).collect(), handle };
        (0..size as usize).try_for_each(|i| cluster.start(i))?;
        Ok(cluster)
    }

    /// Panics while the node is stopped.
    pub fn node(&self, i: usize) -> &Server {
        self.nodes[i].as_ref().expect("the node is stopped")
    }

    /// Starts or restarts a node with the data that it had.
    pub fn start(&mut self, i: usize) -> Result<()> {
        self.stop(i);
        let config = self.options.config()?;
        check(unsafe { sys::raftcs_test_cluster_configure(self.handle.0, i as u32, config.0) })?;
        self.nodes[i] = Some(self.options.start_with(&config)?);
        Ok(())
    }

    pub fn stop(&mut self, i: usize) {
        self.nodes[i] = None;
    }
}

impl Drop for TestCluster {
    fn drop(&mut self) {
        for node in self.nodes.iter().flatten() {
            node.client.close_keeping_session(); // closing a session would wait for a majority
        }
    }
}
