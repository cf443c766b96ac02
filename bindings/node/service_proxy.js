// service_proxy.js: calls the methods of a typed service, whatever language it is written in.
'use strict';

const { tryDecodeResult, tryEncodeCall } = require('./call_codec.js');
const { RaftcsError, badResult } = require('./errors.js');
const { Refused, convert, convertArguments, untyped } = require('./service_types.js');
const { Pairs, STATE_DEPTH_MAX, encode, entriesOf, isPlainObject, parse } = require('./msgpack.js');
const { QueryWatch, SyncQueryWatch } = require('./query_watch.js');
const { tableArguments } = require('./table_arguments.js');
const { Runner, serviceOf } = require('./table_service.js');
const { read, within } = require('./table_values.js');

const MARKER = encode('raftcs.methods/1');
const DESCRIBE = encode(['$methods']);
const OF_COMMANDS = Buffer.from('command\0'); // with this declaration, the leader answers DESCRIBE
const CANCELLED = -204;
const NO_CODE = -1; // the code id of a deterministic service, which never runs on the caller's thread
const UNMATCHED = [Refused.NO_SUCH_METHOD, Refused.WRONG_ARGUMENTS]; // no method has run

const callerRuns = new WeakMap(); // by definition

/** A parsed description. Defaults stay as they are: an object would turn their keys to strings. */
function described(value) {
  if (Array.isArray(value)) return value.map(described);
  if (!(value instanceof Pairs)) return value;
  return Object.fromEntries([...value].map(([key, item]) =>
    [key, key === 'default' ? item : described(item)]));
}

/** The value of an argument or field, or its default if it is omitted. */
function orDefault(member, value) {
  return value === undefined ? member.default : withDefaults(member.type, value);
}

/** Fills in the omitted fields of records. convertArguments() checks the result. */
function withDefaults(type, value) {
  const [kind, first, second] = Array.isArray(type) ? type : [];
  if (kind === 'optional') return withDefaults(first, value);
  if (kind === 'list' && Array.isArray(value)) return value.map((x) => withDefaults(first, x));
  if (!(value instanceof Map || isPlainObject(value))) return value;
  const entries = new Map(entriesOf(value));
  if (kind === 'map') entries.forEach((item, key) => entries.set(key, withDefaults(second, item)));
  for (const field of kind === 'record' ? first : []) {
    const item = orDefault(field, entries.get(field.name));
    if (item !== undefined) entries.set(field.name, item);
  }
  return entries;
}

function argumentsWithDefaults(method, given) {
  const values = [...given];
  method.arguments.forEach((member, i) => {
    if (i < given.length || 'default' in member) values[i] = orDefault(member, given[i]);
  });
  return Array.from(values);
}

function describedMethods(service, { appCode, data }) {
  if (appCode !== 0 || data.indexOf(MARKER) !== 1) {
    throw new TypeError(`service '${service}' is not a typed service: use submit() or query()`);
  }
  const [, { methods }] = described(parse(data, STATE_DEPTH_MAX));
  return new Map(methods.map((method) => [method.name, { ...method,
    arguments: method.arguments.map((each) => ({ ...each, type: each.format ?? each.type })),
    result: method.result_format ?? method.result }]));
}

async function fetchMethods(client, service, options) {
  return describedMethods(service, await client.query(service, DESCRIBE, options));
}

/** Refuses what convert() would round or merge. Replicas share convert(), so it cannot change. */
function checkExact(type, value) {
  if (type === 'float' && typeof value === 'bigint' && BigInt(Number(value)) !== value) {
    throw new TypeError(`a float would round ${value}. Pass Number(value) to accept that`);
  }
  if (typeof type === 'string' || (value ?? null) === null) return;
  const [kind, first, second] = type;
  if (kind === 'optional') checkExact(first, value);
  if (kind === 'list') value.forEach((item) => checkExact(first, item));
  if (kind !== 'map' && kind !== 'record') return;
  const entries = entriesOf(value);
  const items = new Map(entries.map(([key, x]) => [convert(second ? first : 'str', key), x]));
  if (items.size < entries.length) throw new TypeError('the map has two equal keys');
  if (kind === 'map') items.forEach((item) => checkExact(second, item));
  for (const field of kind === 'record' ? first : []) {
    within(field.name, () => checkExact(field.type, items.get(field.name)));
  }
}

