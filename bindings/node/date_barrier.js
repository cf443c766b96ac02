// date_barrier.js: reports changes to chosen Dates, so that those need not be compared.
//
// It wraps the setters of Date.prototype until the command ends. A command is synchronous, so no
// other code meets them. Another prototype for each Date would break deep comparisons.
'use strict';

const SETTERS = Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'));

class DateBarrier {
  #listeners = new Map(); // by Date
  #originals = new Map(); // by name

  /** Calls `listener` before the next change of `date`. Returns false if that is impossible. */
  observe(date, listener) {
    const { prototype } = Date;
    if (!(date instanceof Date) || Object.isFrozen(prototype)) return false;
    if (this.#originals.size === 0) SETTERS.forEach((name) => this.#wrap(prototype, name));
    this.#listeners.getOrInsert(date, []).push(listener);
    return true;
  }

  #wrap(prototype, name) {
    const [original, listeners] = [prototype[name], this.#listeners];
    this.#originals.set(name, original);
    prototype[name] = function set(...values) {
      listeners.get(this)?.splice(0).forEach((listener) => listener());
      return original.apply(this, values);
    };
  }

  remove() {
    const { prototype } = Date;
    for (const [name, original] of this.#originals) prototype[name] = original;
    this.#originals.clear();
    this.#listeners.clear();
  }
}

module.exports = { DateBarrier };
