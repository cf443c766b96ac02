// kv_recipe.js: does the I/O for the library's watcher and lock state machines
// (raftcs_kv_recipes.h).
'use strict';

const { RaftcsError } = require('./errors.js');
const native = require('./library.js');

const STEP = Object.freeze({ COMMAND: 1, QUERY: 2, WAIT: 3, READY: 4, PUT: 5, DELETE: 6 });
const PREFIX = 1;
const FROM_VERSION = 2;
const ELECTION = 1;
const CLOSED = -205;
const SESSION_EXPIRED = -302;
const APPLY_REJECTED = -503;

const isExpired = (error) => error instanceof RaftcsError && error.status === SESSION_EXPIRED;

function checked(result) {
  if (typeof result !== 'number' || result === 0) return result;
  throw new RaftcsError(result, '');
}

/** One watcher or lock attempt. `refuse` throws the error for a reply that is a refusal. */
class Recipe {
  #handle;
  #service;
  #refuse;
  #isLock;

  static watcher(service, refuse, key, isPrefix, from) {
    const flags = (isPrefix ? PREFIX : 0) | (from === undefined ? 0 : FROM_VERSION);
    const version = from === null ? 2n ** 63n - 1n : BigInt(from ?? 0); // null: start with a reset
    return new Recipe(native.kvCreate(key, flags, version), service, refuse, false);
  }

  /** With `value` it is an election. */
  static lock(service, refuse, name, value) {
    const handle = value === undefined ? native.kvCreate(name, 0, Buffer.alloc(0)) :
      native.kvCreate(name, ELECTION, value);
    return new Recipe(handle, service, refuse, true);
  }

  constructor(handle, service, refuse, isLock) {
    this.#handle = checked(handle);
    this.#service = service;
    this.#refuse = refuse;
    this.#isLock = isLock;
  }

  /** The next result; undefined if it would have to wait for a push and `waits` is false. */
  async run(session, { timeout, signal, waits = true }) {
    for (;;) {
      const losses = this.#isLock ? session.info().sessionsLost : 0;
      const step = checked(native.kvNext(this.#handle, losses));
      if (step.next >= STEP.READY) return step;
      try {
        if (step.next !== STEP.WAIT) await this.#send(session, step, { timeout, signal });
        else if (waits) await this.#wait(session);
        else return undefined;
      } catch (error) {
        if (step.next === STEP.WAIT) native.kvHeard(this.#handle);
        if (!isExpired(error)) throw error;
        session.reopen();
      }
    }
  }

  async #send(session, { next, data }, options) {
    const method = next === STEP.QUERY ? 'query' : 'submit';
    const reply = await session[method](this.#service, data, options);
    const status = native.kvAnswer(this.#handle, reply.appCode, reply.data);
    if (status === APPLY_REJECTED) this.#refuse(reply);
    checked(status);
  }

  async #wait(session) {
    const { value, done } = await session.requests().next();
    checked(done ? CLOSED : native.kvHeard(this.#handle, value.data));
  }
}

module.exports = { Recipe, STEP, isExpired };
