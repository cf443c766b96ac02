// client.js: a session with a cluster, as promises and async iterators.
//
// The event loop watches a pipe of the library. When it is readable, all pending events are taken
// in batches, so a thousand calls that complete together cost one event-loop iteration.
//
// Invariants:
// 1 This file never resends a command; only the library knows the session.
// 2 A call that the library refuses with BUSY was not accepted, and waits until another ends. The
//   steps of watches do not count, because they may never end.
// 3 State of a single caller, such as a lock, has a companion client with its own session, which
//   closes with this client at the latest.
// 4 The library learns which push the application has and when it asks for the next, and then
//   acknowledges. Push ids restart in each session, and `session` distinguishes them.
// 5 A session token includes a command until the application has its reply. So the reactions to one
//   reply run before the next promise is settled, even if both arrived together.
'use strict';

const net = require('node:net');
const native = require('./library.js');
const { RaftcsError, located } = require('./errors.js');
const { withAbsoluteKeyPaths } = require('./key_paths.js');
const { proxyOf, syncProxyOf } = require('./service_proxy.js');
const { onAbort } = require('./signals.js');

const OK = 0;
const INVALID_ARGUMENT = -1;
const BAD_HANDLE = -2;
const BUSY = -200;
const CANCELLED = -204;
const CLOSED = -205;
const VERSION_MISMATCH = -402;
// Connecting continues after TIMED_OUT, BUSY, NO_LEADER, UNREACHABLE and RESOURCE_LIMIT. It ends
// after WRONG_CLUSTER or VERSION_MISMATCH only if all servers report that.
const NOT_YET = new Set([-203, BUSY, -201, -202, -103]);
const OF_ONE_SERVER = new Set([-311, -402]);
const SESSION_REJECTED = -310;
const COLUMNS = 10;
const EVENT = { REPLY: 1, QUERY_REPLY: 2, SERVER_REQUEST: 4, CLIENT_STATE: 5, SESSION_LOST: 6,
  CLOSED: 10 };
const DISCONNECTED = 1;
const STATES = ['', 'disconnected', 'connecting', 'reconnecting', 'connected'];

const wakeups = Buffer.alloc(64); // receives the bytes of all pipes, which mean nothing

function written(value) {
  return Array.isArray(value) ? value.join(',') : String(value);
}

/** Returns the settings by name. The endpoints default to RAFTCS_ENDPOINTS. */
function settingsOf(settings) {
  const isEndpoints = typeof settings === 'string' || Array.isArray(settings);
  const given = { ...(isEndpoints ? { 'client.endpoints': settings } : settings) };
  given['client.endpoints'] ??= process.env.RAFTCS_ENDPOINTS || undefined;
  return withAbsoluteKeyPaths(given);
}

function pairsOf(settings) {
  const pairs = [];
  for (const [name, value] of Object.entries(settings)) {
    if (value !== undefined && value !== null) pairs.push(name, written(value));
  }
  return pairs;
}

/** Converts a timeout for the C API, where 0 selects the setting and -1 means no limit. */
function milliseconds(timeout) {
  if (timeout === undefined) return 0;
  if (timeout === Infinity) return -1;
  if (!(timeout >= 0)) throw new RangeError('timeout must be in milliseconds, or Infinity');
  return Math.min(Math.max(1, Math.ceil(timeout)), 2 ** 40);
}

/** Checks a query's staleness bounds. 0 means no bound. */
function bounds(maxAge, minIndex) {
  if (!(maxAge >= 0 && maxAge <= 2 ** 40))
    throw new RangeError('maxAge must be a number of milliseconds');
  if (!(Number.isSafeInteger(minIndex) && minIndex >= 0))
    throw new RangeError('minIndex must be a log index or a key version');
  return { maxAge: Math.ceil(maxAge), minIndex };
}

/** Returns a raftcs_consistency. */
function consistencyOf(stale, ownWrites) {
  if (!ownWrites) return stale ? 1 : 0;
  if (native.minorVersion >= 11) return 2;
  throw refusal(VERSION_MISMATCH, 'ownWrites needs libraftcs 0.11 or later; upgrade it');
}

/** The error of a call that was not accepted. The handle is gone after close(). */
function refusal(status, sentence = '') {
  return new RaftcsError(status === BAD_HANDLE ? CLOSED : status, sentence);
}

