// msgpack.js: the binding's only reader and writer of MessagePack.
//
// No encoding may change. Typed services use the shortest forms, and replicas compare the bytes.
// The kv, queue and SQL clients use longer headers, and a retry under an idempotency key must send
// the same bytes as the first attempt, which an older program may have made.
'use strict';

// Unlike instanceof, this accepts the arrays of another realm, such as jsdom's.
const { isUint8Array } = require('node:util').types;

const CALL_DEPTH_MAX = 32;
const STATE_DEPTH_MAX = 1000;

/** A map: keys and values alternate in `items`. */
class Pairs {
  constructor(items) {
    this.items = items;
  }

  * [Symbol.iterator]() {
    for (let i = 0; i < this.items.length; i += 2) yield [this.items[i], this.items[i + 1]];
  }
}

/** Bytes that are MessagePack already. An extension value is parsed to this. */
class Encoded {
  constructor(bytes) {
    this.bytes = bytes;
  }
}

/** Appends values to a growing buffer. Integers always have their shortest form. */
class Writer {
  #bytes;
  #end = 0;
  #isShortest;

  /** `isShortest` selects the shortest headers for strings, arrays and maps. */
  constructor(isShortest = false, capacity = 256) {
    this.#isShortest = isShortest;
    this.#bytes = Buffer.allocUnsafe(capacity);
  }

  /** Reserves `size` bytes and returns their offset. It may replace the buffer. */
  #room(size) {
    const at = this.#end;
    this.#end += size;
    if (this.#end > this.#bytes.length) {
      const larger = Buffer.allocUnsafe(2 * this.#end);
      this.#bytes.copy(larger, 0, 0, at);
      this.#bytes = larger;
    }
    return at;
  }

