// locks.js: who of a client's callers holds a lock, or leads.
//
// The cluster gives a lock to a session, and again to the session that has it. So who has it, or is
// the next of this client, has a session of its own. The others wait here: a thousand requests of a
// server are one place in the cluster's line, and not a thousand sessions.
//
// What must hold
//  1 An attempt that fails ends its session, and so its place, also a grant that is under way.
//    Nobody waits for that end: there may be no server to hear of it.
//  2 Who has left lets the next one in: by unlock, by failing, or because the session was lost.
//  3 A session is used again only when the service has said that its lock is given back.
'use strict';

const { RaftcsError, located } = require('./errors.js');
const { pack } = require('./msgpack.js');
const { onAbort } = require('./signals.js');

const TIMED_OUT = -203;
const CANCELLED = -204;
const ANSWER_MS = 5000; // for the answer of who does not want to wait for its turn
const LONGEST_MS = 2 ** 31 - 1; // a timer's
const IDLE_MAX = 8; // sessions that are kept, as a new one costs more than a lock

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

/** The grants of one client's callers, by their numbers. */
class Locks {
  static #all = new WeakMap();

  #client;
  #holds = new Map();
  #lines = new Map(); // of each lock: ends when all that came before have left
  #idle = [];

  static of(client) {
    if (!Locks.#all.has(client)) Locks.#all.set(client, new Locks(client));
    return Locks.#all.get(client);
  }

  constructor(client) {
    this.#client = client;
  }

  /** The number of the grant. `claim` is "lock" or "campaign". */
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

  /** Waits until the others of this client have left; gives what lets the next one in. */
  async #enter(lock, over, waits) {
    const line = lock.toString('latin1');
    const before = this.#lines.get(line);
    if (before !== undefined && !waits) throw notInTime();
    let leave;
    const left = new Promise((resolve) => { leave = resolve; });
    const all = Promise.all([before, left]).then(() => {}); // not what came before, for ever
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

  /** As find(), for the one who gives it back: nobody else finds it any more. */
  take(service, fence, claim, name) {
    const hold = this.find(service, fence, claim, name);
    this.#holds.delete(hold?.key);
    return hold;
  }

  /** What was taken is given back; if any of its commands has failed, by the end of its session. */
  end(hold) {
    hold.session.onSessionEnd = undefined;
    if (!hold.hasFailed && this.#idle.length < IDLE_MAX) this.#idle.push(hold.session);
    else hold.session.close();
    hold.leave();
  }
}

module.exports = { Locks };
