// sql_follower.js: the changes of tables as others commit them, as a stream. The library knows where
// a follower is among them, and says what is to be sent; here it is sent, by a client of its own.
'use strict';

const { setTimeout: pause } = require('node:timers/promises');
const { check } = require('./client.js');
const { RaftcsError, located } = require('./errors.js');
const native = require('./library.js');
const { pack } = require('./msgpack.js');
const { onAbort } = require('./signals.js');
const { sqlError } = require('./sql_errors.js');
const { changesOf } = require('./sql_values.js');

const OK = 0;
const INVALID_ARGUMENT = -1;
const CANCELLED = -204;
const CLOSED = -205;
const APPLIED = 1;
const NOT_APPLIED = 2;
const SESSION_EXPIRED = -302;
const NEXT = { COMMAND: 1, QUERY: 2, NEWS: 3, CHANGES: 4, FAILED: 5 };
const FROM_NOW_ON = -1;
const NOTHING = Buffer.alloc(0);
const ENDED = Object.freeze({ value: undefined, done: true });

class Follower {
  #client;
  #service;
  #handle;
  #hasBegun = false;
  #ready = [];
  #version;
  #failure; // of the last message
  #requests;
  #news; // the next one of them, while it is waited for
  #turn = Promise.resolve(); // one next() after the other
  #forget; // the signal

  /** `client` ends with it. */
  constructor(handle, client, service, signal) {
    this.#handle = handle;
    this.#client = client;
    this.#service = service;
    this.#requests = client.requests();
    this.#forget = signal && onAbort(signal, () => { this.close(); });
  }

  /** From now on no change is missed. */
  async begin(options) {
    while (!this.#hasBegun) {
      await this.#step(options);
      if (this.#failure) throw this.#failure;
    }
  }

  /** Where to go on later, with `since`. */
  get version() {
    return this.#version;
  }

  async next() {
    const turn = this.#turn.then(() => this.#next());
    this.#turn = turn.catch(() => {});
    try {
      return await turn;
    } catch (error) {
      throw located(error);
    }
  }

  async #next() {
    while (this.#ready.length === 0 && !this.#client.isClosing) {
      try {
        await this.#step({ timeout: Infinity }); // who reads has waited for a change anyway
      } catch (error) {
        if (!this.#client.isClosing) throw error;
      }
    }
    if (this.#client.isClosing) return ENDED;
    const change = this.#ready.shift();
    this.#version = change.version;
    return { value: change, done: false };
  }

  /** Does what the library says next. */
  async #step(options) {
    const step = check(native.sqlFollowNext(this.#handle));
    const isBeginning = !this.#hasBegun;
    this.#hasBegun = Boolean(step.hasBegun);
    if (step.next === NEXT.CHANGES) {
      this.#ready = changesOf(step.data);
      return;
    }
    if (step.version >= 0) this.#version = step.version;
    if (step.next === NEXT.FAILED) {
      throw step.code > 0 ? sqlError(step.code, step.text) :
        this.#failure ?? new RaftcsError(step.code, step.text, step.outcome);
    } else if (isBeginning && this.#hasBegun) {
      // Whoever has begun need not wait for this one, which comes again.
    } else if (step.next === NEXT.NEWS) {
      await this.#listen(step.waitMs);
    } else {
      if (step.waitMs > 0) await pause(step.waitMs);
      await this.#send(step, options);
    }
  }

  /** Waits at most so long for the word of the service that there is something to read. */
  async #listen(ms) {
    // It is kept until it comes: what comes while something else is done is heard, too.
    this.#news ??= this.#requests.next().then(() => 'heard', () => 'lost');
    let timer;
    const late = new Promise((resolve) => { timer = setTimeout(resolve, ms, 'late'); });
    const news = await Promise.race([this.#news, late]);
    clearTimeout(timer);
    if (news === 'late') return;
    this.#news = undefined;
    if (news === 'heard') check(native.sqlFollowHeard(this.#handle));
    else this.#reopen();
  }

  /** The library knows whether a failure is one to tell. */
  async #send({ next, data }, options) {
    const send = next === NEXT.COMMAND ? 'submit' : 'query';
    let answer;
    this.#failure = undefined;
    try {
      const reply = await this.#client[send](this.#service, data, options);
      answer = [OK, APPLIED, reply.appCode, reply.data];
    } catch (error) { // also of bad options
      if (error.status === SESSION_EXPIRED) return this.#reopen();
      if (error instanceof RaftcsError) error.outcome = 'not_applied'; // what only asks changes nothing
      this.#failure = error;
      answer = [error.status ?? INVALID_ARGUMENT, NOT_APPLIED, 0, NOTHING];
    }
    check(native.sqlFollowAnswer(this.#handle, ...answer));
  }

  /** The service tells a session, and this one has ended. */
  #reopen() {
    check(native.sqlFollowLost(this.#handle));
    this.#client.reopen();
  }

  /** Ends the stream, and its session. */
  async close() {
    this.#forget?.();
    await this.#client.close();
  }

  async return() {
    await this.close();
    return ENDED;
  }

  [Symbol.asyncIterator]() {
    return this;
  }
}

/** For Database.follow(): a stream that misses nothing from now on. `link` is that of a Protocol. */
async function follow(link, tables = [], { since = FROM_NOW_ON, signal, ...options } = {}) {
  const names = [tables].flat();
  if (!names.every((name) => typeof name === 'string')) {
    throw new TypeError('tables must be a name or an array of names');
  }
  if (!Number.isSafeInteger(since)) throw new TypeError('since must be the version of a change');
  if (link.isClosed) throw new RaftcsError(CLOSED);
  const handle = check(native.sqlFollow(link.service, pack(names), since));
  const follower = new Follower(handle, link.client.companion(), link.service, signal);
  try {
    await follower.begin({ timeout: link.timeout, ...options, signal });
  } catch (error) {
    follower.close(); // nobody waits for it: there may be no server to hear of it
    throw located(signal?.aborted ?
      new RaftcsError(CANCELLED, '', NOT_APPLIED, { cause: signal.reason }) : error);
  }
  return follower;
}

module.exports = { follow };
