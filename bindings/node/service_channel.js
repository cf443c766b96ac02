// service_channel.js: the loop that serves one instance, in a plugin process or a worker thread.
'use strict';

const { createHash } = require('node:crypto');
const { isAsyncFunction } = require('node:util').types;
const { server: native } = require('./library.js');
const { RaftcsError } = require('./errors.js');
const { Replica } = require('./service_replica.js');
const { definitionOf } = require('./service_types.js');
const { encode, parse } = require('./service_wire.js');

const PLUGIN_FAILED = -502;
const LOG_WARNING = 3;
const HOOKS = { onSessionStart: 1, onSessionEnd: 2, onTimer: 8, onIndexJump: 16 };
const HAS_DIGEST = 8;
const BEGINS_HIGHEST = 16;
const EARLY_REPLIES = 32;
const DIGEST_KIND = 4n << 32n;

function unwrap(result) {
  if (Array.isArray(result)) throw new RaftcsError(...result);
  return result;
}

/** Changes with the names of the fields, as the digest of an equal state does. */
function layoutOf(Class) {
  const hash = createHash('sha256').update(Object.keys(new Class()).sort().join()).digest();
  return BigInt(hash.readUInt32LE() & 0x7fffff | 1) << 40n;
}

/** Reports mistakes at startup, because later they would halt the service. */
function offerOf({ Class, id, methods, version, snapshotVersion, compare }) {
  const { prototype } = Class;
  const hooks = Object.keys(HOOKS).filter((name) => name in prototype);
  const manual = prototype.writeSnapshot ? ['writeSnapshot', 'readSnapshot'] : [];
  for (const name of [...methods.keys(), ...hooks, ...manual]) {
    if (typeof prototype[name] !== 'function' || isAsyncFunction(prototype[name])) {
      throw new TypeError(`${id} needs a synchronous method ${name}`);
    }
  }
  if (manual.length === 0 && /this\.#\w+\b(?!\()/.test(String(Class))) {
    throw new TypeError(`a snapshot cannot see the private fields of ${id}: make them public, or ` +
      'define writeSnapshot and readSnapshot');
  }
  const calls = hooks.reduce((sum, name) => sum + HOOKS[name], 0);
  const flags = BEGINS_HIGHEST | (compare ? HAS_DIGEST : 0) |
    (Class.service.earlyReplies ? EARLY_REPLIES : 0);
  const digestKind = (manual.length ? 0n : layoutOf(Class)) + DIGEST_KIND + BigInt(snapshotVersion);
  return [id, calls, flags, 1, version, 1, snapshotVersion, digestKind];
}

/** The version is a hash of the classes' source, so the node notices a correction. */
function helloOf(definitions) {
  const source = definitions.map(({ Class }) => String(Class)).join();
  const version = createHash('sha256').update(source).digest('hex').slice(0, 12);
  return encode(['hello', 1, definitions[0].service, version, definitions.map(offerOf)]);
}

/** Blocks until the channel fails or closes, and throws that. */
function serveChannel(channel, definitions) {
  const send = (message) => unwrap(native.send(channel, encode(message)));
  const receive = () => {
    for (;;) {
      const message = unwrap(native.receive(channel));
      if (message) return parse(message);
    }
  };
  const ask = (...question) => {
    send(question);
    return receive()[1];
  };
  for (let replica; ;) {
    const [name, ...fields] = receive();
    try {
      replica ??= new Replica(definitions.find(({ id }) => id === fields[0]), ask);
      send(replica.handle(name, fields));
    } catch (error) {
      send(['log', LOG_WARNING, String(error?.stack ?? error)]);
      send(['done', PLUGIN_FAILED, null, null, 0, String(error)]);
    }
  }
}

/** Runs this program as the plugin NAME.run. The node ends the process. */
function serve(...classes) {
  const definitions = classes.map(definitionOf);
  serveChannel(unwrap(native.connect(process.argv[2] ?? '', helloOf(definitions))), definitions);
}

/** Of the classes that these modules export by default. */
function loadDefinitions(urls) {
  return Promise.all(urls.map(async (url) => definitionOf((await import(url)).default)));
}

module.exports = { helloOf, loadDefinitions, serve, serveChannel, unwrap };
