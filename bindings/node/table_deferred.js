// table_deferred.js: finds the work that a command leaves for later, so that no half of it commits.
//
// An async function hides its exception in a promise, and what follows an await runs after the
// transaction, if ever. Nothing returns those promises to the binding, so it needs hooks.
'use strict';

const { AsyncResource, createHook } = require('node:async_hooks');
const { inspect } = require('node:util');
const { promiseHooks } = require('node:v8');
const { codeOf } = require('./table_doubts.js');

const SCHEDULERS = new Map([['Timeout', 'setTimeout() or setInterval()'],
  ['Immediate', 'setImmediate()'], ['TickObject', 'process.nextTick()'],
  ['Microtask', 'queueMicrotask()']]);
const PASSIVE_TYPE = /^(PROMISE|DIRHANDLE|DNSCHANNEL|MESSAGEPORT|ELDHISTOGRAM)$/;
const CRYPTO_TYPE = /^(?!HTTP).*REQUEST$/;
const CALLBACK_KEY = /^(oncomplete|ondone|callback|cb|context|args|_events|\d+|Symbol\(owner.*)$/;
const IO_FRAME = /node:(net|dgram|dns|_http_client|internal\/(fs\/streams|child_process)):/;
const CONSOLE_FRAME = /node:internal\/(console|bootstrap\/switches)\//;
const HOOK_FRAME = /node:(internal\/)?(async_hooks|promise_hooks|timers|process\/task_queues)/;
// These only wait. Code that uses their result needs an await or then() of its own.
const PASSIVE_FRAME = /at (Promise|Function)\.(all|allSettled) \(<anonymous>\)/;
const ADVICE = 'A command is a transaction, so all of its work must be synchronous. For later ' +
  'work, use ctx.after()';

let started; // the promises and callbacks of the command on this thread
let hasHooks = false;

/** The stack from the code that has triggered a hook. */
function framesAbove(hook) {
  const [holder, limit] = [{}, Error.stackTraceLimit];
  Error.stackTraceLimit = 20;
  Error.captureStackTrace(holder, hook);
  Error.stackTraceLimit = limit;
  const [ofCommand] = String(holder.stack).split(/\n.*runToCompletion.*table_deferred/);
  return ofCommand.split('\n').slice(1).filter((frame) => !HOOK_FRAME.test(frame));
}

/** catch() leaves no work unless a promise is rejected. Optimized code shows it as then(). */
function catchUnwatched(handler) {
  const outer = started;
  started = undefined;
  try {
    return this.then(undefined, handler);
  } finally {
    started = outer;
  }
}

/** Only await and then() create a promise with a parent. */
function onPromise(promise, parent) {
  if (!started) return;
  started.promises.push({ promise, frames: parent && framesAbove(onPromise) });
  Object.defineProperty(promise, 'catch', { value: catchUnwatched, writable: true });
}

function onResource(id, type, trigger, resource) {
  if (!started || PASSIVE_TYPE.test(type)) return;
  if (resource instanceof AsyncResource && !SCHEDULERS.has(type)) return;
  // Synchronous functions of node:crypto create resources too, and a stack would slow them down.
  const frames = CRYPTO_TYPE.test(type) ? [] : framesAbove(onResource);
  started.callbacks.push({ type, resource, frames });
}

function failure(what, frames) {
  const error = new TypeError(`${what}. ${ADVICE}`);
  error.stack = [String(error), ...frames].join('\n');
  return error;
}

function checkPromises(promises) {
  for (const { promise } of promises) {
    // Only inspect() reads the state of a promise without waiting.
    const state = inspect(promise, { depth: 1, customInspect: false, colors: false, compact: 3 });
    const [, reason, rest] = /^[^{]*\{\s*<rejected> (.*)([^]*)/.exec(state) ?? [];
    if (reason === undefined) continue;
    throw failure(`an async function or a promise failed with ${reason}`,
      rest.split('\n').filter((line) => /^ +at /.test(line)));
  }
  for (const { frames } of promises) {
    if (frames && !frames.slice(0, 2).some((frame) => PASSIVE_FRAME.test(frame))) {
      throw failure('the code after an await or in then() would miss the transaction', frames);
    }
  }
}

function isPendingIo({ type, resource, frames }) {
  if (CRYPTO_TYPE.test(type)) return Boolean(resource.ondone);
  if (type === 'ZLIB') return !frames.some((frame) => /Sync\b.*node:zlib/.test(frame));
  if (type === 'FSREQCALLBACK') return true;
  const fd = (resource.handle ?? resource.args?.[0]?.stream)?.fd;
  if (fd === 1 || fd === 2 || frames.some((frame) => CONSOLE_FRAME.test(frame))) return false;
  // Some I/O, such as that of a file stream, only begins in the next tick.
  return !SCHEDULERS.has(type) || frames.some((frame) => IO_FRAME.test(frame));
}

/** The names after `this.` in a resource's callbacks. A `function` has a `this` of its own. */
function membersUsed(value, depth = 4, isEvents = false) {
  if (typeof value === 'function' && value.listener) return membersUsed(value.listener); // once()
  if (typeof value === 'function' && !/^function\b/.test(value)) {
    return codeOf(value).match(/(?<=\bthis\s*\.)[\w$]+/g) ?? [];
  }
  if (!value || typeof value !== 'object' || ArrayBuffer.isView(value) || depth === 0) return [];
  return Reflect.ownKeys(value).filter((key) => isEvents || CALLBACK_KEY.test(String(key)))
    .flatMap((key) => membersUsed(value[key], depth - 1, key === '_events'));
}

/** Packages such as loggers have callbacks that need no table, so those only get a warning. */
function checkCallbacks(callbacks, tables, warn) {
  for (const { type, resource, frames } of callbacks) {
    if (resource._destroyed) continue;
    const isOfNode = !SCHEDULERS.has(type) || /[ (]node:/.test(frames[0]);
    const fails = isOfNode ? membersUsed(resource).some((name) => tables.includes(name))
      : !frames[0]?.includes('/node_modules/');
    const source = isOfNode ? `an I/O operation (${type})` : SCHEDULERS.get(type);
    const what = `the callback of ${source} would miss the transaction`;
    if (fails) throw failure(what, frames);
    if (isOfNode && !isPendingIo({ type, resource, frames })) continue;
    warn([`${what}. ${ADVICE}`, ...frames].join('\n'));
  }
}

/** The call has failed, so its remains should not also end a test's process. */
function abandon({ promises, callbacks }) {
  for (const { promise } of promises) promise.catch(() => {});
  for (const { type, resource } of callbacks) {
    if (type === 'Timeout') clearTimeout(resource);
    if (type === 'Immediate') clearImmediate(resource);
  }
}

/** Returns what `method` returns, or throws if a part of its work has failed or has not run. */
function runToCompletion(method, tables, warn) {
  if (!hasHooks) {
    // They stay on, because disabling one queues a microtask, which a worker would never run.
    promiseHooks.onInit(onPromise);
    createHook({ init: onResource }).enable();
    hasHooks = true;
  }
  const outer = started;
  started = { promises: [], callbacks: [] };
  try {
    const result = method();
    checkPromises(started.promises);
    checkCallbacks(started.callbacks, tables, warn);
    return result;
  } catch (error) {
    abandon(started);
    throw error;
  } finally {
    started = outer;
  }
}

module.exports = { runToCompletion };
