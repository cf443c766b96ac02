// msgpack.js: the part of msgpack that the services of raftcs need.
//
// Whole numbers are written in their shortest form, and read as a bigint when a number could not
// hold them. pack() writes none as a float: the commands of kv and queue have no floats.
'use strict';

// Not instanceof: those of another realm, such as jsdom's, are bytes too.
const { isUint8Array } = require('node:util').types;

/** Values one behind the other, in one growing piece of memory. */
class Writer {
  #bytes = Buffer.allocUnsafe(256);
  #end = 0;

  /** Where so many bytes can be written. */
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

  /** A code, and a number of `size` bytes that belongs to it. */
  #head(code, size = 0, value = 0) {
    const at = this.#room(1 + size);
    this.#bytes[at] = code;
    if (size === 0) return;
    if (value < 0) this.#bytes.writeIntBE(value, at + 1, size);
    else this.#bytes.writeUIntBE(value, at + 1, size);
  }

  /** `code` is that of a length of one byte. Where the bytes begin. */
  #sized(code, length) {
    const power = length < 1 << 8 ? 0 : length < 1 << 16 ? 1 : 2;
    this.#head(code + power, 1 << power, length);
    return this.#room(length);
  }

  /** So many values follow. */
  array(length) {
    if (length < 16) this.#head(0x90 | length);
    else this.#head(0xdd, 4, length);
  }

  /** So many pairs follow, the name of each before its value. */
  map(length) {
    this.#head(0xdf, 4, length);
  }

  null() {
    this.#head(0xc0);
  }

  boolean(value) {
    this.#head(value ? 0xc3 : 0xc2);
  }

  integer(value) {
    const code = value < 0 ? 0xd0 : 0xcc;
    if (value >= -32 && value < 128) {
      this.#head(Number(value) & 255);
    } else if (value >= -(2 ** 31) && value < 2 ** 32) {
      const fits = (bits) => value >= -(2 ** (bits - 1)) && value < 2 ** bits;
      const power = fits(8) ? 0 : fits(16) ? 1 : 2;
      this.#head(code + power, 1 << power, Number(value));
    } else {
      if (value < -(2n ** 63n) || value >= 2n ** 64n) {
        throw new RangeError('the integer needs more than 64 bits');
      }
      const at = this.#room(9);
      this.#bytes[at] = code + 3;
      this.#bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)), at + 1);
    }
  }

  float(value) {
    const at = this.#room(9);
    this.#bytes[at] = 0xcb;
    this.#bytes.writeDoubleBE(value, at + 1);
  }

  text(value) {
    const at = this.#sized(0xd9, Buffer.byteLength(value));
    this.#bytes.write(value, at);
  }

  bytes(value) {
    const at = this.#sized(0xc4, value.length);
    this.#bytes.set(value, at);
  }

  take() {
    return this.#bytes.subarray(0, this.#end);
  }
}

function write(out, value) {
  if (value === null || value === undefined) out.null();
  else if (typeof value === 'boolean') out.boolean(value);
  else if (typeof value === 'bigint' || Number.isInteger(value)) out.integer(value);
  else if (typeof value === 'string') out.text(value);
  else if (isUint8Array(value)) out.bytes(value);
  else if (Array.isArray(value)) {
    out.array(value.length);
    for (const item of value) write(out, item);
  } else throw new TypeError(`not a string, bytes or an integer: ${String(value)}`);
}

/** An array of simple values, and of such arrays, as msgpack. */
function pack(items) {
  const out = new Writer();
  write(out, items);
  return out.take();
}

/** A key, value or payload; null stays. Else a number would go out as a number, and be refused. */
function bytesOf(value) {
  if (typeof value === 'string') return Buffer.from(value);
  if (value === null || isUint8Array(value)) return value;
  throw new TypeError(`expected a string or bytes, not ${typeof value}`);
}

/** As a number, where one can hold it. */
function whole(big) {
  const number = Number(big);
  return Number.isSafeInteger(number) ? number : big;
}

/** Reads values one behind the other. */
class Reader {
  #bytes;
  #at;

  constructor(bytes, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get at() {
    return this.#at;
  }

  /** Passes over so many bytes; where they begin. */
  #skip(size) {
    const at = this.#at;
    if (at + size > this.#bytes.length) throw new RangeError('the value is truncated');
    this.#at = at + size;
    return at;
  }

  /** The length behind a code: of 1, 2 or 4 bytes. */
  #length(power) {
    if (power === 0) return this.#bytes[this.#skip(1)];
    if (power === 1) return this.#bytes.readUInt16BE(this.#skip(2));
    return this.#bytes.readUInt32BE(this.#skip(4));
  }

  #text(size) {
    const at = this.#skip(size);
    return this.#bytes.toString('utf8', at, at + size);
  }

  #blob(size) {
    const at = this.#skip(size);
    return this.#bytes.subarray(at, at + size);
  }

  #items(length) {
    const items = [];
    for (let i = 0; i < length; i++) items.push(this.value());
    return items;
  }

  /** The next value is an array: how many values are in it. They come next. */
  array() {
    const code = this.#bytes[this.#skip(1)];
    if (code >= 0x90 && code < 0xa0) return code & 15;
    if (code === 0xdc || code === 0xdd) return this.#length(code - 0xdb);
    throw new RangeError(`an array is expected, not msgpack code ${code}`);
  }

  value() {
    const code = this.#bytes[this.#skip(1)];
    if (code < 0x80) return code;
    if (code >= 0xe0) return code - 256;
    if (code >= 0x90 && code < 0xa0) return this.#items(code & 15);
    if (code >= 0xa0 && code < 0xc0) return this.#text(code & 31);
    switch (code) {
      case 0xc0: return null;
      case 0xc2: return false;
      case 0xc3: return true;
      case 0xc4: case 0xc5: case 0xc6: return this.#blob(this.#length(code - 0xc4));
      case 0xcb: return this.#bytes.readDoubleBE(this.#skip(8));
      case 0xcc: case 0xcd: case 0xce: return this.#length(code - 0xcc);
      case 0xcf: return whole(this.#bytes.readBigUInt64BE(this.#skip(8)));
      case 0xd0: return this.#bytes.readInt8(this.#skip(1));
      case 0xd1: return this.#bytes.readInt16BE(this.#skip(2));
      case 0xd2: return this.#bytes.readInt32BE(this.#skip(4));
      case 0xd3: return whole(this.#bytes.readBigInt64BE(this.#skip(8)));
      case 0xd9: case 0xda: case 0xdb: return this.#text(this.#length(code - 0xd9));
      case 0xdc: case 0xdd: return this.#items(this.#length(code - 0xdb));
      default: throw new RangeError(`msgpack code ${code} is not supported`);
    }
  }
}

/** The one value that the bytes hold. */
function unpack(bytes) {
  return new Reader(bytes).value();
}

module.exports = { Reader, Writer, bytesOf, pack, unpack };
