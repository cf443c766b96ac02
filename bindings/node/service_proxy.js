// service_proxy.js: calls the methods of a typed service, whatever language it is written in.
'use strict';

const { badResult } = require('./errors.js');
const { Refused, convert, convertArguments, definitionOf, untyped } = require('./service_types.js');
const { Pairs, STATE_DEPTH_MAX, encode, entriesOf, isPlainObject, parse } =
  require('./service_wire.js');

const MARKER = encode('raftcs.methods/1');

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

async function fetchMethods(client, service, options) {
  const { appCode, data } = await client.query(service, encode(['$methods']), options);
  if (appCode !== 0 || data.indexOf(MARKER) !== 1) {
    throw new TypeError(`service '${service}' is not a typed service: use submit() or query()`);
  }
  const [, { methods }] = described(parse(data, STATE_DEPTH_MAX));
  return new Map(methods.map((method) => [method.name, method]));
}

/** `target` is a service class, or the name of a service, which then describes itself. */
function proxyOf(client, target, options = {}) {
  const known = typeof target === 'string' ? { service: target } : definitionOf(target);
  const { service = known.service, name: key, same, ...queryOptions } = options;
  const commandOptions = { timeout: options.timeout, signal: options.signal, name: key, same };
  let { methods } = known;
  let fetching; // shared, so that calls are sent in their order
  const call = async (name, ...args) => {
    if (fetching || (!known.Class && !methods?.has(name))) {
      fetching ??= fetchMethods(client, service, queryOptions);
      try {
        methods = await fetching;
      } finally {
        fetching = undefined;
      }
    }
    const method = methods.get(name);
    if (!method) throw new Refused(Refused.NO_SUCH_METHOD, 'no such method');
    const values = known.Class ? args : argumentsWithDefaults(method, args);
    const payload = encode([name, ...convertArguments(method, values, true)]);
    const isCommand = method.kind === 'command';
    const { appCode, data } = await (isCommand
      ? client.submit(service, payload, commandOptions)
      : client.query(service, payload, queryOptions));
    if (appCode === Refused.BAD_RESULT) throw badResult(isCommand, { appCode });
    if (appCode !== 0) throw new Refused(appCode, data.toString());
    try {
      return convert(method.result, parse(data, STATE_DEPTH_MAX), false);
    } catch (cause) {
      throw badResult(isCommand, { cause });
    }
  };
  const isMethod = (name) => typeof name === 'string' && name !== 'then' && name !== 'toJSON';
  return new Proxy({}, { get: (_, name) => (isMethod(name) ? call.bind(null, name) : undefined) });
}

/** A push of a typed service, as [name, value...]. */
function readPush(request) {
  return untyped(parse(request.data, STATE_DEPTH_MAX));
}

module.exports = { proxyOf, readPush };
