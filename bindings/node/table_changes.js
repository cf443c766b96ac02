// table_changes.js: finds the held rows whose indexed fields have changed, before an index is read.
//
// Comparing all fields at each read would be quadratic. So only those that were used last are
// compared, and the others are parked: they become accessors until they are used again. A Proxy
// could not replace an object that the method has passed to set(), and would break
// structuredClone(). A change that bypasses an accessor, such as `delete`, is found later, and
// fails the command. Nothing can observe a Buffer, so it is never parked.
'use strict';

const { types } = require('node:util');
const { DateBarrier } = require('./date_barrier.js');

const RECENT_FIELDS_MAX = 128;

const isObject = (value) => typeof value === 'object' && value !== null;

/** The content of a Date or a Buffer, which can change in place. Otherwise undefined. */
function contentOf(value) {
  if (!isObject(value)) return undefined;
  if (value instanceof Uint8Array) return Buffer.from(value);
  return types.isDate(value) ? value.getTime() : undefined;
}

/** One property on the way from a row to an indexed value. Several rows may share its object. */
class HeldField {
  rows = new Map(); // each row's entry -> the ChangedRows of its table
  parkedAt = 0; // the number of the last read that has compared it; 0 unless it is parked
  value; // when it was last compared
  #content;
  #holder;
  #isInMap; // a record may be given as a Map
  #restore;

  constructor(holder, name) {
    this.#holder = holder;
    this.#isInMap = holder instanceof Map;
    this.name = name;
  }

  #isUnchanged(value) {
    const content = this.#content;
    if (value !== this.value) return false;
    if (content === undefined) return true;
    return typeof content === 'number' ? content === value.getTime() : content.equals(value);
  }

  /** Returns whether the value has changed, and then marks its rows. */
  compare() {
    const value = this.#isInMap ? this.#holder.get(this.name) : this.#holder[this.name];
    if (this.#isUnchanged(value)) return false;
    this.value = value;
    this.#content = contentOf(value);
    this.rows.forEach((table, entry) => table.changed.add(entry));
    return true;
  }

  /** Makes the next change call `wake`. Returns false if the object does not allow that. */
  park(wake, dates) {
    const [holder, name] = [this.#holder, this.name];
    if (this.#isInMap || types.isProxy(holder)) return false;
    if (this.#content !== undefined && !dates.observe(this.value, wake)) return false;
    const plain = Object.getOwnPropertyDescriptor(holder, name);
    if (!plain) return !(name in holder) && !Object.isExtensible(holder);
    if (plain.writable === false) return true;
    if (!plain.writable || !plain.configurable) return false;
    let isRestored = false; // it stays false if the method seals or freezes the object
    const get = () => plain.value;
    function set(value) {
      wake();
      if (isRestored) Reflect.set(holder, name, value, this);
      else if (Object.isFrozen(holder)) throw new TypeError(`'${name}' is in a frozen object`);
      else plain.value = value;
    }
    Object.defineProperty(holder, name, { get, set });
    this.#restore = () => {
      const isIntact = Object.getOwnPropertyDescriptor(holder, name)?.get === get;
      isRestored = isIntact && Reflect.defineProperty(holder, name, plain);
      return isIntact;
    };
    return true;
  }

  /** Returns false if the method has removed the accessor. */
  unpark() {
    const isIntact = this.#restore?.() ?? true;
    this.parkedAt = 0;
    this.#restore = undefined;
    return isIntact;
  }
}

/** The indexed fields that one command holds, in all tables. */
class HeldFields {
  #byName = new Map(); // then by object
  #recent = new Set(); // the least recently used one first
  #unparkable = new Set();
  #dates = new DateBarrier();
  #reads = 0;
  #missed = new Set(); // the places of changes that a read may not have seen

  at(holder, name) {
    return this.#byName.getOrInsertComputed(name, () => new Map())
      .getOrInsertComputed(holder, () => new HeldField(holder, name));
  }

  #check(field) {
    const wasSkipped = field.parkedAt > 0 && field.parkedAt < this.#reads;
    const isIntact = field.unpark();
    if ((!field.compare() && isIntact) || !wasSkipped) return;
    field.rows.forEach((table) => this.#missed.add(`${table.place}: ${field.name}`));
  }

  use(field) {
    this.#check(field);
    this.#recent.delete(field);
    this.#recent.add(field);
  }

  beforeIndexRead() {
    this.#reads++;
    for (const field of this.#unparkable) {
      if (field.rows.size > 0) field.compare();
      else this.#unparkable.delete(field);
    }
    for (const field of this.#recent) field.compare();
    for (const field of this.#recent) {
      if (this.#recent.size <= RECENT_FIELDS_MAX) break;
      this.#recent.delete(field);
      if (field.rows.size === 0) continue;
      const wake = () => field.parkedAt > 0 && this.use(field);
      if (field.park(wake, this.#dates)) field.parkedAt = this.#reads;
      else this.#unparkable.add(field);
    }
  }

  /** Removes the accessors, because an object may outlive the call. */
  close(fail) {
    this.#dates.remove();
    for (const fields of this.#byName.values()) {
      for (const field of fields.values()) if (field.parkedAt > 0) this.#check(field);
    }
    for (const place of this.#missed) {
      fail(`${place} has changed without an assignment, so this command may have read an index ` +
        'with its old value. Assign the new value or null, or call set() after the change');
    }
  }
}

/** The held rows of one table, as the entries of table_rows.js. */
class ChangedRows {
  changed; // the entries to write back before an index is read
  #held;
  #paths;
  #fields = new Map(); // by entry

  /** `entries` were held before the first read of an index, so any of them may have changed. */
  constructor(held, { indexes, row }, entries) {
    this.#held = held;
    this.#paths = [...indexes.values()].flatMap(({ fields }) => fields.flatMap((x) => x.paths));
    this.place = row.place;
    this.changed = new Set(entries);
  }

  /** Observes a row that now equals its stored value. */
  add(entry) {
    this.#detach(entry);
    const fields = [];
    for (const path of this.#paths) {
      let value = path.length > 0 ? entry.row : entry; // the whole row may be a Date or a Buffer
      for (const name of path.length > 0 ? path : ['row']) {
        if (!isObject(value)) break;
        const field = this.#held.at(value, name);
        this.#held.use(field);
        field.rows.set(entry, this);
        fields.push(field);
        ({ value } = field);
      }
    }
    this.#fields.set(entry, fields);
  }

  #detach(entry) {
    this.#fields.get(entry)?.forEach((field) => field.rows.delete(entry));
    this.changed.delete(entry);
  }

  delete(entry) {
    this.#detach(entry);
    this.#fields.delete(entry);
  }

  /** The method has read the row again. */
  use(entry) {
    this.#fields.get(entry)?.forEach((field) => this.#held.use(field));
  }

  writeBack(store) {
    this.#held.beforeIndexRead();
    for (const entry of [...this.changed]) {
      store(entry);
      this.add(entry);
    }
  }
}

module.exports = { ChangedRows, HeldFields };
