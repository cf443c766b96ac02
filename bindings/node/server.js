// server.js: a cluster node inside this process, and a whole cluster for tests.
'use strict';

const net = require('node:net');
const path = require('node:path');
const { pathToFileURL } = require('node:url');
const { Worker } = require('node:worker_threads');
const library = require('./library.js');
const { Client, takeEvents } = require('./client.js');
const { RaftcsError } = require('./errors.js');
const { unwrap } = require('./service_channel.js');
const { sleep } = require('./service_output.js');

const native = library.server;
const CLOSED = -205;
const COLUMNS = 10;
const EVENT = { ADMIN_REPLY: 3, LOG: 9, CLOSED: 10, LEADERSHIP: 12 };
const EXIT_WAIT_MS = 5000;
const LEVELS = ['', 'debug', 'info', 'warning', 'error'];

/** Passes settings to `use`, and returns them with the changes that it made. */
function withConfig(settings, use) {
  const config = unwrap(native.newConfig(Object.entries(settings)
    .filter(([, value]) => value !== undefined && value !== null).flat().map(String)));
  const result = use(config);
  const changed = native.takeConfig(config);
  return { result: unwrap(result), settings: changed };
}

function logProblems(level, line) {
  if (level === 'warning' || level === 'error') console.error(`raftcs: ${line}`);
}

function urlOf(file) {
  if (typeof file === 'function') {
    throw new TypeError(`pass the path of the file that exports ${file.name}, not the class: an ` +
      'embedded service runs in worker threads');
  }
  return String(file).startsWith('file:') ? new URL(file).href : pathToFileURL(file).href;
}

const spawn = (workerData) => new Worker(path.join(__dirname, 'service_worker.js'), { workerData });

function firstMessage(worker) {
  return new Promise((resolve, reject) => {
    worker.once('message', resolve).once('error', reject).once('exit', (status) =>
      reject(new Error(`a service's module exited with status ${status} while it was loading`)));
  });
}

async function inspectModules(modules) {
  const worker = spawn({ role: 'inspect', urls: modules.map(urlOf) });
  return firstMessage(worker).finally(() => worker.terminate());
}

// A node takes an exit during a call for a crash of that service, so it must stop first.
const stopsAtExit = new Set();
process.on('exit', () => { for (const stop of stopsAtExit) stop(); });

class Server {
  #handle;
  #options;
  #client;
  #clientSettings;
  #adminCalls = new Map(); // by tag
  #lastTag = 0;
  #pool; // of the workers for table services
  #stopAtExit;
  #jobs = Promise.resolve(); // they use the handle on other threads
  #leadership;
  #stopped;
  #closed;

