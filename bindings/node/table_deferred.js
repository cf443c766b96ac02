// table_deferred.js: checks the promises of a command, so that no half of it commits.
//
// An async function hides its exception in a promise, and what follows an await runs after the
// transaction. Nothing returns those promises to the binding, so it needs a hook.
'use strict';

const { inspect } = require('node:util');
const { promiseHooks } = require('node:v8');
const { isWaitInDependency } = require('./code_origin.js');

const HOOK_FRAME = /node:(internal\/)?(async_hooks|promise_hooks)/;
// These only wait. Code that uses their result needs an await or then() of its own.
const PASSIVE_FRAME = /at Promise\.(all|allSettled) \(<anonymous>\)/;
const ADVICE = 'A command is a transaction, so all of its work must be synchronous. For later ' +
  'work, use ctx.after()';
const DEPENDENCY_ADVICE = '. If this code is a bundled dependency, give esbuild ' +
  '--sourcemap=inline, or call the dependency from setImmediate()';

let started; // the promises of the command on this thread
let hasHook = false;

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

/** Only await and then() create a promise with a parent. A dependency may use both. */
function onPromise(promise, parent) {
  if (!started) return;
  started.push({ promise, frames: parent && !isWaitInDependency() && framesAbove(onPromise) });
  Object.defineProperty(promise, 'catch', { value: catchUnwatched, writable: true });
}

function failure(what, frames, moreAdvice = '') {
  const error = new TypeError(`${what}. ${ADVICE}${moreAdvice}`);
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
      throw failure('the code after an await or in then() would miss the transaction', frames,
        DEPENDENCY_ADVICE);
    }
  }
}

/** Returns what `method` returns, or throws if a part of its work has failed or has not run. */
function runToCompletion(method) {
  if (!hasHook) promiseHooks.onInit(onPromise);
  hasHook = true;
  const outer = started;
  started = [];
  try {
    const result = method();
    checkPromises(started);
    return result;
  } catch (error) {
    // The call has failed, so its remains should not also end a test's process.
    for (const { promise } of started) promise.catch(() => {});
    throw error;
  } finally {
    started = outer;
  }
}

module.exports = { runToCompletion };
