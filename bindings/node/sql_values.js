// sql_values.js: parameters and rows, as the service packs them (plugins/sql/README.md).
'use strict';

const { isDate, isUint8Array: isBytes } = require('node:util').types;
const { Reader, Writer, unpack } = require('./msgpack.js');

const TAKEN = 'null, a boolean, a number, a bigint, text, bytes (Buffer, Uint8Array) or a Date';

/** False if it is nothing that a column can have. */
function writeValue(out, value) {
  if (value === null) out.null();
  else if (typeof value === 'boolean') out.boolean(value);
  else if (typeof value === 'string') out.text(value);
  else if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) out.integer(value);
  else if (typeof value === 'number') {
    if (Number.isSafeInteger(value)) out.integer(value);
    else out.float(value);
  } else if (isBytes(value)) out.bytes(value);
  else if (isDate(value) && !Number.isNaN(value.valueOf())) out.text(value.toISOString());
  else return false;
  return true;
}

function refuse(value, name) {
  const what = typeof value === 'bigint' ? 'needs more than 64 bits' :
    `is ${isDate(value) ? 'an invalid Date' : typeof value}, and not ${TAKEN}`;
  throw new TypeError(`the parameter ${name} ${what}`);
}

/** An array for `?`, an object for `:name`, `@name` and `$name`, with or without that sign. */
function writeParameters(out, parameters) {
  if (Array.isArray(parameters)) {
    out.array(parameters.length);
    for (let i = 0; i < parameters.length; i++) { // those that were left out, too
      if (!writeValue(out, parameters[i])) refuse(parameters[i], i + 1);
    }
    return;
  }
  if (typeof parameters !== 'object' || parameters === null || isBytes(parameters) ||
      isDate(parameters)) {
    throw new TypeError('parameters must be an array, or an object of named values');
  }
  const entries = Object.entries(parameters);
  out.map(entries.length);
  for (const [name, value] of entries) {
    out.text(name.replace(/^[:@$]/, ''));
    if (!writeValue(out, value)) refuse(value, name);
  }
}

/** Statements for the library. Each is a text, or an array of a text and its parameters. */
function packStatements(statements, hasName) {
  const out = new Writer();
  const [text, values = []] = [statements[0]].flat();
  if (statements.length === 1 && !hasName && typeof text === 'string' && text.includes(';') &&
      Array.isArray(values) && values.length === 0) {
    out.text(text); // a script, which may begin and end transactions
    return out.take();
  }
  out.array(statements.length);
  for (const statement of statements) {
    const [sql, parameters = []] = typeof statement === 'string' ? [statement] : statement;
    if (typeof sql !== 'string') throw new TypeError(`SQL must be a string, not ${typeof sql}`);
    out.array(2);
    out.text(sql);
    writeParameters(out, parameters);
  }
  return out.take();
}

/** A copy of bytes: a few of them would keep those of the whole answer in memory. */
const own = (value) => (isBytes(value) ? Buffer.from(value) : value);

/** The rows of a result, read when they are asked for. */
class Rows {
  #reader;
  #names;
  #left;

  constructor(result) {
    this.#reader = new Reader(result);
    const fields = this.#reader.array();
    this.#names = this.#reader.value().map(([name]) => name);
    this.#left = this.#reader.array();
    /** Does the result go on in another part? */
    this.isCut = fields > 4;
  }

  /** At most so many; fewer are the last ones. */
  take(limit, asArrays) {
    const rows = [];
    for (; rows.length < limit && this.#left > 0; this.#left--) {
      this.#reader.array();
      rows.push(asArrays ? this.#names.map(() => this.#value()) : this.#object());
    }
    return rows;
  }

  /** Of two columns with one name it has the second one. */
  #object() {
    const row = {};
    for (const name of this.#names) row[name] = this.#value();
    return row;
  }

  #value() {
    return own(this.#reader.value());
  }
}

const KINDS = ['none', 'insert', 'update', 'delete', 'lost'];

/** [[kind, table, version, last, [names], [values]], ...] */
function changesOf(packed) {
  return unpack(packed).map(([kind, table, version, last, names, values]) => {
    const row = Object.fromEntries(names.map((name, i) => [name, own(values[i])]));
    return { kind: KINDS[kind], table, row, version, last };
  });
}

module.exports = { Rows, changesOf, packStatements };
