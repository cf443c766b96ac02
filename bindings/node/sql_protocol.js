// sql_protocol.js: the talk of one connection with a service org.raftcs.sql. The library knows the
// rules of transactions, and says what is to be sent; here it is sent.
//
// What must hold
//  1 One call at a time: the library expects the answer to its last message before another call.
//  2 It gets one for each message, also if the client refuses to send it. What it sends after a
//    message that has failed is for others, such as giving a lock back: the program's signal and
//    timeout are not for that.
//  3 A call for a transaction that is over does nothing. Else it would take effect by itself, or in
//    the next one.
'use strict';

const { setTimeout } = require('node:timers/promises');
const { check, milliseconds } = require('./client.js');
const { OUTCOMES, RaftcsError, located } = require('./errors.js');
const native = require('./library.js');
const { onAbort } = require('./signals.js');
const { Conflict, sqlError } = require('./sql_errors.js');
const { packStatements } = require('./sql_values.js');

const OK = 0;
const INVALID_ARGUMENT = -1;
const CANCELLED = -204;
const CLOSED = -205;
const MISUSE = 21;
const NEXT = { DONE: 0, COMMAND: 1 };
const NOTHING = Buffer.alloc(0);

/** What a program has looked at. */
const SAW = { END: 1, LAST_ID: 2, CHANGES: 4, ENOUGH: 8 };

/** Waits for the calls before this one; who gives up meanwhile has sent nothing. */
function turnAfter(before, signal) {
  if (signal === undefined) return before;
  return new Promise((resolve, reject) => {
    const abort = () => reject(new RaftcsError(CANCELLED, '', 2, { cause: signal.reason }));
    if (signal.aborted) return abort();
    const forget = onAbort(signal, abort);
    before.then(() => {
      forget();
      resolve();
    });
  });
}

class Protocol {
  #handle;
  #link;
  #weak;
  #last = Promise.resolve(); // fulfilled when all calls so far have ended

  /**
   * `link` has the client and the service, and what holds for each call. Settings such as
   * `PRAGMA foreign_keys` are at first those of `like`.
   */
  constructor(link, like) {
    this.#handle = check(native.sqlCreate(milliseconds(link.lockTimeout), like?.#handle));
    this.#link = link;
    this.#weak = new WeakRef(this); // an abandoned transaction can still be collected
    /** The transaction that is open. */
    this.transaction = undefined;
  }

  /**
   * Runs statements, which take effect together. `within`: only in this transaction. What comes
   * back is a raftcs_sql_turn_t.
   */
  run(statements, options, within) {
    const hasName = options?.name !== undefined;
    const packed = packStatements(statements, hasName);
    return this.#inTurn(() => {
      if (hasName) this.#checkName(statements);
      return native.sqlRun(this.#handle, packed, Number(hasName));
    }, options, within);
  }

  /** Refuses a name where nothing would come of it. */
  #checkName(statements) {
    const changes = (statement) => native.sqlChanges(Buffer.from([statement].flat()[0]));
    if (this.transaction !== undefined || !statements.some(changes)) {
      throw sqlError(MISUSE,
        'an idempotency key needs a write statement outside of a transaction');
    }
  }

  /** The next part of a large result. */
  more(result, options, within) {
    return this.#inTurn(() => native.sqlMore(this.#handle, result), options, within);
  }

  /** The program has looked at so many rows of a result, and at what the flags say. */
  saw(result, rows, flags = 0) {
    native.sqlSaw(this.#handle, result, rows, flags);
  }

  /** Can this transaction still go on? */
  isIn(transaction) {
    return this.transaction === transaction && !this.#link.isClosed;
  }

  /** After the calls so far, rolls back what is open, also when the database is closed. */
  async abandon() {
    await this.idle();
    if (this.transaction === undefined) return;
    try {
      await this.#talk(native.sqlRun(this.#handle, packStatements(['rollback'], false), 0), {});
    } catch {
      // The end of the session or of the lease frees the lock.
    }
  }

  /** Waits until all calls so far have ended. */
  idle() {
    return this.#last;
  }

  async #inTurn(begin, options = {}, within = undefined) {
    const before = this.#last;
    let end;
    this.#last = new Promise((resolve) => { end = resolve; });
    try {
      if (this.#link.isClosed) throw new RaftcsError(CLOSED);
      await turnAfter(before, options.signal);
      if (within !== undefined && within !== this.transaction) {
        throw sqlError(MISUSE, 'the transaction is over');
      }
      return await this.#talk(begin(), options);
    } catch (error) {
      throw located(error);
    } finally {
      before.then(end);
    }
  }

  async #talk(first, options) {
    let turn = first;
    let failure;
    this.#link.transactions.add(this.#weak); // it may be waiting for the lock
    while (turn.next !== NEXT.DONE) {
      if (turn.waitMs > 0) await setTimeout(turn.waitMs);
      const { status, outcome, appCode, data, error } =
        await this.#send(turn, failure ? {} : options);
      failure ??= error;
      turn = native.sqlAnswer(this.#handle, status, outcome, appCode, data);
    }
    if (!turn.inTransaction) this.#link.transactions.delete(this.#weak);
    const { transaction } = this;
    if (!turn.inTransaction) this.transaction = undefined;
    else this.transaction ??= { hasConflict: false, hasEnded: false };
    if (turn.code === OK) {
      if (transaction && !turn.inTransaction) transaction.hasEnded = true; // as the program wanted
      return turn;
    }
    const outcome = OUTCOMES[turn.outcome];
    if (turn.code < 0) {
      throw Object.assign(failure ?? new RaftcsError(turn.code, turn.text), { outcome });
    }
    const refusal = sqlError(turn.code, turn.text, turn.statement);
    if (transaction && refusal instanceof Conflict) transaction.hasConflict = true;
    throw refusal;
  }

  async #send({ next, data, same }, options) {
    const { client, service } = this.#link;
    const { timeout = this.#link.timeout, signal, stale = this.#link.stale } = options;
    const isStale = stale && this.transaction === undefined;
    const known = same === undefined ? {} : { name: options.name, same };
    try {
      const reply = next === NEXT.COMMAND ?
        await client.submit(service, data, { timeout, signal, ...known }) :
        await client.query(service, data, { timeout, signal, stale: isStale });
      return { status: OK, outcome: OUTCOMES.indexOf('applied'), ...reply };
    } catch (error) { // also of bad options
      const { status = INVALID_ARGUMENT, outcome = 'not_applied' } = error;
      return { status, outcome: OUTCOMES.indexOf(outcome), appCode: 0, data: NOTHING, error };
    }
  }
}

module.exports = { Protocol, SAW };
