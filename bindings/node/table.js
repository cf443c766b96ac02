// table.js: the tables and the context of a call, as a method sees them.
'use strict';

const { inspect, types } = require('node:util');
const { txn } = require('./library.js');
const { convert, sessionOf } = require('./service_types.js');
const { encode, isPlainObject, parse } = require('./msgpack.js');
const { tableArguments } = require('./table_arguments.js');
const { outsideCallError } = require('./table_late.js');
const { FETCH, Rows, pageOf } = require('./table_rows.js');
const { describe, read, within, write, writeUntyped } = require('./table_values.js');

const TIMER = { AFTER: 0, AT: 1 };
const IDENTITY = Symbol('identity');
const DEADLINE_MAX_MS = 9e12;

const tableTypes = new WeakMap(); // Table -> { key, row, was, skipUnreadable }
let running; // the Call on this thread

class Call {
  #layouts;
  #tasks;
  #rows = []; // by the number of their table
  #origins; // by row; absent unless the code lacks stored fields
  #computed = []; // the computed defaults that were added to the method's objects
  heldFields; // absent until a command reads an index
  hasSeenCaller = false; // whether a query has used its session, caller or user
  hasSeenTime = false;
  hasSeenSession = false;

  /** `layouts` has an entry for each Table of the service, and `tasks` for each task. */
  constructor(layouts, tasks, isQuery) {
    this.#layouts = layouts;
    this.#tasks = tasks;
    this.isQuery = isQuery;
  }

  checkRunning() {
    if (this !== running) throw outsideCallError();
    return this;
  }

  rowsOf(table) {
    const layout = this.#layouts.get(table);
    if (!layout) throw new Error('this table is not a public field of the running service');
    this.#rows[layout.number] ??= new Rows(this, layout);
    return this.#rows[layout.number];
  }

  encodeTask(task, args) {
    const method = this.#tasks.get(task);
    if (!method) {
      throw new TypeError('schedule() takes a public field of this service that task() has made');
    }
    return within(`it schedules task '${method.name}' with wrong arguments`,
      () => encode([method.name, ...tableArguments(method, [args], true)]));
  }

  originOf(row) {
    return this.#origins?.get(row);
  }

  setOrigin(row, origin) {
    this.#origins ??= new Map();
    this.#origins.set(row, origin);
  }

  /** Adds the omitted fields to the objects of a row that was stored. */
  fillIn(defaults) {
    for (const { record, member, item } of defaults) {
      const isAdded = Reflect.set(record, member.name, item);
      if (isAdded && member.computed) this.#computed.push([record, member.name]);
    }
  }

