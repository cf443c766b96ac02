// sql.js: an SQLite database on a cluster, as promises of rows. The service is one of
// org.raftcs.sql (plugins/sql/README.md).
//
// What must hold: in a transaction the library is told what the program has looked at, and nothing
// more. Only that can be a conflict.
'use strict';

const { setImmediate, setTimeout } = require('node:timers/promises');
const { Reader } = require('./msgpack.js');
const { takeClient } = require('./sql_clients.js');
const { Conflict, SqlError } = require('./sql_errors.js');
const { follow } = require('./sql_follower.js');
const { Protocol, SAW } = require('./sql_protocol.js');
const { Rows } = require('./sql_values.js');

const ROWS_AT_ONCE = 1000; // then the event loop has its turn
const ATTEMPTS = 30; // of a transaction that meets conflicts
const FREE_ATTEMPTS = 3; // the next ones wait for a turn among those who have had as many
const PAUSE_MS = 2; // at most, after the first of them
const PAUSE_MAX_MS = 500;

/** What a database and a transaction can both do. */
class Connection {
  #protocol;
  #within;

  /** `within`: only in this transaction. */
  constructor(protocol, within) {
    this.#protocol = protocol;
    this.#within = within;
  }

  /** Runs a statement, or several without parameters, for what they change. */
  async run(sql, parameters, options) {
    const [done] = await this.batch([[sql, parameters]], options);
    return done;
  }

  /** Runs statements that take effect together, or not at all; what run() gives, for each. */
  async batch(statements, options) {
    if (statements.length === 0) return [];
    const { data, count, result, inTransaction } =
      await this.#protocol.run(statements, options, this.#within);
    const reader = new Reader(data);
    return Array.from({ length: count }, (_, i) => {
      const [, , changes, lastId] = reader.value();
      this.#protocol.saw(result + i, 0, SAW.ENOUGH);
      return inTransaction ? this.#watched(changes, lastId, result + i) : { changes, lastId };
    });
  }

  /** What others change meanwhile is a conflict only if the program has looked at it. */
  #watched(changes, lastId, result) {
    const protocol = this.#protocol;
    const { transaction } = protocol;
    const seen = new Set();
    const see = (name, flag) => {
      if (!seen.has(name) && !protocol.isIn(transaction)) {
        throw new Error(`${name} may have changed at commit: read it inside the transaction`);
      }
      seen.add(name);
      protocol.saw(result, 0, flag);
    };
    return {
      get changes() {
        see('changes', SAW.CHANGES);
        return changes;
      },
      get lastId() {
        see('lastId', SAW.LAST_ID);
        return lastId;
      },
    };
  }

  /** The first row, or undefined. */
  async get(sql, parameters, options) {
    for await (const row of this.iterate(sql, parameters, options)) return row;
    return undefined;
  }

  /** All rows. */
  async all(sql, parameters, options) {
    const all = [];
    for await (const { result, rows } of this.#some(sql, parameters, options)) {
      all.push(...rows);
      this.#protocol.saw(result, all.length);
    }
    return all;
  }

  /** The rows one by one; those of a large result come in parts, when they are wanted. */
  async* iterate(sql, parameters, options) {
    let seen = 0;
    for await (const { result, rows } of this.#some(sql, parameters, options)) {
      for (const row of rows) {
        this.#protocol.saw(result, ++seen);
        yield row;
      }
    }
  }

  /** Some rows after the other, and the number of their result. */
  async* #some(sql, parameters, { arrays = false, ...options } = {}) {
    let part = await this.#protocol.run([[sql, parameters]], options, this.#within);
    const { result } = part;
    try {
      for (;;) {
        const rows = new Rows(part.data);
        for (let some; (some = rows.take(ROWS_AT_ONCE, arrays)).length > 0;) {
          yield { result, rows: some };
          if (some.length === ROWS_AT_ONCE) await setImmediate();
        }
        if (!rows.isCut) break;
        part = await this.#protocol.more(result, options, this.#within);
      }
      this.#protocol.saw(result, 0, SAW.END);
    } finally {
      this.#protocol.saw(result, 0, SAW.ENOUGH);
    }
  }
}

/**
 * A transaction that is open. It locks nothing: commit() fails with a Conflict if others have
 * changed what it has read.
 */
class Transaction extends Connection {
  #protocol;
  #state;

  constructor(protocol) {
    super(protocol, protocol.transaction);
    this.#protocol = protocol;
    this.#state = protocol.transaction;
  }

  /**
   * Makes all of it take effect or, if this fails, nothing. It is over in any case. Gives the number
   * of the last new row, which may be another one than before if nobody has looked at that.
   */
  async commit(options) {
    const { lastId } = await this.run('commit', [], options);
    return { lastId };
  }

  /** Forgets it. Harmless when it is over. */
  async rollback() {
    await this.#protocol.idle();
    if (this.#protocol.isIn(this.#state)) await this.run('rollback');
  }
}

async function begin(protocol, immediate) {
  await protocol.run([immediate ? 'begin immediate' : 'begin']);
  return new Transaction(protocol);
}

/** Who does not get the lock, in time or at all, tries without it. */
function beginAgain(protocol) {
  return begin(protocol, true).catch((error) => {
    if (error instanceof SqlError) return begin(protocol, false);
    throw error;
  });
}

class Database extends Connection {
  #link;
  #protocol;
  #closing;

  constructor(link, protocol) {
    super(protocol);
    this.#link = link;
    this.#protocol = protocol;
  }

  /** A transaction that ends with its commit() or rollback(). Other calls are not in it. */
  begin({ immediate = false } = {}) {
    return begin(new Protocol(this.#link, this.#protocol), immediate);
  }

  /** Runs `use(transaction)` and commits, again after each conflict; what `use` gave. */
  async transaction(use, { attempts = ATTEMPTS, immediate = false } = {}) {
    const protocol = new Protocol(this.#link, this.#protocol);
    for (let attempt = 1; ; attempt++) {
      const transaction = await (attempt > FREE_ATTEMPTS ? beginAgain(protocol) :
        begin(protocol, immediate));
      const state = protocol.transaction;
      try {
        const found = await use(transaction);
        if (!state.hasEnded) await transaction.commit(); // else `use` has ended it
        return found;
      } catch (error) {
        await transaction.rollback();
        if (!state.hasConflict || attempt >= attempts) throw error;
      }
      await setTimeout(Math.random() * Math.min(PAUSE_MS * 2 ** (attempt - 1), PAUSE_MAX_MS));
    }
  }

  /**
   * The committed changes of a table, of an array of them, or of all, as a stream: from now on, or
   * each one after the version `since`.
   */
  follow(tables, options) {
    return follow(this.#link, tables, options);
  }

  /** Waits for the calls so far; a transaction that is open is forgotten. Twice is harmless. */
  close() {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close() {
    this.#link.isClosed = true;
    await this.#protocol.idle();
    await Promise.all([...this.#link.transactions].map((open) => open.deref()?.abandon()));
    await this.#link.giveBack();
  }
}

/**
 * The database of a service. `config` is that of a Client, or a Client of your own. Connections
 * with the same settings share a session.
 */
function connect(config, service = 'sql', { timeout, lockTimeout, stale = false } = {}) {
  const link = { service, timeout, lockTimeout, stale, isClosed: false, transactions: new Set() };
  const protocol = new Protocol(link); // first: a library without SQL needs no client
  const isClient = typeof config?.submit === 'function';
  Object.assign(link, isClient ? { client: config, giveBack() {} } : takeClient(config));
  return new Database(link, protocol);
}

module.exports = { Conflict, SqlError, connect };
