// kv.js: the commands of the kv service (plugins/kv/README.md). Their encodings and error messages
// are in kv_commands.js, which is generated from a list that all languages share.
//
// A missing key and a failed comparison are results. Any other refusal is a RaftcsError with the
// code APPLY_REJECTED and its number in appCode.
'use strict';

const { refused } = require('./errors.js');
const { commands, kvCode, sentences } = require('./kv_commands.js');
const { isExpired, Recipe } = require('./kv_recipe.js');
const { endOf, readChange } = require('./kv_values.js');
const { Locks } = require('./locks.js');
const { bytesOf, unpack } = require('./msgpack.js');
const { Watcher } = require('./watcher.js');

const PAGE = 10000;

/** A comparison of transact(): [what, name, value or number]. */
const comparisonOf = ([what, name, value]) =>
  [what, bytesOf(name), what === 'value' ? bytesOf(value) : value];

const changeOf = ([key, value]) =>
  (value === null ? ['del', bytesOf(key)] : ['put', bytesOf(key), bytesOf(value)]);

class Kv {
  constructor(client, service = 'kv') {
    this.client = client;
    this.service = service;
  }

  async #run(command, options) {
    return this.#read(await this.client.submit(this.service, command.payload, options), command);
  }

  async #ask(query, options) {
    return this.#read(await this.client.query(this.service, query.payload, options), query);
  }

  #read(reply, { since = 1, results = [] } = {}) {
    const { appCode, data } = reply;
    if (appCode === kvCode.MALFORMED && since > 1) {
      const upgrade = `raftcs service upgrade ${this.service}`;
      throw refused(reply, { [appCode]: `this needs behaviour version ${since}: run ${upgrade}` });
    }
    if (appCode !== 0 && !results.includes(appCode)) throw refused(reply, sentences);
    return { done: appCode === 0, answer: data.length > 0 ? unpack(data) : [] };
  }

  /**
   * Sets a key and returns its new version. The service deletes the key when this client's session
   * ends if `bound` is set, and after `ttlMs` milliseconds.
   */
  async put(key, value, { bound = false, ttlMs = undefined, ...options } = {}) {
    const passes = bound || ttlMs !== undefined;
    const ttl = ttlMs === undefined ? 0 : Math.max(1, Math.ceil(ttlMs));
    const command = passes ? commands.putPassing(key, value, bound, ttl) : commands.put(key, value);
    return (await this.#run(command, options)).answer[0];
  }

  /** The value as a Buffer, or undefined. */
  async get(key, options) {
    return (await this.getEntry(key, options))?.value;
  }

  /** The value and its version, or undefined. */
  async getEntry(key, options) {
    const { done, answer: [value, version] } = await this.#ask(commands.get(key), options);
    return done ? { value, version } : undefined;
  }

  /** Deletes a key, and returns whether it existed. */
  async delete(key, options) {
    return (await this.#run(commands.delete(key), options)).done;
  }

  /** Deletes all keys with a prefix and returns their number, in commands of 10,000 keys. */
  async deletePrefix(prefix, { name = undefined, ...options } = {}) {
    let deleted = 0;
    for (let more = true, part = 1; more; part++) {
      const own = name === undefined || part === 1 ? name : `${name}/${part}`;
      const { answer } = await this.#run(commands.deletePrefix(prefix), { ...options, name: own });
      deleted += answer[1];
      more = answer[2];
    }
    return deleted;
  }

  /** Sets the key to `value` if it holds `expected`; null is "no such key" in both. */
  async cas(key, expected, value, options) {
    return (await this.#run(commands.cas(key, expected, value), options)).done;
  }

  /**
   * Applies all changes (null deletes) if all comparisons hold, and otherwise returns false. A
   * comparison is ['value', key, value or null], ['version', key, version], ['lock', name, fence]
   * or ['election', name, fence].
   */
  async transact(comparisons, changes, options) {
    const pairs = Symbol.iterator in changes ? [...changes] : Object.entries(changes);
    const command = commands.transact(comparisons.map(comparisonOf), pairs.map(changeOf));
    return (await this.#run(command, options)).done;
  }

  /** The new number; a bigint when a number could not hold it. */
  async incr(key, delta = 1, options = undefined) {
    return (await this.#run(commands.incr(key, delta), options)).answer[0];
  }

  async append(key, value, options) {
    return (await this.#run(commands.append(key, value), options)).answer[0];
  }

  // ---- ranges

  /** Fetches one page of a range. `next` is the start of the next page, if there is one. */
  async page(first, end, limit, options) {
    const { answer: [more, rows] } = await this.#ask(commands.range(first, end, limit), options);
    const entries = rows.map(([key, value, version]) => ({ key, value, version }));
    const next = more && entries.length > 0 ?
      Buffer.concat([entries.at(-1).key, Buffer.from([0])]) : undefined;
    return { entries, next };
  }

  /** Returns in order up to `limit` keys in [first, end). A null `end` is unbounded. */
  async range(first, end = null, { limit = Infinity, ...options } = {}) {
    const entries = [];
    for (let from = first; from !== undefined && entries.length < limit;) {
      const page = await this.page(from, end, Math.min(limit - entries.length, PAGE), options);
      entries.push(...page.entries);
      from = page.next;
    }
    return entries;
  }

  /**
   * Iterates over the keys in [first, end), fetching pages on demand. A null `end` is unbounded.
   * With `prefix`, it selects all keys that begin with `first`.
   */
  async* scan(first = '', end = null, { prefix = false, ...options } = {}) {
    const last = prefix ? endOf(first) : end;
    for (let from = first; from !== undefined;) {
      const { entries, next } = await this.page(from, last, 0, options);
      yield* entries;
      from = next;
    }
  }

  // ---- watches

  /**
   * Returns a dedicated stream of a key's current value and changes. `prefix` selects all keys with
   * that prefix. `from` starts with the changes at or after that version instead. "lost" means that
   * the service no longer retains some changes; the current values follow. `signal` ends the
   * stream. It needs version 3 of the service.
   */
  async watcher(key, { prefix = false, from = undefined, signal = undefined, ...options } = {}) {
    const refuse = (reply) => this.#read(reply, { since: 3 });
    const recipe = Recipe.watcher(this.service, refuse, bytesOf(key), prefix, from);
    const session = this.client.companion();
    const watcher = new Watcher(session, recipe, prefix, signal);
    try {
      await recipe.run(session, { timeout: options.timeout, signal });
    } catch (error) {
      watcher.close();
      throw error;
    }
    return watcher;
  }

  /**
   * Makes changes() deliver a key's current value and each later change. `prefix` selects all keys
   * with that prefix. `from` needs version 3 of the service, and starts with the changes at or
   * after that version instead; it fails with the appCode 8 if they are no longer retained.
   */
  async watch(key, { prefix = false, from = undefined, ...options } = {}) {
    const command = from === undefined ? commands.watch(key, prefix) :
      commands.watchFrom(key, prefix, from);
    await this.#run(command, options);
  }

  /**
   * Returns the service's latest version. Later reads are at least as new, so a watch can start
   * from it.
   */
  async version(options) {
    return (await this.#ask(commands.version(), options)).answer[1];
  }

  async unwatch(key, { prefix = false, ...options } = {}) {
    await this.#run(commands.unwatch(key, prefix), options);
  }

  /** The changes of all this client's watches. It consumes the client's requests(). */
  changes(options) {
    // Direct calls of next() must not start a loop over the requests, which would hold a push.
    const requests = this.client.requests(options);
    const direct = this.#changesOf({ [Symbol.asyncIterator]: () => requests });
    return Object.assign(direct, { [Symbol.asyncIterator]: () => this.#changesOf(requests) });
  }

  async* #changesOf(requests) {
    for await (const request of requests) {
      const change = readChange(request);
      if (change !== undefined) yield { ...change, request };
    }
  }

  // ---- locks and elections

  #claim(claim, name, value, options) {
    const refuse = (reply) => this.#read(reply, { since: 2 });
    const recipe = Recipe.lock(this.service, refuse, bytesOf(name), value);
    return Locks.of(this.client).claim(this.service, claim, bytesOf(name), recipe, options);
  }

  /** Runs a command in the session that holds the grant, or else in the client's session. */
  async #asHolder(hold, command, options) {
    const session = hold?.session ?? this.client;
    try {
      const reply = await session.submit(this.service, command.payload, options);
      return this.#read(reply, command).answer;
    } catch (error) {
      if (hold) hold.hasFailed = true;
      throw hold && isExpired(error) ? this.#notHeld() : error;
    }
  }

  #notHeld() {
    return refused({ appCode: kvCode.NOT_HELD }, sentences);
  }

  async #giveUp(claim, name, fence, command, options) {
    const locks = Locks.of(this.client);
    const hold = locks.take(this.service, fence, claim, bytesOf(name));
    try {
      await this.#asHolder(hold, command, options);
    } finally {
      if (hold) locks.end(hold);
    }
  }

  /**
   * Waits for the lock and returns its fencing token, which is higher than all earlier ones, so the
   * protected resource can refuse lower ones. Each call is a separate holder, even within one
   * client. The lock ends with the client at the latest.
   */
  async lock(name, options) {
    return this.#claim('lock', name, undefined, options);
  }

  /** Releases a lock. It fails with the appCode 6 if this grant has already ended. */
  async unlock(name, fence, options) {
    await this.#giveUp('lock', name, fence, commands.unlock(name, fence), options);
  }

  /**
   * Waits until the caller is elected, and returns the fencing token. The key `name` holds the
   * leader's value, which others read with get() and watch(). The options are those of lock().
   */
  async campaign(name, value, options) {
    return this.#claim('campaign', name, bytesOf(value), options);
  }

  /** Changes the election's value. It fails with the appCode 6 unless the caller leads. */
  async proclaim(name, fence, value, options) {
    const hold = Locks.of(this.client).find(this.service, fence, 'campaign', bytesOf(name));
    const command = commands.campaign(name, value, false);
    if (!hold || (await this.#asHolder(hold, command, options))[0] !== fence) throw this.#notHeld();
  }

  /** Ends the leadership; fails as unlock() does. */
  async resign(name, fence, options) {
    await this.#giveUp('campaign', name, fence, commands.resign(name, fence), options);
  }

  /**
   * Whether this grant of a lock or election is still held, as far as this process knows. After a
   * pause it may briefly be wrong, so protect external effects with the fencing token.
   */
  isHeld(fence) {
    return Locks.of(this.client).isHeld(this.service, fence);
  }

  async #standing(query, options) {
    const { done, answer: [fence, value, waiting] } = await this.#ask(query, options);
    return done ? { fence, value, waiting } : undefined;
  }

  /** Returns the holder of a lock, or undefined if the lock is free. */
  async holder(name, options) {
    return this.#standing(commands.holder(name), options);
  }

  /** Returns the leader of an election, or undefined if there is none. */
  async leader(name, options) {
    return this.#standing(commands.leader(name), options);
  }
}

module.exports = { Kv };