/** Explains a refused idempotency key, because the library gives only a status. */
function keyAdvice(status, { isQuery, name }) {
  if (status !== INVALID_ARGUMENT || isQuery || typeof name !== 'string') return '';
  if (name !== '' && Buffer.byteLength(name) <= 128) return '';
  return 'an idempotency key has 1 to 128 bytes; replace a longer one with its hash in hex';
}

function check(status) {
  if (typeof status === 'number' && status < OK) throw refusal(status);
  return status;
}

/** Checks what a blocking call of the addon has returned. */
function blockingReply(reply) {
  if (Buffer.isBuffer(check(reply))) return { appCode: 0, data: reply };
  if (reply.status !== OK) throw new RaftcsError(reply.status, reply.text, reply.outcome, reply);
  return reply;
}

/** Fills `rows` with the count and the numbers of a batch of events, and returns their bytes. */
function takeEvents(handle, rows) {
  const length = native.take(handle, rows);
  if (rows[0] === 0) return undefined;
  // Not from the pool of Node.js, because programs may use the ArrayBuffer of a lone reply.
  const bytes = Buffer.allocUnsafeSlow(length);
  native.copyTaken(handle, bytes);
  return bytes;
}

class Client {
  #handle;
  #settings;
  #companions = new Set();
  #isClosing = false;
  onSessionEnd; // for locks.js: called when the session is lost or closed
  #socket;
  #lastTag = 0;
  #trouble = ''; // why there is no session yet
  #session = 0; // the number of lost sessions
  #pending = new Map(); // tag -> call
  #watchSteps = 0; // how many of the pending calls wait for a live query
  #rows = new Float64Array(native.rows); // the numbers of the batch's events
  #batch = { count: 0, given: 0 }; // events taken, and how many were delivered
  #waiting = []; // calls for which there is no room yet
  #requests = []; // not read yet: requests, and the errors of lost sessions
  #readers = [];
  #abandonedLoops = new FinalizationRegistry((loop) => this.#release(loop));
  #watchers = new Set(); // called after each change of state
  #closed = Promise.withResolvers();

