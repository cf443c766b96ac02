// errors.js: the error class of all failed calls, based on the library's table of statuses.
'use strict';

const native = require('./library.js');

const OUTCOMES = ['none', 'applied', 'not_applied', 'unknown'];
const MALFORMED = -403;
const APPLY_REJECTED = -503;

const table = new Map(native.statuses().map(
  ([status, name, text, outcome, retriable]) => [status, { name, text, outcome, retriable }]));
const missing = { name: 'UNKNOWN', text: 'a status that this library does not know', outcome: 3 };

/** A failed call. `code` names the status; `outcome` says whether the command was applied. */
class RaftcsError extends Error {
  /** `outcome` is the event's number. The default is for a call that was not accepted. */
  constructor(status, sentence = '', outcome = 2, { retryAfterMs = 0, appCode = 0, cause } = {}) {
    const row = table.get(status) ?? missing;
    super(`${row.name}: ${sentence || row.text}`, cause === undefined ? undefined : { cause });
    this.status = status;
    this.code = row.name;
    this.outcome = OUTCOMES[outcome] ?? 'unknown';
    this.retryAfterMs = retryAfterMs;
    this.appCode = appCode;
  }

  /** Whether the command may have been applied, at most once, although the call failed. */
  get mayHaveHappened() {
    return this.outcome === 'unknown';
  }

  /** The call had no effect and never will, and the same call again may succeed. */
  get safeToRetry() {
    return this.outcome === 'not_applied' && Boolean(table.get(this.status)?.retriable);
  }
}
RaftcsError.prototype.name = 'RaftcsError';

/** The error of a command that the state machine refused, as every replica does. */
function refused(reply, sentences) {
  const sentence = sentences[reply.appCode] ?? `code ${reply.appCode}`;
  return new RaftcsError(APPLY_REJECTED, sentence, 1, { appCode: reply.appCode });
}

/** The error of a typed method that ran, but has no valid result. */
function badResult(isCommand, details) {
  const sentence = `${isCommand ? 'the command was applied' : 'the query ran'}, but its result ` +
    'is too large or not of the declared type';
  return new RaftcsError(MALFORMED, sentence, isCommand ? 1 : 0, details);
}

/**
 * An error that comes from an event has no useful stack. This gives it the stack of the caller that
 * awaits it.
 */
function located(error) {
  if (error instanceof RaftcsError) Error.captureStackTrace(error, located);
  return error;
}

module.exports = { OUTCOMES, RaftcsError, badResult, located, refused };
