// service_proxy.js: calls the methods of a typed service, whatever language it is written in.
'use strict';

const { Refused, convert, convertArguments, definitionOf, untyped } = require('./service_types.js');
const { STATE_DEPTH_MAX, encode, parse } = require('./service_wire.js');

const MARKER = encode('raftcs.methods/1');

async function fetchMethods(client, service, options) {
  const { appCode, data } = await client.query(service, encode(['$methods']), options);
  if (appCode !== 0 || data.indexOf(MARKER) !== 1) {
    throw new TypeError(`service '${service}' is not a typed service: use submit() or query()`);
  }
  const [, { methods }] = untyped(parse(data, STATE_DEPTH_MAX));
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
    const payload = encode([name, ...convertArguments(method, args, true)]);
    const { appCode, data } = await (method.kind === 'command'
      ? client.submit(service, payload, commandOptions)
      : client.query(service, payload, queryOptions));
    if (appCode !== 0) throw new Refused(appCode, data.toString());
    return convert(method.result, parse(data, STATE_DEPTH_MAX), false);
  };
  const isMethod = (name) => typeof name === 'string' && name !== 'then' && name !== 'toJSON';
  return new Proxy({}, { get: (_, name) => (isMethod(name) ? call.bind(null, name) : undefined) });
}

/** A push of a typed service, as [name, value...]. */
function readPush(request) {
  return untyped(parse(request.data, STATE_DEPTH_MAX));
}

module.exports = { proxyOf, readPush };