  /** Runs a method, stores the rows that it has changed, and passes its result to `reply`. */
  run(method, reply) {
    const outer = running;
    running = this;
    try {
      const result = method();
      for (const rows of this.#rows) rows?.writeBack();
      reply(result);
    } finally {
      running = outer;
      this.heldFields?.close((reason) => txn.fail(Buffer.from(reason)));
      // An object may be a template, which needs a new value in the next call.
      for (const [record, name] of this.#computed) Reflect.deleteProperty(record, name);
    }
  }
}

function rowsOf(table) {
  if (!running) throw outsideCallError();
  return running.rowsOf(table);
}

/** Outside a call, a constructor may add helpers to a table. */
function refuseProperty(table, name, advice) {
  if (!running) return;
  throw new TypeError(`the property ${inspect(name)} of table '${rowsOf(table).layout.name}' is ` +
    `not a row. Use ${advice}`);
}

/** An ordered Map whose rows the cluster stores. In a command, changing a row changes the table. */
class Table {
  get size() {
    return rowsOf(this).count();
  }

  has(key) {
    return rowsOf(this).has(key);
  }

  get(key) {
    return rowsOf(this).get(key);
  }

  /** Like get(), but a missing row is an error. */
  at(key) {
    const row = rowsOf(this).get(key);
    if (row !== undefined) return row;
    throw new RangeError(`table '${rowsOf(this).layout.name}' has no key ${inspect(key)}`);
  }

  set(key, row) {
    rowsOf(this).set(key, row);
  }

  delete(key) {
    return rowsOf(this).delete(key);
  }

  clear(range) {
    for (const key of this.keys(range)) this.delete(key);
  }

  keys(range) {
    return rowsOf(this).scan(FETCH.KEYS, range);
  }

  values(range) {
    return rowsOf(this).scan(FETCH.ROWS, range);
  }

  entries(range) {
    return rowsOf(this).scan(FETCH.BOTH, range);
  }

  page(count, range) {
    return pageOf(this.entries(range), count);
  }

  [Symbol.iterator]() {
    return this.entries();
  }
}

function table(key, row, { was = [], skipUnreadable = false, ...unknown } = {}) {
  if (Object.keys(unknown).length > 0) throw new TypeError('a table takes { was, skipUnreadable }');
  const made = new Proxy(new Table(), {
    set(target, name, value) {
      refuseProperty(made, name, 'set(key, row)');
      return Reflect.set(target, name, value);
    },
    deleteProperty(target, name) {
      refuseProperty(made, name, 'delete(key)');
      return Reflect.deleteProperty(target, name);
    },
  });
  tableTypes.set(made, { key: within('the key of a table', () => describe(key)),
    row: within('the row of a table', () => describe(row)), was: [was].flat(), skipUnreadable });
  return made;
}

const timerName = (name) => within("a timer's name", () => Buffer.from(convert('str', name)));

function timerMs(ms) {
  if (!['number', 'bigint'].includes(typeof ms) || Number.isNaN(ms)) {
    throw new TypeError(`a timer needs milliseconds, not ${inspect(ms)}`);
  }
  return Math.min(Math.max(Math.ceil(Number(ms)), 0), DEADLINE_MAX_MS);
}

/** Lets a program keep a value of its own on a context, under the name of an accessor. */
function shadow(ctx, name, value) {
  Object.defineProperty(ctx, name, { value, writable: true, enumerable: true, configurable: true });
}

/** What a method can see and do besides using tables. */
class TableContext {
  #call;

  // They become own properties, so that { ...ctx } copies them.
  static #accessors = ['nowMs', 'session', 'caller', 'user'].map((name) => [name, {
    enumerable: true,
    configurable: true,
    get() {
      return this[IDENTITY](name)[name];
    },
    set(value) {
      shadow(this, name, value);
    },
  }]);

  /** With `isObserved`, the call records any use of the time, session, caller or user. */
  constructor(call, isObserved, index, session, nowMs, caller, user, sessionError) {
    this.#call = call;
    if (isObserved) this.#observe(index, { nowMs, session, caller, user });
    else Object.assign(this, { index, session, nowMs, caller, user });
    if (sessionError) this.#withholdSession(sessionError);
  }

  #observe(index, values) {
    this.index = index;
    const identify = (name) => {
      this.#call[name === 'nowMs' ? 'hasSeenTime' : 'hasSeenCaller'] = true;
      if (name === 'session') this.#call.hasSeenSession = true;
      return values;
    };
    // Unlike a private field, this also works through a Proxy or Object.create(ctx).
    Object.defineProperty(this, IDENTITY, { value: identify });
    for (const [name, each] of TableContext.#accessors) Object.defineProperty(this, name, each);
  }

  // The property is not enumerable, so that a method may still copy or log its context.
  #withholdSession(reason) {
    const get = () => {
      this.#call.hasSeenCaller = true;
      throw new Error(reason);
    };
    const { session } = Object.fromEntries(TableContext.#accessors);
    Object.defineProperty(this, 'session', { ...session, enumerable: false, get });
  }

  [inspect.custom]() {
    return { ...this };
  }

  get capabilities() {
    this.#call.checkRunning();
    const packed = txn.capabilities();
    if (packed) return read(['map', 'str', 'str'], parse(packed));
    throw new Error('only onSessionStart has capabilities. Store them in a table there');
  }

  set capabilities(value) {
    shadow(this, 'capabilities', value);
  }

  #setTimer(name, clock, ms) {
    this.#call.checkRunning();
    const wholeMs = timerMs(ms);
    txn.setTimer(timerName(name), clock, wholeMs);
  }

  schedule(when, task, args, options = {}) {
    const call = this.#call.checkRunning().encodeTask(task, args);
    if (!isPlainObject(options) || Object.keys(options).some((key) => key !== 'name')) {
      throw new TypeError('write schedule(when, task, args, { name })');
    }
    const name = options.name === undefined ? undefined : timerName(options.name);
    const [clock, ms] = types.isDate(when) ? [TIMER.AT, when.getTime()] : [TIMER.AFTER, when];
    txn.schedule(name, clock, timerMs(ms), call);
  }

  after(delayMs, name) {
    this.#setTimer(name, TIMER.AFTER, delayMs);
  }

  at(when, name) {
    this.#setTimer(name, TIMER.AT, types.isDate(when) ? when.getTime() : when);
  }

  cancel(name) {
    this.#call.checkRunning();
    txn.cancelTimer(timerName(name));
  }

  push(session, name, ...values) {
    this.#call.checkRunning();
    const payload = encode([write('str', name), ...writeUntyped(values)]);
    return txn.push(sessionOf(session), payload) !== undefined;
  }
}

module.exports = { Call, TableContext, rowsOf, table, tableTypes };