function deterministicArguments(method, args, hasClass) {
  const values = hasClass ? args : argumentsWithDefaults(method, args);
  const converted = convertArguments(method, values, true);
  method.arguments.forEach(({ name, type }, i) => within(name, () => checkExact(type, values[i])));
  return converted;
}

/** The payload of a call. `hasClass`: the method is known from a class, not from a description. */
function encodeCall(method, args, hasClass) {
  if (!method) throw new Refused(Refused.NO_SUCH_METHOD, 'no such method');
  return tryEncodeCall(method, args, hasClass) ?? encodeAnyCall(method, args, hasClass);
}

function encodeAnyCall(method, args, hasClass) {
  const argumentsOf = method.applies_defaults ? tableArguments : deterministicArguments;
  try {
    return encode([method.name, ...argumentsOf(method, args, hasClass)]);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    throw new Refused(Refused.WRONG_ARGUMENTS,
      `wrong arguments for ${method.name}: ${error.message}`);
  }
}

function encodeWatch(method, args, hasClass) {
  if (method?.kind === 'command') {
    throw new TypeError(`${method.name} is a command, and only a query can be watched`);
  }
  return encodeCall(method, args, hasClass);
}

function decodeReply(method, { appCode, data }, readOptions) {
  const isCommand = method.kind === 'command';
  if (appCode === Refused.BAD_RESULT) throw badResult(isCommand, { appCode });
  if (appCode !== 0) throw new Refused(appCode, data.toString());
  const result = tryDecodeResult(method, data, readOptions);
  if (result !== undefined) return result;
  try {
    return read(method.result, parse(data, STATE_DEPTH_MAX), readOptions);
  } catch (cause) {
    throw badResult(isCommand, { cause });
  }
}

const withIndex = (method, reply, readOptions) =>
  ({ result: decodeReply(method, reply, readOptions), index: reply.index });

/**
 * The source of a watch by name. It gets the description through a watch too, which works without a
 * session and paces errors. `open(payload, options)` opens a watch of the library.
 */
function describedSource(open, service, name, args) {
  let descriptions, replies; // watches of the library
  let method;
  let reply; // kept if a step times out or is cancelled while it fetches a newer description
  let isClosed = false;

  async function describe(step) {
    if (isClosed) throw new RaftcsError(CANCELLED);
    descriptions ??= open(DESCRIBE, { repeat: false, ...(reply && { minIndex: reply.index }) });
    method = describedMethods(service, await descriptions.next(step)).get(name) ?? method;
    if (isClosed) throw new RaftcsError(CANCELLED);
    // If the call does not fit, the next step waits for another description.
    replies ??= open(encodeWatch(method, args, false));
    descriptions.close();
    descriptions = undefined;
  }

  async function next({ timeout, signal }) {
    const deadline = performance.now() + Number(timeout);
    const rest = () => ({ timeout: Math.max(deadline - performance.now(), 1), signal });
    if (!replies) await describe(rest());
    const current = reply ?? await replies.next(rest());
    try {
      return withIndex(method, current, { keepsUnknown: true, isExact: true });
    } catch (error) {
      if (current.appCode !== 0) throw error;
      reply = current;
      await describe(rest());
      reply = undefined;
      return withIndex(method, current, { keepsUnknown: true });
    }
  }

  function close() {
    isClosed = true;
    descriptions?.close();
    replies?.close();
  }

  return { next, close };
}

