// table_rows.js: the rows of one table during one call, kept as docs/extend/row-contract.md says.
'use strict';

const { txn } = require('./library.js');
const { Reader, STATE_DEPTH_MAX, encode, parse } = require('./msgpack.js');
const { ChangedRows, HeldFields } = require('./table_changes.js');
const { Codec } = require('./table_codec.js');
const { isConstant } = require('./table_constants.js');
const { spell, within, write } = require('./table_values.js');

const FETCH = { KEYS: 1, ROWS: 2, BOTH: 3, ONE: 8 };
const ORIGIN_UNKNOWN = 0; // any object that was not read may be a copy, as from { ...row }
const BATCH_GROWTH = 4;
const BATCH_ROWS_MAX = 1024;

const isObject = (value) => typeof value === 'object' && value !== null;
const note = (text) => txn.note(Buffer.from(text));

/** What all calls share about a table. */
function layoutOf(name, number, { key, row }) {
  return { name, number,
    indexes: new Map(), // Index -> IndexLayout
    key: new Codec(key, `a key of table '${name}'`),
    row: new Codec(row, `a row of table '${name}'`, { isRow: true }),
    // The library encodes some values, such as JSON numerals, differently.
    hasOtherForms: /\b(json|set)\b/.test(spell(row)),
    // Two different values may be the same key.
    hasAliases: [key].flat().some((part) => ['decimal', 'uuid', 'timestamp'].includes(part)) };
}

/** The first rows of a scan that yields keys and rows. */
function pageOf(entries, count) {
  if (!Number.isInteger(count) && typeof count !== 'bigint') {
    throw new TypeError('the size of a page must be an integer. Write page(count, range)');
  }
  const page = { rows: [], lastKey: undefined };
  for (const [key, row] of count > 0 ? entries : []) {
    page.lastKey = key;
    if (page.rows.push(row) >= count) break;
  }
  return page;
}

class Rows {
  #call;
  // By key: { key, row, stored, isConstant, isRead } of the rows that may change in place.
  #tracked = new Map();
  #changes = null; // a ChangedRows, once a command has read an index of this table
  #decoded = []; // as decode() fills it, which is cheaper than filling a Map
  #fieldsRead; // by record; what #wasRead() has taken from #decoded
  #writes = 0; // a change outdates the batches of scans

  constructor(call, layout) {
    this.#call = call;
    this.layout = layout;
  }

