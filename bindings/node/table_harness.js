// table_harness.js: runs a table service in a unit test, without a cluster.
'use strict';

const { tables: native } = require('./library.js');
const { RaftcsError } = require('./errors.js');
const { SyncQueryWatch } = require('./query_watch.js');
const { decodeReply, encodeCall, encodeWatch, readPush } = require('./service_proxy.js');
const { sessionOf } = require('./service_types.js');
const { Runner, serviceOf } = require('./table_service.js');

class Harness {
  #handle = native.newHarness();
  #runner;
  #methods;
  #isBusy = false;
  service; // the methods, which return at once

  constructor(Class) {
    this.deploy(Class);
    this.#use(native.setTime, Date.now());
  }

  #use(action, ...args) {
    if (!this.#handle) throw new Error('the harness is closed');
    if (this.#isBusy) throw new Error('a method cannot use the harness that runs it');
    const runner = this.#runner;
    let cause;
    this.#isBusy = true;
    try {
      const run = (_, ...call) => { cause = runner.run(...call); };
      const result = action(this.#handle, run, ...args);
      const hasFailed = Array.isArray(result);
      const details = this.#takeMessages(hasFailed);
      if (!hasFailed) return result;
      throw Object.assign(new RaftcsError(...result, undefined, { cause }), details && { details });
    } finally {
      this.#isBusy = false;
    }
  }

  /** Returns the details of a failure that will be thrown, and emits the rest as warnings. */
  #takeMessages(hasFailed) {
    const details = [];
    for (let message; (message = native.nextMessage(this.#handle));) {
      if (message.isFailure && hasFailed) details.push(message.data);
      else process.emitWarning(String(message.data), 'RaftcsWarning');
    }
    return details.join('\n');
  }

  #functionOf(method, repeat) {
    const { kind, declaration } = method;
    const call = (...args) => decodeReply(method, this.#use(native.call, Number(kind === 'query'),
      encodeCall(method, args, true), declaration));
    call.watch = (...args) => {
      const payload = encodeWatch(method, args, true);
      const state = new BigUint64Array(1);
      const next = () => ({ result: decodeReply(method,
        this.#use(native.harnessWatchNext, state, payload, declaration, repeat ? 1 : 0)) });
      return new SyncQueryWatch({ next, close() {} });
    };
    return call;
  }

  /** Replaces the code, and keeps the tables and timers. */
  deploy(Class) {
    const definition = serviceOf(Class);
    if (!definition.declarations) {
      throw new TypeError('a harness runs only table services; test others in a TestCluster');
    }
    const runner = new Runner(definition);
    this.#use(native.deploy, definition.declarations);
    this.#runner = runner;
    this.#methods = definition.methods;
    this.service = this.serviceWith();
    return this;
  }

  /** Like `service`, with options for its watches. */
  serviceWith({ repeat, ...unknown } = {}) {
    if (Object.keys(unknown).length > 0) throw new TypeError('serviceWith() takes { repeat }');
    return Object.fromEntries(
      [...this.#methods].map(([name, method]) => [name, this.#functionOf(method, repeat)]));
  }

  /** Sets the session and the caller of the calls that follow. */
  useSession(session, caller = '') {
    this.#use(native.useSession, sessionOf(session), caller);
  }

  /** Sets the user, as a gateway does, until the next useSession(). */
  useUser(user) {
    this.#use(native.useUser, user);
  }

  /** Gives the current session capabilities, written as in the setting client.capabilities. */
  useCapabilities(capabilities) {
    this.#use(native.useCapabilities, capabilities);
  }

  endSession(session) {
    this.#use(native.endSession, sessionOf(session));
  }

  /** Moves the clock, and runs the timers that become due. */
  advance(ms) {
    if (!Number.isSafeInteger(ms)) throw new TypeError('advance() takes whole milliseconds');
    this.#use(native.advance, ms);
  }

  /** Takes the pushes that were committed since the last call of this method. */
  pushes() {
    const all = [];
    for (let push; (push = this.#use(native.nextPush));) {
      const [name, ...values] = readPush(push);
      all.push({ session: push.session, name, values });
    }
    return all;
  }

  close() {
    if (this.#handle) this.#use(native.closeHarness);
    this.#handle = undefined;
  }
}

module.exports = { Harness };
