// service_channel.js: the loop that serves one instance, in a plugin process or a worker thread.
'use strict';

const { createHash } = require('node:crypto');
const { isAsyncFunction } = require('node:util').types;
const { server: native, tables } = require('./library.js');
const { RaftcsError } = require('./errors.js');
const { writeOutputDirectly } = require('./service_output.js');
const { Replica } = require('./service_replica.js');
const { encode, parse } = require('./msgpack.js');
const { inspectPlugin, recordPluginSource } = require('./plugin_code.js');
const { surviveLateErrors } = require('./table_late.js');
const { refuseTasks, runnerOf, serviceOf, usesTables } = require('./table_service.js');

const UNSUPPORTED = -6;
const CLOSED = -205;
const PLUGIN_FAILED = -502;
const LOG_WARNING = 3;
const HOOKS = { onSessionStart: 1, onSessionEnd: 2, onTimer: 8, onIndexJump: 16 };
const HAS_DIGEST = 8;
const BEGINS_HIGHEST = 16;
const EARLY_REPLIES = 32;
const TABLES = 64;
const TYPED = 1024;
const DIGEST_KIND = 4n << 32n;

let hasStarted = false; // whether the program has called startServing()

function unwrap(result) {
  if (Array.isArray(result)) throw new RaftcsError(...result);
  return result;
}

/** Changes with the names of the fields, as the digest of an equal state does. */
function layoutOf(sample) {
  const hash = createHash('sha256').update(Object.keys(sample).sort().join()).digest();
  return BigInt(hash.readUInt32LE() & 0x7fffff | 1) << 40n;
}

/** Reports mistakes at startup, because later they would halt the service. */
function offerOf({ Class, id, methods, version, snapshotVersion, compare, declarations,
  subscriptions }) {
  if (declarations) return [id, 0, TABLES, 1, 1, 1, 1, 0];
  const { prototype } = Class;
  const sample = prototype.writeSnapshot ? {} : refuseTasks(new Class());
  if (usesTables(sample)) {
    throw new TypeError(`${id} is a table service: declare its methods as fields, with command() ` +
      'and query(), not in static commands and queries');
  }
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
  const flags = TYPED | BEGINS_HIGHEST | (compare ? HAS_DIGEST : 0) |
    (Class.service.earlyReplies ? EARLY_REPLIES : 0);
  const digestKind = (manual.length ? 0n : layoutOf(sample)) + DIGEST_KIND +
    BigInt(snapshotVersion);
  return [id, calls, flags, 1, version, 1, snapshotVersion, digestKind, 0, subscriptions.join(' ')];
}

/** A hash of the classes' source, so the node notices a correction. */
function versionOf(definitions) {
  const source = definitions.map(({ Class }) => String(Class)).join();
  return createHash('sha256').update(source).digest('hex').slice(0, 12);
}

function helloOf(definitions, version = versionOf(definitions)) {
  return encode(['hello', 1, definitions[0].service, version, definitions.map(offerOf)]);
}

/** The definitions of these classes, by their kind. */
function servicesOf(classes) {
  const all = classes.map(serviceOf);
  return { all, tabled: all.filter((each) => each.declarations),
    deterministic: all.filter((each) => !each.declarations) };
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
  const warn = (text) => send(['log', LOG_WARNING, text]);
  for (let replica; ;) {
    const [name, ...fields] = receive();
    try {
      replica ??= new Replica(definitions.find(({ id }) => id === fields[0]), ask, warn);
      send(replica.handle(name, fields));
    } catch (error) {
      warn(String(error?.stack ?? error));
      send(['done', PLUGIN_FAILED, null, null, 0, String(error)]);
    }
  }
}

/** The program's own timers must not keep a stopped worker alive. */
function exitIfEnded(result) {
  if (!Array.isArray(result)) return;
  if (result[0] === CLOSED) process.exit(0);
  console.error(new RaftcsError(...result));
  process.exit(1);
}

/** Checks the services of this plugin, and prepares the process for them. */
function preparePlugin(classes) {
  recordPluginSource(classes);
  const services = servicesOf(classes);
  writeOutputDirectly();
  return { ...services, address: process.argv[2] ?? '',
    ...(services.tabled.length > 0 && inspectPlugin(classes)) };
}

/** Returns false if the node has not started this process for tables. */
function serveTables({ address, tabled, version, loadsFiles }) {
  if (tabled.length === 0) return false;
  const run = runnerOf(tabled);
  const declarations =
    tabled.map((each) => [...each.declarations, loadsFiles, each.findings.join('\n')]);
  const worker = tables.openWorker(address, declarations, version);
  if (worker[0] === UNSUPPORTED) return false;
  unwrap(worker);
  tables.onBatch(worker, () => exitIfEnded(tables.step(worker, run)));
  surviveLateErrors(() => tables.reportLateError(worker));
  return true;
}

const connect = ({ address, all, version }) =>
  unwrap(native.connect(address, helloOf(all, version)));

/** Runs this program as the plugin NAME.run, from the event loop. The node ends the process. */
function startServing(...classes) {
  if (hasStarted) throw new Error('startServing() was called twice. Pass all classes to one call');
  const plugin = preparePlugin(classes);
  hasStarted = true;
  if (serveTables(plugin)) return;
  setImmediate(serveChannel, connect(plugin), plugin.deterministic);
}

module.exports = { helloOf, serveChannel, servicesOf, startServing, unwrap, versionOf };
