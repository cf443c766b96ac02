// client.js: a session with a cluster, as promises and async iterators.
//
// The event loop watches a pipe of the library. When it is readable, all events that are there are
// taken, in batches: a thousand calls that end together cost one turn of the loop.
//
// What must hold
//  1 Nothing here sends a command again; only the library knows the session.
//  2 A call that the library refuses with BUSY was not accepted: it waits here until another ends.
//  3 What belongs to one caller of several, such as a lock, has a session of its own, a companion
//    of this one, and ends with this one at the latest.
//  4 A server's request is acknowledged when the user has it, not when it comes: what nobody reads
//    does not pile up. Numbers begin anew in each session: `session` tells them apart.
//  5 An exported session names a command until the program has its answer. So what the program does
//    with one answer comes before the next one is settled, though both came together.
'use strict';

const net = require('node:net');
const native = require('./library.js');
const { RaftcsError, located } = require('./errors.js');
const { proxyOf } = require('./service_proxy.js');
const { onAbort } = require('./signals.js');

const OK = 0;
const BAD_HANDLE = -2;
const BUSY = -200;
const CANCELLED = -204;
const CLOSED = -205;
// Why there is no session yet: TIMED_OUT, BUSY, NO_LEADER, UNREACHABLE, RESOURCE_LIMIT. One server
// of several may say WRONG_CLUSTER or VERSION_MISMATCH: that ends the attempt when all do.
const NOT_YET = new Set([-203, BUSY, -201, -202, -103]);
const OF_ONE_SERVER = new Set([-311, -402]);
const COLUMNS = 10;
const EVENT = { REPLY: 1, QUERY_REPLY: 2, SERVER_REQUEST: 4, CLIENT_STATE: 5, SESSION_LOST: 6,
  CLOSED: 10 };
const DISCONNECTED = 1;
const STATES = ['', 'disconnected', 'connecting', 'reconnecting', 'connected'];

const rows = new Float64Array(native.rows);

function written(value) {
  return Array.isArray(value) ? value.join(',') : String(value);
}

/** Settings by name. Without endpoints in them those of RAFTCS_ENDPOINTS hold. */
function settingsOf(settings) {
  const isEndpoints = typeof settings === 'string' || Array.isArray(settings);
  const given = { ...(isEndpoints ? { 'client.endpoints': settings } : settings) };
  given['client.endpoints'] ??= process.env.RAFTCS_ENDPOINTS || undefined;
  return given;
}

function pairsOf(settings) {
  const pairs = ['client.push.ack', 'manual'];
  for (const [name, value] of Object.entries(settings)) {
    if (value !== undefined && value !== null) pairs.push(name, written(value));
  }
  return pairs;
}

/** Milliseconds as the C API writes them: 0 is the setting, -1 is for ever. */
function milliseconds(timeout) {
  if (timeout === undefined) return 0;
  if (timeout === Infinity) return -1;
  if (!(timeout >= 0)) throw new RangeError('timeout must be in milliseconds, or Infinity');
  return Math.min(Math.max(1, Math.ceil(timeout)), 2 ** 40);
}

/** What a query says of how new its answer has to be; 0: nothing. */
function bounds(maxAge, minIndex) {
  if (!(maxAge >= 0 && maxAge <= 2 ** 40))
    throw new RangeError('maxAge must be a number of milliseconds');
  if (!(Number.isSafeInteger(minIndex) && minIndex >= 0))
    throw new RangeError('minIndex must be a log index or a key version');
  return { maxAge: Math.ceil(maxAge), minIndex };
}

/** The error of a call that was not accepted. The handle is gone after close(). */
function refusal(status, sentence = '') {
  return new RaftcsError(status === BAD_HANDLE ? CLOSED : status, sentence);
}

function check(status) {
  if (typeof status === 'number' && status < OK) throw refusal(status);
  return status;
}

