// watcher.js: the changes of one key or prefix, as a dedicated stream.
//
// Each watcher has its own session, because the service reports a change once per session, however
// many watches cover the key. This also keeps a slow reader from delaying others. A watcher tracks
// its position, and resumes there if its session is lost or the service ends its watch for being
// slow.
'use strict';

const { located } = require('./errors.js');
const { STEP } = require('./kv_recipe.js');
const { onAbort } = require('./signals.js');

const ENDED = Object.freeze({ value: undefined, done: true });

class Watcher {
  #session;
  #recipe;
  #isPrefix;
  #turn = Promise.resolve(); // serialises the calls of next()
  #forget; // removes the abort listener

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
