// service_replica.js: one replica's state, driven by the calls of docs/extend/plugin-protocol.md.
'use strict';

const { createHash } = require('node:crypto');
const { RaftcsError } = require('./errors.js');
const { StateCodec } = require('./service_state.js');
const { Refused, convert, convertArguments, sessionOf } = require('./service_types.js');
const { STATE_DEPTH_MAX, encode, isText, parse } = require('./msgpack.js');
const { refuseTasks } = require('./table_service.js');

const NS_PER_MS = 1000000n;
const DEADLINE_MAX_MS = 9e12;
const PAYLOAD_BYTES_MAX = 16 << 20;
const PART_BYTES = 1 << 20;
const REFUSAL_BYTES_MAX = 1 << 16;
const REFUSAL_CODE_MAX = 999999;
const TIMERS_PER_CALL_MAX = 1000;
const STATE_MARKER = 'raftcs.state/1';

const byName = (a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name));
const byDeadline = (a, b) => a.deadlineMs - b.deadlineMs || byName(a, b);

class Timers {
  #named;

  constructor(entries = []) {
    this.order = [...entries].map(([name, deadlineMs]) => ({ name, deadlineMs })).sort(byDeadline);
    this.#named = new Map(this.order.map((timer) => [timer.name, timer]));
  }

