// watcher.js: the changes of one key, or of all that begin alike, as a stream of their own.
//
// It has a session of its own, as the service tells a change once to a session, however many of its
// watches cover the key; and who reads slowly keeps nobody else waiting. It knows where it is among
// the changes, so that it goes on there when its session was lost, or its watch for being slow.
'use strict';

const { located } = require('./errors.js');
const { STEP } = require('./kv_recipe.js');
const { onAbort } = require('./signals.js');

const ENDED = Object.freeze({ value: undefined, done: true });

class Watcher {
  #session;
  #recipe;
  #isPrefix;
  #turn = Promise.resolve(); // one next() after the other
  #forget; // the signal

  /** For Kv.watcher(), which makes `session`. */
  constructor(session, recipe, isPrefix, signal) {
    this.#session = session;
    this.#recipe = recipe;
    this.#isPrefix = isPrefix;
    this.#forget = signal && onAbort(signal, () => { this.close(); });
  }

  async next() {
    const turn = this.#turn.then(() => this.#next());
    this.#turn = turn.catch(() => {});
    try {
      return await turn;
    } catch (error) {
      throw located(error);
    }
  }

  async #next() {
    if (this.#session.isClosing) return ENDED;
    try {
      const step = await this.#recipe.run(this.#session, { timeout: Infinity });
      if (!this.#session.isClosing) return { value: this.#changeOf(step), done: false };
    } catch (error) {
      if (!this.#session.isClosing) throw error;
    }
    return ENDED;
  }

  #changeOf({ next, key, data, number }) {
    if (next === STEP.PUT) return { event: 'put', key, value: data, version: number };
    if (next === STEP.DELETE) return { event: 'del', key, value: null, version: number };
    return { event: 'lost', key, prefix: this.#isPrefix };
  }

  /** Ends the stream, and its session. */
  async close() {
    this.#forget?.();
    await this.#session.close();
  }

  async return() {
    await this.close();
    return ENDED;
  }

  [Symbol.asyncIterator]() {
    return this;
  }
}

module.exports = { Watcher };