  /** Starts to connect. Calls wait for the session. `session` is a token of exportSession(). */
  constructor(settings, { session } = {}) {
    const given = settingsOf(settings);
    this.#settings = given;
    const made = native.create(pairsOf(given));
    if (Array.isArray(made)) throw new RaftcsError(made[0], made[1]);
    this.#handle = made;
    try {
      check(native.open(made, session));
      const fd = check(native.openFd(made));
      // Unlike a 'data' listener, onread allocates no buffer and bypasses the stream.
      this.#socket = new net.Socket({ fd, readable: true, writable: false,
        onread: { buffer: wakeups, callback: () => this.#drain() } });
    } catch (error) {
      native.destroy(made);
      throw error;
    }
  }

  /** Resolves to a client with an open session, or rejects with the reason after the timeout. */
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

  /** Waits until the session is open. The client keeps trying after the timeout. */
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
        // After a rejection, the trouble is that of an earlier attempt.
        else reject(refusal(status, status === SESSION_REJECTED ? '' : this.#trouble));
      };
      this.#watchers.add(look);
      if (timeout !== Infinity) timer = setTimeout(look, milliseconds(timeout), true);
      look(false);
    });
  }

  /**
   * Runs a command exactly once. `name` is an idempotency key, such as "order-4711-pay": for a day,
   * a retry from any process gets the first reply. `same` holds the bytes that a retry must repeat,
   * if that is not the whole command.
   */
  submit(service, command, options) {
    return this.#call(0, service, command, options);
  }

  /** Runs a read, which is linearizable without `stale`, `ownWrites`, `maxAge` or `minIndex`. */
  query(service, query, options) {
    return this.#call(1, service, query, options);
  }

  /** The methods of a typed service, from its class or, given its name, from its description. */
  service(target, options) {
    return proxyOf(this, (...call) => this.#watch(...call), target, options);
  }

  /** The queries of a class, which block this thread. On an embedded node they also run on it. */
  serviceSync(Class,
    { service, timeout, stale, ownWrites, maxAge = 0, minIndex = 0, repeat, ...unknown } = {}) {
    if (Object.values(unknown).some((value) => value !== undefined)) {
      throw new TypeError(
        'serviceSync() takes only service, timeout, stale, ownWrites, maxAge, minIndex and repeat');
    }
    const timeoutMs = milliseconds(timeout);
    const limits = bounds(maxAge, minIndex);
    const consistency = consistencyOf(stale, ownWrites);
    const send = (run, codeId, name, payload, declaration, needsIndex) =>
      blockingReply(native.tables.queryWait(this.#handle, run, codeId, name, payload, timeoutMs,
        consistency, limits.maxAge, limits.minIndex, declaration, Number(needsIndex)));
    return syncProxyOf(Class, service, send, (name, payload, declaration) =>
      this.#watch(name, payload,
        { timeout, stale, ownWrites, maxAge, minIndex, repeat, declaration }));
  }

  /** Opens a watch of the library. Its steps give replies. */
  #watch(service, payload,
    { timeout, stale, ownWrites, maxAge = 0, minIndex = 0, repeat, declaration }) {
    const limits = bounds(maxAge, minIndex);
    const watch = check(native.tables.watch(this.#handle, service, payload, milliseconds(timeout),
      consistencyOf(stale, ownWrites), limits.maxAge, limits.minIndex, declaration,
      repeat ? 1 : 0));
    return {
      next: (step) => this.#answer(1, service, payload, step, watch),
      wait: (step) =>
        blockingReply(native.tables.watchWait(this.#handle, watch, milliseconds(step.timeout))),
      close: () => native.tables.unwatch(this.#handle, watch),
    };
  }

  async #call(isQuery, service, payload, options) {
    try {
      return await this.#answer(isQuery, service, payload, options);
    } catch (error) {
      throw located(error);
    }
  }

  #answer(isQuery, service, payload,
    { timeout, stale, ownWrites, maxAge = 0, minIndex = 0, signal, name, same, declaration } = {},
    watch = 0) {
    return new Promise((resolve, reject) => {
      const call = { isQuery, service, payload, timeout: milliseconds(timeout),
        consistency: consistencyOf(stale, ownWrites), limits: bounds(maxAge, minIndex), name, same,
        signal, resolve, reject, declaration, watch, id: 0, forget: undefined };
      if (typeof payload === 'string') call.payload = Buffer.from(payload);
      if (typeof same === 'string') call.same = Buffer.from(same);
      if (signal) {
        if (signal.aborted) return this.#abort(call);
        call.forget = onAbort(signal, () => this.#abort(call));
      }
      if (this.#waiting.length > 0 || !this.#begin(call)) this.#waiting.push(call);
    });
  }

  /** Returns false if too many calls are in flight. */
  #begin(call) {
    const tag = ++this.#lastTag;
    const id = call.watch ? native.tables.watchNext(this.#handle, call.watch, tag, call.timeout)
      : native.start(this.#handle, call.isQuery, call.service, tag, call.payload, call.timeout,
        call.consistency, call.name, call.same, call.limits.maxAge, call.limits.minIndex,
        call.declaration);
    if (id === BUSY && this.#pending.size > this.#watchSteps) return false;
    if (id > 0) {
      if (call.watch) this.#watchSteps++;
      call.id = id;
      this.#pending.set(tag, call);
    } else {
      this.#settle(call, refusal(id, keyAdvice(id, call)));
    }
    return true;
  }

  /** An event reports the outcome of a started call. A queued call is rejected here. */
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
    if (this.#batch.given < this.#batch.count) return; // the batch's continuation drains again
    for (;;) {
      const rows = this.#rows;
      const bytes = takeEvents(this.#handle, rows);
      const count = rows[0];
      if (count === 0) break;
      this.#batch = { rows, bytes, count, given: 0, begin: 0 };
      if (!this.#giveBatch()) return;
    }
    while (this.#waiting.length > 0 && this.#begin(this.#waiting[0])) this.#waiting.shift();
  }

  /** Returns false if it pauses so that the application can react to a reply first. */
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
        // A tick requested from a microtask runs after all other microtasks.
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
    if (call.watch) this.#watchSteps--;
    if (row[at + 1] !== OK) {
      this.#settle(call, this.#errorOf(batch, at, middle, end, call.signal));
      return;
    }
    // Copy a small reply, which would otherwise keep the whole batch in memory.
    const part = middle - begin === bytes.length ? bytes : bytes.subarray(begin, middle);
    const data = part.length * 2 > bytes.length ? part : Buffer.from(part);
    this.#settle(call, { data, appCode: row[at + 3], index: row[at + 7] });
  }

  #errorOf({ rows: row, bytes }, at, middle, end, signal) {
    const cause = signal?.aborted ? signal.reason : undefined;
    return new RaftcsError(row[at + 1], bytes.toString('utf8', middle, end), row[at + 2],
      { retryAfterMs: row[at + 4], appCode: row[at + 3], cause });
  }

  #onClosed() {
    this.#closed.resolve();
    this.onSessionEnd?.();
    this.#requests.length = 0; // unacknowledged, so a resumed session receives them
    const calls = this.#waiting.splice(0);
    for (const call of calls) this.#settle(call, new RaftcsError(CLOSED));
    for (const reader of this.#readers.splice(0)) reader.resolve({ value: undefined, done: true });
    for (const look of [...this.#watchers]) look(true);
  }

  // ---- pushes

  /**
   * Iterates over the pushes in order. Each goes to one reader, and is acknowledged when that
   * reader requests the next. Each `for await` loop is a reader, and all direct calls of next()
   * together are one. It ends at close or when `signal` aborts. It throws once for each lost
   * session, and reading may continue afterwards.
   */
  requests({ signal } = {}) {
    const startLoop = () => {
      const loop = { held: undefined };
      const iterator = this.#iterator(signal, loop);
      this.#abandonedLoops.register(iterator, loop);
      return iterator;
    };
    return { ...this.#iterator(signal), [Symbol.asyncIterator]: startLoop };
  }

  // Only a loop holds its push, because a caller of next() does not say when it stops reading.
  #iterator(signal, loop) {
    const ended = { value: undefined, done: true };
    const read = () => new Promise((resolve, reject) => {
      this.#release(loop);
      native.setCurrentPush(this.#handle, 0);
      if (signal?.aborted) return resolve(ended);
      const reader = { resolve, reject, loop };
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
    const leave = async () => (this.#release(loop), ended);
    return { next, return: leave, [Symbol.asyncIterator]() { return this; } };
  }

  #release(loop) {
    if (loop?.held === undefined) return;
    if (loop.held.session === this.#session) native.holdPush(this.#handle, loop.held.id, 0);
    loop.held = undefined;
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
    if (item.session === this.#session) {
      if (reader.loop) {
        this.#release(reader.loop); // it may have had several requests pending
        reader.loop.held = { session: item.session, id: item.id };
        native.holdPush(this.#handle, item.id, 1);
      }
      native.setCurrentPush(this.#handle, item.id);
    }
    reader.resolve({ value: item, done: false });
  }

  /**
   * Acknowledges a push and all earlier ones. It is needed only with client.push.ack = manual,
   * where delivery stops after 1,024 unacknowledged pushes.
   */
  ack(request) {
    if (request.session === this.#session) native.ack(this.#handle, request.id);
  }

  // ---- the session

  /** Opens a separate session for locks.js and watcher.js. It is never a queue worker. */
  companion() {
    if (this.#isClosing) throw new RaftcsError(CLOSED);
    const made = new Client({ ...this.#settings, 'client.capabilities': undefined,
      'client.push.ack': undefined, 'client.expiry': 'report' });
    this.#companions.add(made);
    made.#closed.promise.then(() => this.#companions.delete(made));
    return made;
  }

  get isClosing() {
    return this.#isClosing;
  }

  /** Opens a new session after the old one was lost, unless client.expiry has renewed it. */
  reopen() {
    check(native.open(this.#handle));
  }

  /**
   * Returns a token for `new Client(settings, { session })`. Keep it secret, because it grants the
   * session.
   */
  exportSession() {
    native.given(this.#handle, this.#batch.given);
    return check(native.exportSession(this.#handle));
  }

  /** State and counters at this moment. */
  info() {
    const row = check(native.info(this.#handle));
    return { ...row, state: STATES[row.state] };
  }

  /** Ends the operations in flight and, unless `keepSession`, the session. It is idempotent. */
  async close({ keepSession = false } = {}) {
    this.#isClosing = true;
    if (!this.#socket.destroyed) native.close(this.#handle, Number(keepSession));
    await Promise.all([this.#closed.promise,
      ...Array.from(this.#companions, (each) => each.close())]);
    if (!this.#socket.destroyed) {
      this.#socket.destroy();
      native.destroy(this.#handle);
    }
  }
}

module.exports = { Client, check, milliseconds, settingsOf, takeEvents };