  #encodeKey(key) {
    return this.layout.key.encode(key).take();
  }

  /** The bound of a tuple key may be a shorter tuple, or its first element. */
  #encodeBound(bound) {
    const { type, place } = this.layout.key;
    if (bound === undefined || bound === null) return undefined;
    if (type[0] !== 'tuple') return this.#encodeKey(bound);
    const elements = Array.isArray(bound) ? bound : [bound];
    return within(place, () => encode(write(type.slice(0, 1 + elements.length), elements)));
  }

  #decode(stored) {
    return this.layout.row.decode(parse(stored, STATE_DEPTH_MAX));
  }

  /** Equal for all forms of one key. A missing row may have none. */
  #identify(key) {
    const { number, hasAliases } = this.layout;
    if (!hasAliases) return key.toString('latin1');
    return txn.has(number, key) && txn.fetch(number, FETCH.KEYS, 1, key).values.toString('latin1');
  }

  #wasRead(record, { name }) {
    this.#fieldsRead ??= new Map();
    const decoded = this.#decoded.splice(0);
    for (let i = 0; i < decoded.length; i += 2) this.#fieldsRead.set(decoded[i], decoded[i + 1]);
    return this.#fieldsRead.get(record)?.some((member) => member.name === name);
  }

  #put(key, encoding, origin) {
    for (const { record, member, item } of encoding.defaults) {
      if (item === null || !this.#wasRead(record, member)) continue;
      throw new TypeError(`${this.layout.row.place}: ${member.name}: a deleted value would be ` +
        'stored as the default. Assign the value that you mean');
    }
    txn.put(this.layout.number, key, encoding.take(), origin);
    this.#writes++;
    this.#call.fillIn(encoding.defaults.filter(({ record }) => !isConstant(record)));
  }

  #storeIfChanged(entry) {
    const { key, row, stored } = entry;
    const encoding = this.layout.row.encode(row, () => !entry.isRead);
    const bytes = encoding.take();
    if (bytes.equals(stored)) return;
    if (this.layout.hasOtherForms &&
        bytes.equals(this.layout.row.encode(this.#decode(stored)).take())) return;
    this.#put(key, encoding, ORIGIN_UNKNOWN); // it continues the row that it replaces
    entry.stored = bytes;
  }

  writeBack() {
    for (const entry of this.#tracked.values()) this.#storeIfChanged(entry);
  }

  /** Changes to other fields can wait, because an index yields the objects that are held. */
  #writeBackIndexed() {
    if (this.#call.isQuery) return;
    this.#call.heldFields ??= new HeldFields();
    this.#changes ??= new ChangedRows(this.#call.heldFields, this.layout, this.#tracked.values());
    this.#changes.writeBack((entry) => this.#storeIfChanged(entry));
  }

  #hold(id, entry) {
    this.#changes?.delete(this.#tracked.get(id));
    this.#changes?.add(entry);
    this.#tracked.set(id, entry);
  }

  #release(id) {
    this.#changes?.delete(this.#tracked.get(id));
    this.#tracked.delete(id);
  }

  /** Within a command, a row is the same object each time. */
  #track(id, key, stored, parsed, origin) {
    const known = this.#tracked.get(id);
    if (known?.isConstant) {
      // A constant is read as a copy that can change. Its parts may have changed already.
      this.#storeIfChanged(known);
      this.#release(id);
      return this.#find(key);
    }
    const row = known ? known.row : this.layout.row.decode(parsed, this.#decoded);
    if (!isObject(row)) return row;
    if (known) {
      known.isRead = true;
      this.#changes?.use(known);
    } else {
      this.#hold(id, { key, row, stored, isConstant: false, isRead: true });
    }
    if (origin !== ORIGIN_UNKNOWN) this.#call.setOrigin(row, origin);
    return row;
  }

  #find(key) {
    const stored = txn.get(this.layout.number, key);
    if (!stored) return undefined;
    if (this.#call.isQuery) return this.#decode(stored);
    return this.#track(this.#identify(key), key, stored, parse(stored, STATE_DEPTH_MAX),
      stored.origin ?? ORIGIN_UNKNOWN);
  }

  count() {
    return txn.count(this.layout.number);
  }

  has(key) {
    return txn.has(this.layout.number, this.#encodeKey(key)) !== undefined;
  }

  get(key) {
    return this.#find(this.#encodeKey(key));
  }

  set(given, row) {
    const key = this.#encodeKey(given);
    const isRead = (id) => this.#tracked.get(id)?.isRead ?? false;
    const encoding = this.layout.row.encode(row, () => !isRead(this.#identify(key)));
    this.#put(key, encoding, this.#call.originOf(row) ?? ORIGIN_UNKNOWN);
    if (isObject(row)) {
      const id = this.#identify(key);
      this.#hold(id, { key, row, stored: encoding.take(),
        isConstant: Object.isFrozen(row) || isConstant(row), isRead: isRead(id) });
    } else {
      this.#forget(key);
    }
  }

  #forget(key) {
    if (this.#tracked.size > 0) this.#release(this.#identify(key));
  }

  delete(given) {
    const key = this.#encodeKey(given);
    this.#forget(key);
    this.#writes++;
    return txn.erase(this.layout.number, key) !== undefined;
  }

  /** The key and the row that have this value in a unique index. */
  lookUp(index, value) {
    const fields = index.encode(value);
    this.#writeBackIndexed();
    const batch = txn.fetch(index.number, FETCH.ONE | FETCH.BOTH, 1, null, null, null, 0, fields);
    if (!batch?.count) return undefined;
    const reader = new Reader(batch.values, true);
    const key = this.layout.key.decode(reader.value());
    return [key, this.#rowOfBatch(batch, 0, reader, batch.values.subarray(0, reader.at))];
  }

  /** An iterator of keys, rows or pairs of both, as `parts` says, optionally through an index. */
  scan(parts, range = {}, index = undefined) {
    const { start, stop, prefix, reverse = false, ...unknown } = range;
    if (!isObject(range) || range instanceof Date || Object.keys(unknown).length > 0) {
      throw new TypeError('a scan takes { start, stop, prefix, reverse }');
    }
    const bounds = index ? index.encodeBounds(start, stop, prefix)
      : [start, stop, prefix].map((bound) => this.#encodeBound(bound));
    return this.#steps(parts, [...bounds, reverse ? 1 : 0], index);
  }

  * #steps(parts, range, index) {
    const { isQuery } = this.#call.checkRunning();
    const flags = isQuery ? parts : parts | FETCH.KEYS;
    const { number } = index ?? this.layout;
    let after;
    let scan;
    if (index) this.#writeBackIndexed();
    for (let rowsMax = 1; ;) {
      const batch = txn.fetch(number, flags, rowsMax, ...range, after, scan);
      if (!batch) return;
      const reader = new Reader(batch.values, true);
      const writes = this.#writes;
      after = batch.lastKey;
      scan = batch.scan;
      for (let i = 0; i < batch.count && writes === this.#writes; i++) {
        const keyAt = reader.at;
        const key = flags & FETCH.KEYS ? reader.value() : undefined;
        if (flags & FETCH.KEYS) after = batch.values.subarray(keyAt, reader.at);
        if (parts === FETCH.KEYS) {
          yield this.layout.key.decode(key);
        } else {
          const row = this.#rowOfBatch(batch, i, reader, after);
          yield parts === FETCH.ROWS ? row : [this.layout.key.decode(key), row];
        }
        this.#call.checkRunning();
        if (index) this.#writeBackIndexed();
      }
      if (writes !== this.#writes) rowsMax = 1;
      else if (batch.hasEnded) return;
      else rowsMax = Math.min(rowsMax * BATCH_GROWTH, BATCH_ROWS_MAX);
    }
  }

  #rowOfBatch({ values, firstOrigin }, i, reader, key) {
    const rowAt = reader.at;
    const parsed = reader.value();
    if (this.#call.isQuery) return this.layout.row.decode(parsed);
    return this.#track(key.toString('latin1'), key, values.subarray(rowAt, reader.at), parsed,
      firstOrigin && firstOrigin + i);
  }
}

module.exports = { FETCH, Rows, layoutOf, note, pageOf };
