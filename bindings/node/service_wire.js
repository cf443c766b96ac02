// service_wire.js: all of MessagePack, in the shortest forms, as typed services require it.
'use strict';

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

function float(number) {
  const bytes = Buffer.allocUnsafe(9).fill(0xcb);
  bytes.writeDoubleBE(Number.isNaN(number) ? NaN : number, 1);
  return new Encoded(bytes);
}

/** The string, or the bytes themselves if they are not UTF-8. */
function textOf(bytes) {
  const text = bytes.toString();
  return !text.includes('\ufffd') || Buffer.from(text).equals(bytes) ? text : bytes;
}

function narrow(big) {
  return Number.isSafeInteger(Number(big)) ? Number(big) : big;
}

class Parser {
  at = 0;

  constructor(bytes) {
    this.bytes = bytes;
  }

  skip(size) {
    if (this.at + size > this.bytes.length) throw new RangeError('truncated MessagePack');
    this.at += size;
    return this.at - size;
  }

  unsigned(size) {
    return this.bytes.readUIntBE(this.skip(size), size);
  }

  take(size) {
    return this.bytes.subarray(this.skip(size), this.at);
  }

  items(count, depth) {
    if (depth === 0) throw new RangeError('MessagePack is nested too deeply');
    const items = [];
    while (items.length < count) items.push(this.value(depth - 1));
    return items;
  }

  extension(start, size) {
    this.skip(1 + size);
    return new Encoded(this.bytes.subarray(start, this.at));
  }

  value(depth) {
    const { bytes, at } = this;
    const code = bytes[this.skip(1)];
    if (code < 0x80) return code;
    if (code < 0x90) return new Pairs(this.items(2 * (code & 15), depth));
    if (code < 0xa0) return this.items(code & 15, depth);
    if (code < 0xc0) return textOf(this.take(code & 31));
    if (code === 0xc0) return null;
    if (code === 0xc1) throw new RangeError('malformed MessagePack');
    if (code <= 0xc3) return code === 0xc3;
    if (code <= 0xc6) return this.take(this.unsigned(1 << (code - 0xc4)));
    if (code <= 0xc9) return this.extension(at, this.unsigned(1 << (code - 0xc7)));
    if (code === 0xca) return bytes.readFloatBE(this.skip(4));
    if (code === 0xcb) return bytes.readDoubleBE(this.skip(8));
    if (code <= 0xce) return this.unsigned(1 << (code - 0xcc));
    if (code === 0xcf) return narrow(bytes.readBigUInt64BE(this.skip(8)));
    if (code <= 0xd2) return bytes.readIntBE(this.skip(1 << (code - 0xd0)), 1 << (code - 0xd0));
    if (code === 0xd3) return narrow(bytes.readBigInt64BE(this.skip(8)));
    if (code <= 0xd8) return this.extension(at, 1 << (code - 0xd4));
    if (code <= 0xdb) return textOf(this.take(this.unsigned(1 << (code - 0xd9))));
    if (code <= 0xdd) return this.items(this.unsigned(2 << (code - 0xdc)), depth);
    if (code <= 0xdf) return new Pairs(this.items(2 * this.unsigned(2 << (code - 0xde)), depth));
    return code - 256;
  }
}

/** Exactly one value. Buffers in it point into `bytes`. */
function parse(bytes, depthMax = CALL_DEPTH_MAX) {
  const parser = new Parser(bytes);
  const value = parser.value(depthMax);
  if (parser.at < bytes.length) throw new RangeError('bytes follow the MessagePack value');
  return value;
}

class Encoder {
  bytes = Buffer.allocUnsafe(64);
  end = 0;

  reserve(size) {
    const needed = this.end + size;
    if (needed > this.bytes.length) this.bytes = Buffer.concat([this.bytes], 2 * needed);
  }

  raw(bytes) {
    this.reserve(bytes.length);
    this.bytes.set(bytes, this.end);
    this.end += bytes.length;
  }

  head(code, size = 0, number = 0) {
    this.reserve(1 + size);
    const { bytes } = this;
    bytes[this.end++] = code;
    if (size === 8) bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(number)), this.end);
    else if (number < 0) bytes.writeIntBE(Number(number), this.end, size);
    else if (size > 0) bytes.writeUIntBE(Number(number), this.end, size);
    this.end += size;
  }

  /** `code` is that of a number of one byte; the codes of larger ones follow it. */
  sized(code, number, powerMin = 0) {
    let power = powerMin;
    const fits = (limit) => number < limit && number >= -limit / 2;
    while (power < 3 && !fits(2 ** (8 << power))) power++;
    this.head(code + power, 1 << power, number);
  }

  items(shortCode, longCode, count, items, depth) {
    if (depth === 0) throw new RangeError('the value is nested too deeply');
    if (count < 16) this.head(shortCode | count);
    else this.sized(longCode - 1, count, 1);
    for (const item of items) this.value(item, depth - 1);
  }

  text(text) {
    const size = Buffer.byteLength(text);
    if (size < 32) this.head(0xa0 | size);
    else this.sized(0xd9, size);
    this.reserve(size);
    this.end += this.bytes.write(text, this.end);
  }

  integer(value) {
    if (value < -(2 ** 63) || value >= 2 ** 64) throw new RangeError(`${value} exceeds 64 bits`);
    if (value >= -32 && value < 128) this.head(Number(value) & 255);
    else this.sized(value < 0 ? 0xd0 : 0xcc, value);
  }

  value(value, depth) {
    if (value === null || value === undefined) this.head(0xc0);
    else if (typeof value === 'boolean') this.head(value ? 0xc3 : 0xc2);
    else if (typeof value === 'string') this.text(value);
    else if (typeof value === 'bigint' || Number.isSafeInteger(value)) this.integer(value);
    else if (typeof value === 'number') this.raw(float(value).bytes);
    else if (Array.isArray(value)) this.items(0x90, 0xdc, value.length, value, depth);
    else if (value instanceof Encoded) this.raw(value.bytes);
    else if (value instanceof Uint8Array) {
      this.sized(0xc4, value.length);
      this.raw(value);
    } else {
      const entries = entriesOf(value);
      this.items(0x80, 0xde, entries.length, entries.flat(), depth);
    }
  }
}

function isPlainObject(value) {
  return value !== null && value !== undefined && Object.getPrototypeOf(value) === Object.prototype;
}

function entriesOf(value) {
  if (value instanceof Map || value instanceof Pairs) return [...value];
  if (isPlainObject(value)) return Object.entries(value);
  throw new TypeError(`expected a Map or a plain object, got ${value?.constructor?.name ?? value}`);
}

function encode(value) {
  const encoder = new Encoder();
  encoder.value(value, STATE_DEPTH_MAX);
  return encoder.bytes.subarray(0, encoder.end);
}

/** Without lone surrogates, which UTF-8 cannot hold. */
function isText(value) {
  return typeof value === 'string' && !/\p{Surrogate}/u.test(value);
}

module.exports = { Encoded, Pairs, STATE_DEPTH_MAX, encode, entriesOf, float, isPlainObject, isText,
  narrow, parse, textOf };