  #position(timer) {
    let low = 0;
    for (let high = this.order.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (byDeadline(this.order[middle], timer) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  set(timer) {
    this.cancel(timer.name);
    this.#named.set(timer.name, timer);
    this.order.splice(this.#position(timer), 0, timer);
  }

  cancel(name) {
    if (this.#named.has(name)) this.order.splice(this.#position(this.#named.get(name)), 1);
    this.#named.delete(name);
  }

  deadlinesMs() {
    return new Map([...this.order].sort(byName).map(({ name, deadlineMs }) => [name, deadlineMs]));
  }
}

/** What commands and hooks can see and do besides changing the state. */
class Context {
  #replica;

  constructor(replica, [version, timeNs], session = 0, index = 0) {
    this.#replica = replica;
    this.version = version;
    this.nowMs = Number(BigInt(timeNs) / NS_PER_MS);
    this.session = session;
    this.index = index;
  }

  after(delayMs, name) {
    const deadlineMs =
      Math.min(this.nowMs + Math.max(Math.ceil(Number(delayMs)), 1), DEADLINE_MAX_MS);
    if (!this.#replica.state.onTimer || !isText(name) || Number.isNaN(deadlineMs)) {
      throw new TypeError('a timer needs a delay, a name and an onTimer method');
    }
    this.#replica.timers.set({ name, deadlineMs });
  }

  cancel(name) {
    this.#replica.timers.cancel(name);
  }

  push(session, name, ...values) {
    const payload = encode([convert('str', name), ...values]);
    return payload.length <= PAYLOAD_BYTES_MAX &&
      this.#replica.ask('push', sessionOf(session), payload) === 0;
  }
}

/** [name, value...], or an empty array if the payload is something else. */
function splitCall(payload) {
  try {
    const [name, ...values] = [parse(payload)].find(Array.isArray);
    return [convert('str', name), ...values];
  } catch {
    return [];
  }
}

function refusal({ code, message }) {
  const text = Buffer.allocUnsafe(Math.min(Buffer.byteLength(message), REFUSAL_BYTES_MAX));
  return [code, text.subarray(0, text.write(message))];
}

function replyWith(type, result) {
  try {
    const data = encode(convert(type, result, true));
    if (data.length <= PAYLOAD_BYTES_MAX) return [0, data];
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  return refusal({ code: Refused.BAD_RESULT,
    message: 'the method ran, but its result is too large or not of the declared type' });
}

class Replica {
  #definition;
  #codec; // null if the service writes its own snapshot
  #warn;
  timers = new Timers();

  /** `ask` sends a question to the node and returns the first field of the answer. */
  constructor(definition, ask, warn) {
    this.#definition = definition;
    this.ask = ask;
    this.#warn = warn;
    const { Class } = definition;
    this.#codec = Class.prototype.writeSnapshot ? null : new StateCodec(Class);
    for (const warning of this.#codec?.aliasWarnings() ?? []) warn(warning);
    this.state = this.#codec?.create() ?? refuseTasks(new Class());
  }

  /** Returns the call's `done`. An exception fails the call. */
  handle(name, fields) {
    const { state } = this;
    let replies = null;
    let digest = 0;
    switch (name) {
      case 'apply': replies = this.#apply(fields); break;
      case 'query': replies = [[0, ...this.#dispatch(fields[0], fields[3])]]; break;
      case 'timer': this.#fireTimers(new Context(this, fields)); break;
      case 'session_started': state.onSessionStart(new Context(this, fields, fields[2])); break;
      case 'session_ended': state.onSessionEnd(new Context(this, fields, fields[2])); break;
      case 'leap': state.onIndexJump(fields[1]); break;
      case 'snapshot': this.#snapshot(); break;
      case 'restore': this.#restore(fields[0]); break;
      case 'digest': digest = this.#digest(); break;
      default:
    }
    const [next] = this.timers.order;
    return ['done', 0, replies, next && BigInt(next.deadlineMs) * NS_PER_MS, digest];
  }

  #send(...question) {
    const status = this.ask(...question);
    if (status === 0) return;
    const why = new RaftcsError(status);
    throw new Error(`the node refused '${question[0]}': ${why.message}`);
  }

  #apply(fields) {
    const replies = [];
    let replyBytes = 0;
    fields[2].forEach(([index, session, payload], i) => {
      const context = new Context(this, fields, session, index);
      const [code, data] = this.#dispatch(context.version, payload, context);
      replyBytes += data.length;
      if (replyBytes <= PAYLOAD_BYTES_MAX) replies.push([i, code, data]); // keeps `done` bounded
      else this.#send('reply', i, code, data);
    });
    return replies;
  }

  #fireTimers(context) {
    const { order } = this.timers;
    for (let i = 0; i < TIMERS_PER_CALL_MAX && order[0]?.deadlineMs <= context.nowMs; i++) {
      const { name } = order[0];
      this.timers.cancel(name);
      this.state.onTimer(context, name);
    }
  }

  #describe(version) {
    const methods = [...this.#definition.methods.values()].sort(byName)
      .flatMap(({ since, ...method }) => (since <= version ? [method] : []));
    return encode(['raftcs.methods/1', { type: this.#definition.id, version, methods }]);
  }

  /** Returns [code, data]. A query has no context. */
  #dispatch(version, payload, context) {
    const [name, ...given] = splitCall(payload);
    if (name === '$methods' && !context && given.length === 0) return [0, this.#describe(version)];
    const method = this.#definition.methods.get(name);
    if (method?.kind !== (context ? 'command' : 'query') || method.since > version) {
      return refusal({ code: Refused.NO_SUCH_METHOD, message: 'no such method' });
    }
    let args;
    try {
      args = convertArguments(method, given, false);
      if (context) args.unshift(context);
      return replyWith(method.result, this.state[name](...args));
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      const { code } = error;
      const hasRun = args !== undefined;
      if (hasRun && !(Number.isInteger(code) && code >= 1 && code <= REFUSAL_CODE_MAX)) {
        throw new RangeError(`${name} needs a refusal code from 1 to 999999, not ${code}`);
      }
      return refusal(error);
    }
  }

  #write(out, isForDigest = false) {
    const fields = this.state.writeSnapshot ? null : this.#codec.encode(this.state, isForDigest);
    const header = encode([STATE_MARKER, this.timers.deadlinesMs(), fields]);
    const size = Buffer.alloc(8);
    size.writeBigUInt64LE(BigInt(header.length));
    out(size);
    out(header);
    this.state.writeSnapshot?.((data) => { out(convert('bytes', data)); });
  }

  #snapshot() {
    this.#write((data) => {
      for (let at = 0; at < data.length; at += PART_BYTES) {
        this.#send('write', data.subarray(at, at + PART_BYTES));
      }
    });
    for (const warning of this.#codec?.newWarnings() ?? []) this.#warn(warning);
  }

  #digest() {
    const hash = createHash('sha256');
    this.#write((data) => hash.update(data), true);
    return hash.digest().readBigUInt64LE();
  }

  #restore(format) {
    const parts = [];
    do parts.push(this.ask('read')); while (parts.at(-1).length > 0);
    const data = Buffer.concat(parts);
    const end = 8 + Number(data.readBigUInt64LE());
    const [marker, deadlinesMs, fields] = parse(data.subarray(8, end), STATE_DEPTH_MAX);
    if (marker !== STATE_MARKER || end > data.length || (fields && end < data.length)) {
      throw new RangeError('the snapshot is corrupt, or no typed service wrote it');
    }
    this.timers = new Timers(convert(['map', 'str', 'int'], deadlinesMs));
    const { Class } = this.#definition;
    if (fields === null && this.state.readSnapshot) {
      this.state = new Class();
      this.state.readSnapshot(data.subarray(end), format);
    } else {
      this.state = (this.#codec ?? new StateCodec(Class)).decode(fields);
    }
  }
}

module.exports = { Replica };