class Client {
  #handle;
  #settings;
  #companions = new Set();
  #isClosing = false;
  onSessionEnd; // for locks.js: called when the session is lost or closed
  #socket;
  #leavesAcks;
  #lastTag = 0;
  #trouble = ''; // why there is no session yet
  #session = 0; // how many were lost
  #pending = new Map(); // tag -> call
  #batch = { count: 0, given: 0 }; // events that were taken, and how many the program has
  #waiting = []; // calls for which there is no room yet
  #requests = []; // not read yet: requests, and the errors of lost sessions
  #readers = [];
  #watchers = new Set(); // called after each change of state
  #closed;
  #tellClosed;

  /** Starts to connect; calls made before wait. `session` is a token of exportSession(). */
  constructor(settings, { session } = {}) {
    const given = settingsOf(settings);
    this.#settings = given;
    this.#leavesAcks = given['client.push.ack'] !== undefined;
    const made = native.create(pairsOf(given));
    if (Array.isArray(made)) throw new RaftcsError(made[0], made[1]);
    this.#handle = made;
    this.#closed = new Promise((resolve) => { this.#tellClosed = resolve; });
    try {
      check(native.open(made, session));
      const fd = check(native.openFd(made));
      this.#socket = new net.Socket({ fd, readable: true, writable: false });
    } catch (error) {
      native.destroy(made);
      throw error;
    }
    this.#socket.on('data', () => this.#drain());
  }

  /** A client whose session is open; rejects with the reason when there is none in time. */
  static async connect(settings, { session, timeout = 10000 } = {}) {
    const client = new Client(settings, { session });
    try {
      await client.connected(timeout);
    } catch (error) {
      await client.close();
      throw error;
    }
    return client;
  }

  /** Waits for the session. The attempt goes on when the time is over. */
  async connected(timeout = 10000) {
    try {
      await this.#connected(timeout);
    } catch (error) {
      throw located(error);
    }
  }

