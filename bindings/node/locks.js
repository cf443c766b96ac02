// locks.js: tracks which of a client's callers hold a lock or lead an election.
//
// The service grants a lock to a session, and grants it again if that session asks again. So the
// holder, or this client's first waiter, has its own session. The others wait here: a thousand
// local callers take one place in the service's queue, and not a thousand sessions.
//
// Invariants:
// 1 A failed attempt closes its session, which drops its place and any grant in flight. It does not
//   wait for the close, because no server may be reachable.
// 2 A caller that unlocks, fails or loses its session admits the next local waiter.
// 3 A session is reused only after the service has confirmed that its lock is released.
'use strict';

const { RaftcsError, located } = require('./errors.js');
const { pack } = require('./msgpack.js');
const { onAbort } = require('./signals.js');

const TIMED_OUT = -203;
const CANCELLED = -204;
const ANSWER_MS = 5000; // the timeout of an attempt that does not wait for other holders
const LONGEST_MS = 2 ** 31 - 1; // the longest delay of setTimeout
const IDLE_MAX = 8; // idle sessions to keep, because opening one costs more than a lock

const notInTime = () => new RaftcsError(TIMED_OUT, 'the lock was not granted in time');
const cancelled = (signal) => new RaftcsError(CANCELLED, '', 2, { cause: signal.reason });

/** Rejects when the time is over or the signal aborts; `clear` ends the waiting. */
function limit(timeout, signal) {
  let clear;
  const over = new Promise((resolve, reject) => {
    const ms = Math.min(timeout || ANSWER_MS, LONGEST_MS);
    const timer = timeout === undefined || timeout === Infinity ? undefined :
      setTimeout(() => reject(notInTime()), ms);
    const forget = signal && onAbort(signal, () => reject(cancelled(signal)));
    clear = () => {
      clearTimeout(timer);
      forget?.();
    };
  });
  return { over, clear };
}

/** The grants of one client's callers, by fencing token. */
class Locks {
  static #all = new WeakMap();

  #client;
  #holds = new Map();
  #lines = new Map(); // by lock: resolves when all earlier callers have left
  #idle = [];

  static of(client) {
    return Locks.#all.getOrInsertComputed(client, () => new Locks(client));
  }

  constructor(client) {
    this.#client = client;
  }

  /** Returns the fencing token. `claim` is "lock" or "campaign". */
  async claim(service, claim, name, recipe, { timeout, signal } = {}) {
    if (timeout !== undefined && !(timeout >= 0)) {
      throw new RangeError('timeout must be in milliseconds, or Infinity');
    }
    if (signal?.aborted) throw cancelled(signal);
    const { over, clear } = limit(timeout, signal);
    let leave;
    let session;
    try {
      leave = await this.#enter(pack([service, claim, name]), over, timeout !== 0);
      session = this.#idle.pop() ?? this.#client.companion();
      const patience = timeout === undefined ? undefined : Infinity; // the attempt has a timer
      const attempt = recipe.run(session, { timeout: patience, waits: timeout !== 0 });
      const grant = await Promise.race([over, attempt]);
      if (grant === undefined) throw notInTime();
      const { number: fence, losses } = grant;
      const key = `${service} ${fence}`;
      this.#holds.set(key, { key, session, losses, leave, claim, name });
      session.onSessionEnd = leave;
      if (session.info().sessionsLost !== losses) leave();
      return fence;
    } catch (error) {
      session?.close();
      leave?.();
      throw located(error);
    } finally {
      clear();
    }
  }

  /** Waits for this client's earlier callers, and returns the function that admits the next. */
  async #enter(lock, over, waits) {
    const line = lock.toString('latin1');
    const before = this.#lines.get(line);
    if (before !== undefined && !waits) throw notInTime();
    const { promise: left, resolve: leave } = Promise.withResolvers();
    const all = Promise.all([before, left]).then(() => {}); // does not retain earlier results
    this.#lines.set(line, all);
    all.then(() => { if (this.#lines.get(line) === all) this.#lines.delete(line); });
    try {
      await Promise.race([over, before]);
    } catch (error) {
      leave();
      throw error;
    }
    return leave;
  }

  /** The grant of this lock or election; undefined: none of this client's callers has it. */
  find(service, fence, claim, name) {
    const hold = this.#holds.get(`${service} ${fence}`);
    const isIt = hold?.claim === claim && Buffer.compare(name, hold.name) === 0;
    return isIt ? hold : undefined;
  }

  isHeld(service, fence) {
    const hold = this.#holds.get(`${service} ${fence}`);
    return hold !== undefined && !hold.session.isClosing &&
      hold.session.info().sessionsLost === hold.losses;
  }

  /** Like find(), but also removes the grant, for the caller that releases it. */
  take(service, fence, claim, name) {
    const hold = this.find(service, fence, claim, name);
    this.#holds.delete(hold?.key);
    return hold;
  }

  /** Recycles the session of a released grant, or closes it if any of its commands failed. */
  end(hold) {
    hold.session.onSessionEnd = undefined;
    if (!hold.hasFailed && this.#idle.length < IDLE_MAX) this.#idle.push(hold.session);
    else hold.session.close();
    hold.leave();
  }
}

module.exports = { Locks };