/** `target` is a service class, or the name of a service, which then describes itself. */
function proxyOf(client, openWatch, target, options = {}) {
  const hasClass = typeof target !== 'string';
  const known = hasClass ? serviceOf(target) : { service: target, methods: new Map() };
  const { service = known.service, name: key, same, ...queryOptions } = options;
  const commandOptions = { timeout: options.timeout, signal: options.signal, name: key, same };
  let { methods } = known;
  let fetching; // shared, so that calls are sent in their order
  // A deployment may have changed a method, so a mismatch is a reason to fetch the description.
  const refresh = async () => {
    fetching ??= fetchMethods(client, service, queryOptions);
    try {
      return methods = await fetching;
    } finally {
      fetching = undefined;
    }
  };
  // A command runs the leader's code, and queries may go to a member with other code.
  let askingLeader;
  const refreshFromLeader = async () => {
    askingLeader ??= fetchMethods(client, service,
      { timeout: options.timeout, signal: options.signal, declaration: OF_COMMANDS });
    try {
      return methods = await askingLeader;
    } finally {
      askingLeader = undefined;
    }
  };
  const declaredOptions = new Map(); // by method
  const optionsOf = (method, common) => {
    const { declaration } = method;
    if (!declaration) return common;
    if (!declaredOptions.has(method)) declaredOptions.set(method, { ...common, declaration });
    return declaredOptions.get(method);
  };
  const call = async (decode, name, args) => {
    let payload;
    try {
      if (!fetching) payload = encodeCall(methods.get(name), args, hasClass);
    } catch (error) {
      if (hasClass) throw error;
    }
    if (!payload) await refresh();
    const method = methods.get(name);
    payload ??= encodeCall(method, args, hasClass);
    const reply = await (method.kind === 'command'
      ? client.submit(service, payload, optionsOf(method, commandOptions))
      : client.query(service, payload, optionsOf(method, queryOptions)));
    if (hasClass) return decode(method, reply);
    try {
      return decode(method, reply, { keepsUnknown: true, isExact: method.applies_defaults });
    } catch (error) {
      if (reply.appCode !== 0 && !UNMATCHED.includes(reply.appCode)) throw error;
      const newer = await (method.kind === 'command' ? refreshFromLeader() : refresh())
        .catch(() => { throw error; }); // only that error has the call's outcome
      return decode(newer.get(name) ?? method, reply, { keepsUnknown: true });
    }
  };
  const open = (payload, others) => openWatch(service, payload, { ...queryOptions, ...others });
  const sourceOf = (name, args) => {
    if (!hasClass) return describedSource(open, service, name, args);
    const method = methods.get(name);
    const replies = open(encodeWatch(method, args, true), { declaration: method.declaration });
    return { next: async (step) => withIndex(method, await replies.next(step)),
      close: replies.close };
  };
  const functionOf = (name) => {
    const made = (...args) => call(decodeReply, name, args);
    made.withIndex = (...args) => call(withIndex, name, args);
    made.watch = (...args) => new QueryWatch(sourceOf(name, args), options.signal);
    return made;
  };
  const isMethod = (name) => typeof name === 'string' && name !== 'then' && name !== 'toJSON';
  const functions = new Map(); // by name
  const get = (_, name) => {
    if (functions.has(name) || !isMethod(name)) return functions.get(name);
    const made = functionOf(name);
    if (methods.has(name)) functions.set(name, made);
    return made;
  };
  return new Proxy({}, { get });
}

/**
 * The queries of a class as synchronous functions. `send(run, codeId, service, payload,
 * declaration, needsIndex)` returns the reply. If the node in this process has the same class, the
 * library calls `run` meanwhile.
 */
function syncProxyOf(Class, name, send, openWatch) {
  if (typeof Class !== 'function') {
    throw new TypeError('serviceSync() takes a class, not a name, a module or an instance');
  }
  const definition = serviceOf(Class);
  const { service, methods, codeId = NO_CODE } = definition;
  const run = codeId === NO_CODE ? undefined : callerRunOf(definition);
  const ask = (method, args, needsIndex) => {
    if (method.kind !== 'query') {
      throw new TypeError(`${method.name} is a command: call it through service(), and await it`);
    }
    const payload = encodeCall(method, args, true);
    return send(run, codeId, name ?? service, payload, method.declaration, needsIndex);
  };
  return Object.fromEntries([...methods].map(([key, method]) => {
    const made = (...args) => decodeReply(method, ask(method, args, false));
    made.withIndex = (...args) => withIndex(method, ask(method, args, true));
    made.watch = (...args) => {
      const { wait, close } =
        openWatch(name ?? service, encodeWatch(method, args, true), method.declaration);
      return new SyncQueryWatch({ next: (step) => withIndex(method, wait(step)), close });
    };
    return [key, made];
  }));
}

function callerRunOf(definition) {
  if (!callerRuns.has(definition)) {
    const runner = new Runner(definition);
    callerRuns.set(definition, (_, ...call) => runner.run(...call));
  }
  return callerRuns.get(definition);
}

/** A push of a typed service, as [name, value...]. */
function readPush(request) {
  return untyped(parse(request.data, STATE_DEPTH_MAX));
}

module.exports = { decodeReply, encodeAnyCall, encodeCall, encodeWatch, proxyOf, readPush,
  syncProxyOf };