  #connected(timeout) {
    return new Promise((resolve, reject) => {
      let timer;
      const look = (isLate) => {
        const status = native.progress(this.#handle);
        const goesOn = NOT_YET.has(status) ||
          (OF_ONE_SERVER.has(status) && native.info(this.#handle).state !== DISCONNECTED);
        if (goesOn && !isLate) return;
        clearTimeout(timer);
        this.#watchers.delete(look);
        if (status === OK) resolve();
        else reject(refusal(status, this.#trouble));
      };
      this.#watchers.add(look);
      if (timeout !== Infinity) timer = setTimeout(look, milliseconds(timeout), true);
      look(false);
    });
  }

  /**
   * Runs a command exactly once. With a `name`, such as "order-4711-pay", it runs once whoever submits
   * it again, from any process: each gets the first reply, for a day. `same` is what must be equal
   * then, if that is not the whole command.
   */
  submit(service, command, options) {
    return this.#call(0, service, command, options);
  }

  /** Asks without changing anything; linearizable unless `stale`, or with `maxAge` or `minIndex`. */
  query(service, query, options) {
    return this.#call(1, service, query, options);
  }

  /** The methods of a typed service, from its class or, given its name, from its description. */
  service(target, options) {
    return proxyOf(this, target, options);
  }

  async #call(isQuery, service, payload, options) {
    try {
      return await this.#answer(isQuery, service, payload, options);
    } catch (error) {
      throw located(error);
    }
  }

  #answer(isQuery, service, payload,
    { timeout, stale = false, maxAge = 0, minIndex = 0, signal, name, same } = {}) {
    return new Promise((resolve, reject) => {
      const call = { isQuery, service, payload, timeout: milliseconds(timeout),
        stale: Number(stale), ...bounds(maxAge, minIndex), name, same, signal, resolve, reject,
        id: 0, forget: undefined };
      if (typeof payload === 'string') call.payload = Buffer.from(payload);
      if (typeof same === 'string') call.same = Buffer.from(same);
      if (signal) {
        if (signal.aborted) return this.#abort(call);
        call.forget = onAbort(signal, () => this.#abort(call));
      }
      if (this.#waiting.length > 0 || !this.#begin(call)) this.#waiting.push(call);
    });
  }

  /** False when there is no room for it now. */
  #begin(call) {
    const tag = ++this.#lastTag;
    const id = native.start(this.#handle, call.isQuery, call.service, tag, call.payload,
      call.timeout, call.stale, call.name, call.same, call.maxAge, call.minIndex);
    if (id === BUSY && this.#pending.size > 0) return false;
    if (id > 0) {
      call.id = id;
      this.#pending.set(tag, call);
    } else {
      this.#settle(call, refusal(id));
    }
    return true;
  }

  /** The event that follows tells what became of the command; one that never left is told here. */
  #abort(call) {
    if (call.id > 0) {
      native.cancel(this.#handle, call.id);
      return;
    }
    const at = this.#waiting.indexOf(call);
    if (at >= 0) this.#waiting.splice(at, 1);
    this.#settle(call, new RaftcsError(CANCELLED, '', 2, { cause: call.signal.reason }));
  }

  #settle(call, result) {
    call.forget?.();
    if (result instanceof RaftcsError) call.reject(result);
    else call.resolve(result);
  }

  // ---- events

  #drain() {
    if (this.#batch.given < this.#batch.count) return; // what comes after the last looks again
    for (;;) {
      const bytes = native.take(this.#handle, rows);
      const count = rows[0];
      if (count === 0) break;
      // Other clients use `rows`, too, before the last of a batch is settled.
      this.#batch = { rows: rows.slice(0, 1 + count * COLUMNS), bytes, count, given: 0, begin: 0 };
      if (!this.#giveBatch()) return;
    }
    while (this.#waiting.length > 0 && this.#begin(this.#waiting[0])) this.#waiting.shift();
  }

  /** False: the rest is given when the program has done what it does with this answer. */
  #giveBatch() {
    const batch = this.#batch;
    while (batch.given < batch.count) {
      const at = 1 + batch.given * COLUMNS;
      const middle = batch.begin + batch.rows[at + 8];
      const end = middle + batch.rows[at + 9];
      const { begin } = batch;
      batch.begin = end;
      batch.given++;
      this.#onEvent(batch, at, begin, middle, end);
      if (batch.rows[at] === EVENT.REPLY) {
        // A tick that a microtask asks for comes when no other microtask is left.
        queueMicrotask(() => process.nextTick(() => this.#giveBatch() && this.#drain()));
        return false;
      }
    }
    return true;
  }

  #onEvent(batch, at, begin, middle, end) {
    const { rows: row, bytes } = batch;
    const kind = row[at];
    if (kind === EVENT.REPLY || kind === EVENT.QUERY_REPLY) {
      this.#onReply(batch, at, begin, middle, end);
    } else if (kind === EVENT.SERVER_REQUEST) {
      const data = Buffer.from(bytes.subarray(begin, middle));
      this.#give({ id: row[at + 6], data, session: this.#session });
    } else if (kind === EVENT.CLIENT_STATE) {
      this.#trouble = bytes.toString('utf8', middle, end);
      for (const look of [...this.#watchers]) look(false);
    } else if (kind === EVENT.SESSION_LOST) {
      this.#session++;
      this.onSessionEnd?.();
      this.#give(this.#errorOf(batch, at, middle, end));
      for (const look of [...this.#watchers]) look(false);
    } else if (kind === EVENT.CLOSED) {
      this.#onClosed();
    }
  }

  #onReply(batch, at, begin, middle, end) {
    const { rows: row, bytes } = batch;
    const call = this.#pending.get(row[at + 5]);
    if (call === undefined) return;
    this.#pending.delete(row[at + 5]);
    if (row[at + 1] !== OK) {
      this.#settle(call, this.#errorOf(batch, at, middle, end, call.signal));
      return;
    }
    // A copy, unless this is most of it: else a few bytes would keep those of all in memory.
    const part = bytes.subarray(begin, middle);
    const data = part.length * 2 > bytes.length ? part : Buffer.from(part);
    this.#settle(call, { data, appCode: row[at + 3], index: row[at + 7] });
  }

  #errorOf({ rows: row, bytes }, at, middle, end, signal) {
    const cause = signal?.aborted ? signal.reason : undefined;
    return new RaftcsError(row[at + 1], bytes.toString('utf8', middle, end), row[at + 2],
      { retryAfterMs: row[at + 4], appCode: row[at + 3], cause });
  }

  #onClosed() {
    this.#tellClosed();
    this.onSessionEnd?.();
    this.#requests.length = 0; // not acknowledged: they are for whoever continues the session
    const calls = this.#waiting.splice(0);
    for (const call of calls) this.#settle(call, new RaftcsError(CLOSED));
    for (const reader of this.#readers.splice(0)) reader.resolve({ value: undefined, done: true });
    for (const look of [...this.#watchers]) look(true);
  }

  // ---- what the servers ask

  /**
   * What the servers ask, in order, each to one reader; acknowledged when it is read. Ends at
   * close, or when `signal` aborts; throws once for each lost session, and can be read on.
   */
  requests({ signal } = {}) {
    const ended = { value: undefined, done: true };
    const read = () => new Promise((resolve, reject) => {
      if (signal?.aborted) return resolve(ended);
      const reader = { resolve, reject };
      if (signal) {
        const forget = onAbort(signal, () => {
          const at = this.#readers.indexOf(reader);
          if (at >= 0) this.#readers.splice(at, 1)[0].resolve(ended);
        });
        reader.resolve = (item) => (forget(), resolve(item));
        reader.reject = (error) => (forget(), reject(error));
      }
      if (this.#requests.length > 0) this.#hand(reader, this.#requests.shift());
      else if (this.#socket.destroyed) reader.resolve(ended);
      else this.#readers.push(reader);
    });
    const next = async () => {
      try {
        return await read();
      } catch (error) {
        throw located(error);
      }
    };
    return { next, return: async () => ended, [Symbol.asyncIterator]() { return this; } };
  }

  #give(item) {
    if (this.#readers.length > 0) this.#hand(this.#readers.shift(), item);
    else this.#requests.push(item);
  }

  #hand(reader, item) {
    if (item instanceof RaftcsError) {
      reader.reject(item);
      return;
    }
    if (!this.#leavesAcks) this.#acknowledge(item);
    reader.resolve({ value: item, done: false });
  }

  #acknowledge(request) {
    if (request.session === this.#session) native.ack(this.#handle, request.id);
  }

  /** Acknowledges a request and those before it; only with the setting client.push.ack = manual.
   * After 1,024 that are not acknowledged no more come. */
  ack(request) {
    this.#acknowledge(request);
  }

  // ---- the session

  /** For locks.js and watcher.js: a session of its own. It is no worker, whatever this one is. */
  companion() {
    if (this.#isClosing) throw new RaftcsError(CLOSED);
    const made = new Client({ ...this.#settings, 'client.capabilities': undefined,
      'client.push.ack': undefined, 'client.expiry': undefined });
    this.#companions.add(made);
    made.#closed.then(() => this.#companions.delete(made));
    return made;
  }

  get isClosing() {
    return this.#isClosing;
  }

  /** Opens a new session after the old one was lost; with client.expiry = renew that comes by
   * itself. */
  reopen() {
    check(native.open(this.#handle));
  }

  /** The session as bytes for `new Client(settings, { session })`. Secret: who has it has the
   * session. */
  exportSession() {
    native.given(this.#handle, this.#batch.given);
    return check(native.exportSession(this.#handle));
  }

  /** State and counters at this moment. */
  info() {
    const row = check(native.info(this.#handle));
    return { ...row, state: STATES[row.state] };
  }

  /** Ends the session, unless it is kept, and what is under way. Twice is harmless. */
  async close({ keepSession = false } = {}) {
    this.#isClosing = true;
    if (!this.#socket.destroyed) native.close(this.#handle, Number(keepSession));
    await Promise.all([this.#closed, ...Array.from(this.#companions, (each) => each.close())]);
    if (!this.#socket.destroyed) {
      this.#socket.destroy();
      native.destroy(this.#handle);
    }
  }
}

module.exports = { Client, check, milliseconds, settingsOf };
