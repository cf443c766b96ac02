// table_late.js: the errors of a service's code that runs outside of a call, such as in a timer.
'use strict';

const { inspect } = require('node:util');

const reported = new WeakSet();
let report; // absent unless this thread only serves: a test or an application has its own handlers

/** It is reported even if the code catches it, because its command has ended without this work. */
function outsideCallError() {
  const error = new Error('tables, their iterators and the context work only during their call, ' +
    'and not in a constructor, a callback or after an await. For later work, use ctx.after()');
  report?.(error);
  reported.add(error);
  return error;
}

/** From now on, an uncaught error calls `notify`, is logged, and does not end this thread. */
function surviveLateErrors(notify = () => {}) {
  report = (error) => {
    if (reported.has(error)) return;
    notify();
    process.stderr.write(`code has failed outside of a call: ${inspect(error)}\n`);
  };
  process.on('uncaughtException', report).on('unhandledRejection', report);
}

module.exports = { outsideCallError, surviveLateErrors };