  /** `modules` are the paths or URLs of files that each export a service class by default. */
  static async start(settings, modules = [], options = {}) {
    const services = modules.length > 0 && await inspectModules(modules);
    const server = new Server(settings, options);
    try {
      if (services) await server.#register(services);
      await server.#start(settings);
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  constructor(settings, options) {
    this.#options = options;
    const events = unwrap(native.newEvents());
    this.#handle = withConfig(settings, (config) => native.create(config, events)).result;
    const fd = library.openFd(events);
    if (fd < 0) {
      native.destroy(this.#handle);
      throw new RaftcsError(fd);
    }
    const socket = new net.Socket({ fd, readable: true, writable: false });
    this.#stopped = new Promise((resolve) => { socket.on('close', resolve); });
    socket.on('data', () => {
      if (this.#drain(events)) return;
      stopsAtExit.delete(this.#stopAtExit);
      library.destroy(events);
      socket.destroy();
    });
    this.#stopAtExit = () => {
      for (const until = performance.now() + EXIT_WAIT_MS; performance.now() < until; sleep(1)) {
        native.stop(this.#handle); // refused while the node is starting
        if (!this.#drain(events)) return;
      }
    };
  }

  async #register({ code, hello, declarations, version }) {
    stopsAtExit.add(this.#stopAtExit);
    if (hello) {
      const program = unwrap(native.register(this.#handle, hello));
      spawn({ role: 'accept', code, program }).on('exit', () => native.destroyProgram(program));
    }
    if (declarations.length > 0) {
      this.#pool = library.tables.newPool();
      unwrap(library.tables.register(this.#handle, declarations, version, this.#pool));
      await firstMessage(spawn({ role: 'supervise', code, pool: this.#pool }));
    }
  }

  async #start(settings) {
    unwrap(await native.start(this.#handle));
    this.#clientSettings =
      withConfig(settings, (config) => native.configureClient(this.#handle, config)).settings;
    this.#client = new Client(this.#clientSettings);
    if (this.#options.onLeader) unwrap(native.watchLeadership(this.#handle));
  }

  /** False after the last event. */
  #drain(events) {
    const rows = new Float64Array(library.rows);
    for (let bytes; (bytes = takeEvents(events, rows));) {
      for (let i = 0, at = 0; i < rows[0]; i++) {
        const [kind, status, outcome, code, , tag, term, , dataBytes, textBytes] =
          rows.subarray(1 + i * COLUMNS);
        const data = bytes.toString('utf8', at, at += dataBytes);
        const text = bytes.toString('utf8', at, at += textBytes);
        if (kind === EVENT.CLOSED) return false;
        // An exception in the program's callbacks must not lose the other events.
        queueMicrotask(() => this.#deliver({ kind, status, outcome, code, tag, term, data, text }));
      }
    }
    return true;
  }

  #deliver({ kind, status, outcome, code, tag, term, data, text }) {
    const { log = logProblems, onLeader } = this.#options;
    if (kind === EVENT.LOG) {
      log(LEVELS[code], data);
    } else if (kind === EVENT.LEADERSHIP && code === 1) {
      this.#leadership = new AbortController();
      onLeader(this, term, this.#leadership.signal);
    } else if (kind === EVENT.LEADERSHIP) {
      this.#leadership.abort();
    } else if (kind === EVENT.ADMIN_REPLY) {
      const { resolve, reject } = this.#adminCalls.get(tag);
      this.#adminCalls.delete(tag);
      if (status === 0) resolve(JSON.parse(data || 'null'));
      else reject(new RaftcsError(status, text, outcome));
    }
  }

  #openHandle() {
    if (this.#closed) throw new RaftcsError(CLOSED);
    return this.#handle;
  }

  /** The node's client, whose queries this node's replica answers. close() closes it. */
  client() {
    return this.#client;
  }

  /** The settings for further clients like client(). */
  clientSettings() {
    return { ...this.#clientSettings };
  }

  /** Makes this node a member of the cluster that server.join names. Safe to repeat. */
  async join({ learner = false, timeout = 60000 } = {}) {
    const timeoutMs = timeout === Infinity ? -1 : timeout;
    await this.#finish(native.join(this.#openHandle(), Number(learner), timeoutMs));
  }

  /** Reads the files of the security.* settings again. After a failure the old keys stay. */
  async reload() {
    await this.#finish(native.reload(this.#openHandle()));
  }

  async #finish(job) {
    this.#jobs = this.#jobs.then(() => job);
    unwrap(await job);
  }

  /** Runs a verb of docs/extend/administration.md. */
  admin(verb, args = {}) {
    return new Promise((resolve, reject) => {
      unwrap(native.admin(this.#openHandle(), ++this.#lastTag, verb, JSON.stringify(args)));
      this.#adminCalls.set(this.#lastTag, { resolve, reject });
    });
  }

  /** In the Prometheus text format. */
  async metrics() {
    return (await this.admin('metrics')).text;
  }

  /** Hands over leadership and stops the node. */
  close() {
    this.#closed ??= (async () => {
      await this.#client?.close();
      native.stop(this.#handle);
      await Promise.all([this.#stopped, this.#jobs]);
      native.destroy(this.#handle);
      if (this.#pool) library.tables.closePool(this.#pool);
    })();
    return this.#closed;
  }
}

/** Nodes on free loopback ports, with their data in a temporary directory. */
class TestCluster {
  #handle;
  #options;
  nodes = []; // undefined while stopped
  modules; // for later starts, so a test can upgrade one node at a time

  static async start(size, modules = [], options = {}) {
    const cluster = new TestCluster();
    cluster.#handle = unwrap(native.newCluster(size));
    cluster.#options = options;
    cluster.modules = modules;
    try {
      for (let i = 0; i < size; i++) await cluster.start(i);
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  /** Starts or restarts a node with the data that it had. */
  async start(i) {
    await this.stop(i);
    const { settings } = withConfig(this.#options.settings ?? {},
      (config) => native.configureNode(this.#handle, i, config));
    this.nodes[i] = await Server.start(settings, this.modules, this.#options);
  }

  async stop(i) {
    await this.nodes[i]?.close();
    delete this.nodes[i];
  }

  /** Stops all nodes and deletes their data. */
  async close() {
    // Closing a session would wait for a majority.
    await Promise.all(this.nodes.map((node) => node.client().close({ keepSession: true })));
    await Promise.all(this.nodes.map((node, i) => this.stop(i)));
    native.destroyCluster(this.#handle);
    this.#handle = 0n;
  }
}

module.exports = { Server, TestCluster };