  /** Writes a code, followed by a number of `size` bytes. */
  #head(code, size = 0, number = 0) {
    let at = this.#room(1 + size);
    const bytes = this.#bytes;
    bytes[at++] = code;
    if (size === 8) bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(number)), at);
    else for (let i = size - 1; i >= 0; i--) bytes[at++] = Number(number) >> (8 * i);
  }

  /** `code` is that of a number of one byte; the codes of larger ones follow it. */
  #sized(code, number) {
    let power = 3;
    if (number >= -0x80 && number <= 0xff) power = 0;
    else if (number >= -0x8000 && number <= 0xffff) power = 1;
    else if (number >= -0x80000000 && number <= 0xffffffff) power = 2;
    this.#head(code + power, 1 << power, number);
  }

  /** `code` is that of a count of two bytes; the code of four bytes follows it. */
  #count(code, count) {
    if (this.#isShortest && count <= 0xffff) this.#head(code, 2, count);
    else this.#head(code + 1, 4, count);
  }

  /** Writes the header of an array. The items follow. */
  array(length) {
    if (length < 16) this.#head(0x90 | length);
    else this.#count(0xdc, length);
  }

  /** Writes the header of a map. Keys and values follow in turn. */
  map(length) {
    if (this.#isShortest && length < 16) this.#head(0x80 | length);
    else this.#count(0xde, length);
  }

  null() {
    this.#head(0xc0);
  }

  boolean(value) {
    this.#head(value ? 0xc3 : 0xc2);
  }

  integer(value) {
    if (value < -(2 ** 63) || value >= 2 ** 64) throw new RangeError(`${value} exceeds 64 bits`);
    if (value >= -32 && value < 128) this.#head(Number(value) & 255);
    else this.#sized(value < 0 ? 0xd0 : 0xcc, value);
  }

  float(value) {
    const at = this.#room(9);
    this.#bytes[at] = 0xcb;
    this.#bytes.writeDoubleBE(this.#isShortest && Number.isNaN(value) ? NaN : value, at + 1);
  }

  /** Writes a string of under 32 ASCII characters, without the two native calls of text(). */
  #tryShortText(value) {
    const start = this.#room(1 + value.length);
    const bytes = this.#bytes;
    let all = 0;
    for (let i = 0; i < value.length; i++) all |= bytes[start + 1 + i] = value.charCodeAt(i);
    bytes[start] = 0xa0 | value.length;
    if (all >= 0x80) this.#end = start;
    return all < 0x80;
  }

  text(value) {
    if (this.#isShortest && value.length < 32 && this.#tryShortText(value)) return;
    const size = Buffer.byteLength(value);
    if (this.#isShortest && size < 32) this.#head(0xa0 | size);
    else this.#sized(0xd9, size);
    const at = this.#room(size);
    this.#bytes.write(value, at);
  }

  bytes(value) {
    this.#sized(0xc4, value.length);
    this.raw(value);
  }

  raw(encoded) {
    const at = this.#room(encoded.length);
    const bytes = this.#bytes;
    if (encoded.length > 16) bytes.set(encoded, at);
    else for (let i = 0; i < encoded.length; i++) bytes[at + i] = encoded[i];
  }

  take() {
    return this.#bytes.subarray(0, this.#end);
  }
}

function writeArgument(out, value) {
  if (value === null || value === undefined) out.null();
  else if (typeof value === 'boolean') out.boolean(value);
  else if (typeof value === 'bigint' || Number.isInteger(value)) out.integer(value);
  else if (typeof value === 'string') out.text(value);
  else if (isUint8Array(value)) out.bytes(value);
  else if (Array.isArray(value)) {
    out.array(value.length);
    for (const item of value) writeArgument(out, item);
  } else throw new TypeError(`not a string, bytes or an integer: ${String(value)}`);
}

/** Encodes a command of kv or queue. These have no floats and no maps. */
function pack(items) {
  const out = new Writer();
  writeArgument(out, items);
  return out.take();
}

function writeTyped(out, value, depth) {
  if (value === null || value === undefined) out.null();
  else if (typeof value === 'boolean') out.boolean(value);
  else if (typeof value === 'string') out.text(value);
  else if (typeof value === 'bigint' || Number.isSafeInteger(value)) out.integer(value);
  else if (typeof value === 'number') out.float(value);
  else if (value instanceof Encoded) out.raw(value.bytes);
  else if (value instanceof Uint8Array) out.bytes(value);
  else {
    const entries = Array.isArray(value) ? undefined : entriesOf(value);
    if (depth === 0) throw new RangeError('the value is nested too deeply');
    if (entries) out.map(entries.length);
    else out.array(value.length);
    for (const item of entries?.flat() ?? value) writeTyped(out, item, depth - 1);
  }
}

/** Encodes a value of a typed service. */
function encode(value) {
  const out = new Writer(true, 64);
  writeTyped(out, value, STATE_DEPTH_MAX);
  return out.take();
}

/** Marks a number as a float, even if it is whole. */
function float(number) {
  const out = new Writer(true, 9);
  out.float(number);
  return new Encoded(out.take());
}

/** Converts a key, value or payload to bytes, and keeps null. The services refuse other types. */
function bytesOf(value) {
  if (typeof value === 'string') return Buffer.from(value);
  if (value === null || isUint8Array(value)) return value;
  throw new TypeError(`expected a string or bytes, not ${typeof value}`);
}

/** The string, or the bytes themselves if they are not UTF-8. */
function textOf(bytes) {
  const text = bytes.toString();
  return !text.includes('\ufffd') || Buffer.from(text).equals(bytes) ? text : bytes;
}

/** Converts a bigint to a number if that is exact. */
function narrow(big) {
  const number = Number(big);
  return Number.isSafeInteger(number) ? number : big;
}

/** Reads consecutive values. Buffers in them point into `bytes`. Bad input is a RangeError. */
class Reader {
  #bytes;
  #at = 0;
  #isTyped;

  /** Only with `isTyped` does it accept maps, extensions and float32, and keep invalid UTF-8. */
  constructor(bytes, isTyped = false) {
    this.#bytes = bytes;
    this.#isTyped = isTyped;
  }

  get at() {
    return this.#at;
  }

  /** Advances by `size` bytes and returns their offset. */
  #skip(size) {
    const at = this.#at;
    if (at + size > this.#bytes.length) throw new RangeError('truncated MessagePack');
    this.#at = at + size;
    return at;
  }

  /** Reads an unsigned number of 2 ** power bytes, at most 4. */
  #length(power) {
    if (power === 0) return this.#bytes[this.#skip(1)];
    if (power === 1) return this.#bytes.readUInt16BE(this.#skip(2));
    return this.#bytes.readUInt32BE(this.#skip(4));
  }

  #text(size) {
    const at = this.#skip(size);
    const text = this.#bytes.toString(undefined, at, at + size); // UTF-8, without a lookup
    return this.#isTyped && text.includes('\ufffd') ? textOf(this.#since(at)) : text;
  }

  #since(start) {
    return this.#bytes.subarray(start, this.#at);
  }

  #items(count, depth) {
    if (depth === 0) throw new RangeError('MessagePack is nested too deeply');
    const items = [];
    while (items.length < count) items.push(this.value(depth - 1));
    return items;
  }

  /** Reads the header of an array and returns the number of its items, which come next. */
  array() {
    const code = this.#bytes[this.#skip(1)];
    if (code >= 0x90 && code < 0xa0) return code & 15;
    if (code === 0xdc || code === 0xdd) return this.#length(code - 0xdb);
    throw new RangeError(`an array is expected, not msgpack code ${code}`);
  }

  /** Reads the header of a map and returns the number of its entries, which come next. */
  map() {
    const code = this.#bytes[this.#skip(1)];
    if (code >= 0x80 && code < 0x90) return code & 15;
    if (code === 0xde || code === 0xdf) return this.#length(code - 0xdd);
    throw new RangeError(`a map is expected, not msgpack code ${code}`);
  }

  /** Skips these bytes if they come next, and returns whether they did. */
  skipIf(expected) {
    const bytes = this.#bytes;
    const at = this.#at;
    for (let i = 0; i < expected.length; i++) if (bytes[at + i] !== expected[i]) return false;
    this.#at = at + expected.length;
    return true;
  }

  value(depth = STATE_DEPTH_MAX) {
    const start = this.#skip(1);
    const code = this.#bytes[start];
    if (code < 0x80) return code;
    if (code >= 0xe0) return code - 256;
    if (code >= 0x90 && code < 0xa0) return this.#items(code & 15, depth);
    if (code >= 0xa0 && code < 0xc0) return this.#text(code & 31);
    switch (code) {
      case 0xc0: return null;
      case 0xc2: return false;
      case 0xc3: return true;
      case 0xc4: case 0xc5: case 0xc6: return this.#since(this.#skip(this.#length(code - 0xc4)));
      case 0xcb: return this.#bytes.readDoubleBE(this.#skip(8));
      case 0xcc: case 0xcd: case 0xce: return this.#length(code - 0xcc);
      case 0xcf: return narrow(this.#bytes.readBigUInt64BE(this.#skip(8)));
      case 0xd0: return this.#bytes.readInt8(this.#skip(1));
      case 0xd1: return this.#bytes.readInt16BE(this.#skip(2));
      case 0xd2: return this.#bytes.readInt32BE(this.#skip(4));
      case 0xd3: return narrow(this.#bytes.readBigInt64BE(this.#skip(8)));
      case 0xd9: case 0xda: case 0xdb: return this.#text(this.#length(code - 0xd9));
      case 0xdc: case 0xdd: return this.#items(this.#length(code - 0xdb), depth);
      default:
    }
    if (!this.#isTyped) throw new RangeError(`msgpack code ${code} is not supported`);
    if (code === 0xc1) throw new RangeError('malformed MessagePack');
    if (code === 0xca) return this.#bytes.readFloatBE(this.#skip(4));
    if (code < 0x90) return new Pairs(this.#items(2 * (code & 15), depth));
    if (code >= 0xde) return new Pairs(this.#items(2 * this.#length(code - 0xdd), depth));
    this.#skip(1 + (code <= 0xc9 ? this.#length(code - 0xc7) : 1 << (code - 0xd4)));
    return new Encoded(this.#since(start));
  }
}

/** Decodes a reply of kv, queue or SQL. */
function unpack(bytes) {
  return new Reader(bytes).value();
}

/** Decodes exactly one value of a typed service. */
function parse(bytes, depthMax = CALL_DEPTH_MAX) {
  const reader = new Reader(bytes, true);
  const value = reader.value(depthMax);
  if (reader.at < bytes.length) throw new RangeError('bytes follow the MessagePack value');
  return value;
}

function isPlainObject(value) {
  return value !== null && value !== undefined && Object.getPrototypeOf(value) === Object.prototype;
}

function entriesOf(value) {
  if (value instanceof Map || value instanceof Pairs) return [...value];
  if (isPlainObject(value)) return Object.entries(value);
  throw new TypeError(`expected a Map or a plain object, got ${value?.constructor?.name ?? value}`);
}

/** Without lone surrogates, which UTF-8 cannot hold. */
function isText(value) {
  return typeof value === 'string' && value.isWellFormed();
}

module.exports = { Encoded, Pairs, Reader, STATE_DEPTH_MAX, Writer, bytesOf, encode, entriesOf,
  float, isPlainObject, isText, narrow, pack, parse, textOf, unpack };
