// kv.js: the commands of the kv service (plugins/kv/README.md). How each is written, and what a
// refusal means, is in kv_commands.js, which is made of the list that all languages share.
//
// "No such key" and "another value is there" are results; every other refusal is a RaftcsError with
// the code APPLY_REJECTED and its number in appCode.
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
   * The version that the key has now. It goes with this client's session if `bound`, and after
   * `ttlMs` milliseconds.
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

  /** Was the key there? */
  async delete(key, options) {
    return (await this.#run(commands.delete(key), options)).done;
  }

  /** How many keys there were; more than 10,000 take several commands. */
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
   * Makes all changes (null: no such key) if all comparisons hold; else none: false. A comparison
   * is ['value', key, value or null], ['version', key, version], or ['lock', name, fence] and
   * ['election', name, fence].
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

  /** What one answer has of a range; `next` is where the others begin, if there are more. */
  async page(first, end, limit, options) {
    const { answer: [more, rows] } = await this.#ask(commands.range(first, end, limit), options);
    const entries = rows.map(([key, value, version]) => ({ key, value, version }));
    const next = more && entries.length > 0 ?
      Buffer.concat([entries.at(-1).key, Buffer.from([0])]) : undefined;
    return { entries, next };
  }

  /** The keys from `first` to before `end` (null: to the last) in order, at most `limit`. */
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
   * All keys from `first` to before `end`, however many: they are asked for as they are read.
   * `prefix`: instead all that begin with `first`.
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
   * The changes of a key as a stream of their own, its present value first. `prefix`: of all keys
   * that begin so. `from`: instead of what is there each change that has this version or a later
   * one. "lost" says that some changes are not remembered: what is there comes next. Since version
   * 3 of the service.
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
   * From now on changes() gives the present value and each change. `prefix`: of all such keys.
   * `from`: instead of the present value each change that has this version or a later one.
   */
  async watch(key, { prefix = false, from = undefined, ...options } = {}) {
    const command = from === undefined ? commands.watch(key, prefix) :
      commands.watchFrom(key, prefix, from);
    await this.#run(command, options);
  }

  /** The service's latest. Keys that are read after this are at least as new: watch from it. */
  async version(options) {
    return (await this.#ask(commands.version(), options)).answer[1];
  }

  async unwatch(key, { prefix = false, ...options } = {}) {
    await this.#run(commands.unwatch(key, prefix), options);
  }

  /** The changes of all that this client watches; it reads the client's requests(). */
  async* changes(options) {
    for await (const request of this.client.requests(options)) {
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

  /** Runs it in the session that has the grant; without one the service says what is so. */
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
   * Waits for its turn, and gives the number of this grant. It is higher than those of all before
   * it: what is written to can refuse lower ones. Each call is one holder: those of one client
   * exclude each other too. The lock ends with the client at the latest.
   */
  async lock(name, options) {
    return this.#claim('lock', name, undefined, options);
  }

  /** Fails with the appCode 6 when this grant is over already. */
  async unlock(name, fence, options) {
    await this.#giveUp('lock', name, fence, commands.unlock(name, fence), options);
  }

  /** Stands for an election: a lock with a value, which the key `name` has while this one leads. */
  async campaign(name, value, options) {
    return this.#claim('campaign', name, bytesOf(value), options);
  }

  /** Another value, while this one leads. */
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
   * Is this grant, of a lock or an election, still held? As far as is known here: after a pause it
   * may be wrong for a moment. What must not happen twice needs the number.
   */
  isHeld(fence) {
    return Locks.of(this.client).isHeld(this.service, fence);
  }

  async #standing(query, options) {
    const { done, answer: [fence, value, waiting] } = await this.#ask(query, options);
    return done ? { fence, value, waiting } : undefined;
  }

  /** Who has a lock, by the number of the grant, and how many wait; undefined: nobody has it. */
  async holder(name, options) {
    return this.#standing(commands.holder(name), options);
  }

  /** The same of an election, with the leader's value. */
  async leader(name, options) {
    return this.#standing(commands.leader(name), options);
  }
}

module.exports = { Kv };
