// query_watch.js: a live query as an iterator, asynchronous or blocking.
//
// A source has next({ timeout, signal }), which gives { result, index }, and close(). Nothing is
// fetched ahead, so a slow reader gets the newest result.
'use strict';

const { RaftcsError, located } = require('./errors.js');
const { onAbort } = require('./signals.js');

const BAD_STATE = -4;
const ENDED = Object.freeze({ value: undefined, done: true });

// A loop that an error of next() ends does not call return().
const dropped = new FinalizationRegistry((lifetime) => lifetime.close());

/** It is separate from its watch, so that a signal does not keep a dropped watch alive. */
class Lifetime {
  isClosed = false;
  #forget;

  constructor(source, signal) {
    this.source = source;
    if (signal?.aborted) this.close();
    else if (signal) this.#forget = onAbort(signal, () => this.close());
  }

  close() {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#forget?.();
    this.source.close();
  }

  /** Closing the watch or its client ends the iteration. Any other error is thrown. */
  endOrThrow(error) {
    if (error.code === 'CLOSED') this.close();
    if (this.isClosed) return ENDED;
    throw error;
  }
}

function stepOptions(options, names) {
  if (typeof options !== 'object' || Object.keys(options).some((x) => !names.includes(x))) {
    throw new TypeError(`next() of this watch takes { ${names.join(', ')} }`);
  }
  const { timeout = Infinity, signal } = options;
  if (!(timeout > 0)) {
    throw new RangeError('timeout must be enough milliseconds for a round trip, or Infinity');
  }
  return { timeout, signal };
}

class QueryWatch {
  #lifetime;
  #isWaiting = false;
  index = 0; // the log index of the last result

  constructor(source, signal) {
    this.#lifetime = new Lifetime(source, signal);
    dropped.register(this, this.#lifetime);
  }

  async next(options = {}) {
    const step = stepOptions(options, ['timeout', 'signal']);
    if (this.#lifetime.isClosed) return ENDED;
    // In a queue, an abandoned promise would take a result unnoticed.
    if (this.#isWaiting) {
      throw new RaftcsError(BAD_STATE, 'the watch already waits for a result. Await the earlier ' +
        'next(); to limit a wait, pass { timeout } or { signal }');
    }
    this.#isWaiting = true;
    try {
      const { result, index } = await this.#lifetime.source.next(step);
      this.index = index;
      return { value: result, done: false };
    } catch (error) {
      return this.#lifetime.endOrThrow(located(error));
    } finally {
      this.#isWaiting = false;
    }
  }

  close() {
    this.#lifetime.close();
  }

  async return() {
    this.close();
    return ENDED;
  }

  [Symbol.asyncIterator]() {
    return this;
  }
}

class SyncQueryWatch {
  #lifetime;
  index = 0;

  constructor(source) {
    this.#lifetime = new Lifetime(source);
    dropped.register(this, this.#lifetime);
  }

  next(options = {}) {
    const step = stepOptions(options, ['timeout']);
    if (this.#lifetime.isClosed) return ENDED;
    try {
      const { result, index = 0 } = this.#lifetime.source.next(step);
      this.index = index;
      return { value: result, done: false };
    } catch (error) {
      return this.#lifetime.endOrThrow(error);
    }
  }

  close() {
    this.#lifetime.close();
  }

  return() {
    this.close();
    return ENDED;
  }

  [Symbol.iterator]() {
    return this;
  }
}

module.exports = { QueryWatch, SyncQueryWatch };
