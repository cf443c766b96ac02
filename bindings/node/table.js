// table.js: the tables and the context of a call. The library keeps the rows; this converts them.
'use strict';

const { inspect, types } = require('node:util');
const { txn } = require('./library.js');
const { convert, sessionOf } = require('./service_types.js');
const { STATE_DEPTH_MAX, encode, parse } = require('./msgpack.js');
const { complete, describe, read, spell, within, write, writeUntyped } =
  require('./table_values.js');

const TIMER = { AFTER: 0, AT: 1 };
const DEADLINE_MAX_MS = 9e12;

let running; // the Call on this thread

function checkRunning(call) {
  if (call !== undefined && call === running) return call;
  throw new Error('tables, their iterators and the context work only during their call, and not ' +
    'in a constructor, a callback or after an await');
}

class Call {
  /** `places` maps each Table of the service to its number and name. */
  constructor(places, isQuery) {
    this.places = places;
    this.tracked = isQuery ? undefined : new Map(); // the rows that may change in place
  }

  /** Runs a method, and stores the rows that it has changed. */
  run(method) {
    const outer = running;
    running = this;
    try {
      const result = method();
      for (const { writeBack } of this.tracked?.values() ?? []) writeBack();
      return result;
    } finally {
      running = outer;
    }
  }
}

/** An ordered Map whose rows the cluster stores. In a command, changing a row changes the table. */
class Table {
  #key;
  #row;
  #hasAliases; // two different values may be the same key

  constructor(key, row) {
    this.#key = within('the key of a table', () => describe(key));
    this.#row = within('the row of a table', () => describe(row));
    this.#hasAliases = [this.#key].flat().some((x) => ['decimal', 'uuid', 'timestamp'].includes(x));
  }

  static declaration(table, name) {
    return `${name}: ${spell(table.#key)} -> ${spell(table.#row)}`;
  }

  get #place() {
    const place = checkRunning(running).places.get(this);
    if (!place) throw new Error('this table is not a public field of the running service');
    return place;
  }

  #encodeKey(key, type = this.#key) {
    return within(`a key of table '${this.#place.name}'`, () => encode(write(type, key)));
  }

  /** The bound of a tuple key may be a shorter tuple, or its first element. */
  #encodeBound(bound) {
    if (bound === undefined || bound === null) return undefined;
    if (this.#key[0] !== 'tuple') return this.#encodeKey(bound);
    const elements = Array.isArray(bound) ? bound : [bound];
    return this.#encodeKey(elements, this.#key.slice(0, 1 + elements.length));
  }

  #encodeRow(row) {
    return within(`a row of table '${this.#place.name}'`, () => encode(write(this.#row, row)));
  }

  #decodeRow(stored) {
    return read(this.#row, parse(stored, STATE_DEPTH_MAX));
  }

  /** Equal for all forms of one key. Requires: the row exists. */
  #identify(key) {
    const { number } = this.#place;
    return `${number} ${(this.#hasAliases ? txn.scan(number, 0, key)[0] : key).toString('latin1')}`;
  }

  #track(id, key, row, isStored) {
    if (typeof row !== 'object' || row === null) return running.tracked.delete(id);
    const writeBack = () => {
      const encoded = this.#encodeRow(row);
      if (!isStored(encoded)) txn.put(this.#place.number, key, encoded);
    };
    return running.tracked.set(id, { row, writeBack });
  }

  /** Within a command, a row is the same object each time. */
  #rowOf(key, stored) {
    if (!running.tracked) return this.#decodeRow(stored);
    const id = this.#identify(key);
    if (running.tracked.has(id)) return running.tracked.get(id).row;
    const row = this.#decodeRow(stored);
    // The library encodes some values, such as tuples, differently.
    this.#track(id, key, row, (encoded) => encoded.equals(stored) ||
      encoded.equals(this.#encodeRow(this.#decodeRow(stored))));
    return row;
  }

  get size() {
    return txn.count(this.#place.number);
  }

  has(key) {
    return txn.get(this.#place.number, this.#encodeKey(key), 0) !== undefined;
  }

  get(key) {
    const raw = this.#encodeKey(key);
    const stored = txn.get(this.#place.number, raw, 1);
    return stored && this.#rowOf(raw, stored);
  }

  /** Like get(), but a missing row is an error. */
  at(key) {
    const row = this.get(key);
    if (row !== undefined) return row;
    throw new RangeError(`table '${this.#place.name}' has no key ${inspect(key)}`);
  }

  set(key, row) {
    const [raw, stored] = [this.#encodeKey(key), this.#encodeRow(row)];
    txn.put(this.#place.number, raw, stored);
    complete(this.#row, row);
    // The next read of a frozen constant gives a copy that can change.
    this.#track(this.#identify(raw), raw, Object.isFrozen(row) ? null : row,
      (encoded) => encoded.equals(stored));
  }

  delete(key) {
    const raw = this.#encodeKey(key);
    if (running.tracked?.size && this.has(key)) running.tracked.delete(this.#identify(raw));
    return txn.erase(this.#place.number, raw) !== undefined;
  }

  clear() {
    for (const key of this.keys()) this.delete(key);
  }

  #scan({ start, stop, prefix, reverse = false, ...unknown } = {}, wantsRows, give) {
    if (Object.keys(unknown).length > 0) {
      throw new TypeError('a scan takes { start, stop, prefix, reverse }');
    }
    const [{ number }, call] = [this.#place, running];
    const range = [...[start, stop, prefix].map((x) => this.#encodeBound(x)), reverse ? 1 : 0];
    return (function* steps() {
      for (let found; checkRunning(call);) {
        found = txn.scan(number, wantsRows, ...range, found?.[0]);
        if (!found) return;
        yield give(...found);
      }
    })();
  }

  keys(range) {
    return this.#scan(range, 0, (key) => read(this.#key, parse(key)));
  }

  values(range) {
    return this.#scan(range, 1, (key, row) => this.#rowOf(key, row));
  }

  entries(range) {
    return this.#scan(range, 1, (key, row) => [read(this.#key, parse(key)), this.#rowOf(key, row)]);
  }

  [Symbol.iterator]() {
    return this.entries();
  }
}

const timerName = (name) => within("a timer's name", () => Buffer.from(convert('str', name)));

/** What a method can see and do besides using tables. */
class TableContext {
  #call;

  constructor(call, index, session, nowMs, caller) {
    this.#call = call;
    Object.assign(this, { index, session, nowMs, caller });
  }

  #setTimer(name, clock, ms) {
    checkRunning(this.#call);
    if (!['number', 'bigint'].includes(typeof ms) || Number.isNaN(ms)) {
      throw new TypeError(`a timer needs milliseconds, not ${inspect(ms)}`);
    }
    const wholeMs = Math.min(Math.max(Math.ceil(Number(ms)), 0), DEADLINE_MAX_MS);
    txn.setTimer(timerName(name), clock, wholeMs);
  }

  after(delayMs, name) {
    this.#setTimer(name, TIMER.AFTER, delayMs);
  }

  at(when, name) {
    this.#setTimer(name, TIMER.AT, types.isDate(when) ? when.getTime() : when);
  }

  cancel(name) {
    checkRunning(this.#call);
    txn.cancelTimer(timerName(name));
  }

  push(session, name, ...values) {
    checkRunning(this.#call);
    const payload = encode([write('str', name), ...writeUntyped(values)]);
    return txn.push(sessionOf(session), payload) !== undefined;
  }
}

module.exports = { Call, Table, TableContext, table: (key, row) => new Table(key, row) };
