// call_codec.js: a client's fast paths for calls and results, with functions built once per method.
//
// They handle only the usual case. For anything else, including every error, they return undefined,
// and service_proxy.js uses the general functions of table_values.js.
'use strict';

const { Reader, STATE_DEPTH_MAX, Writer, encode, isPlainObject } = require('./msgpack.js');
const { INTEGERS, isBasicScalar } = require('./service_types.js');
const { blankOf, namedEncoderOf } = require('./table_codec.js');
const { canOmit, read, withFormerNames } = require('./table_values.js');

const NULL = encode(null);

const hasFormerName = ({ was }) => was?.length > 0;

/** A test for the parsed values that read() would return unchanged. */
function finalTestOf(type) {
  if (type === 'str') return (parsed) => typeof parsed === 'string';
  if (type === 'bool') return (parsed) => typeof parsed === 'boolean';
  if (type === 'float') return Number.isFinite;
  if (!INTEGERS.has(type)) return () => false;
  const [low, end] = INTEGERS.get(type);
  return (x) => Number.isSafeInteger(x) && x >= low && x < end && !Object.is(x, -0);
}

/** Unlike a stored row, a result names its fields. The names are compared without decoding them. */
function recordReaderOf(fields, depth) {
  const names = fields.map(({ name }) => name);
  const keys = names.map(encode);
  const readers = fields.map(({ type }) => readerOf(type, depth - 1));
  const blank = blankOf(fields);
  const renamed = fields.filter(hasFormerName);
  return (reader, options) => {
    if (reader.map() !== names.length) throw new TypeError('the record has other fields');
    const record = { ...blank };
    for (let i = 0; i < names.length; i++) {
      if (!reader.skipIf(keys[i])) throw new TypeError('the record has other fields');
      record[names[i]] = readers[i](reader, options);
    }
    return renamed.length > 0 && options?.keepsUnknown ? withFormerNames(renamed, record) : record;
  };
}

/** A function from a Reader and the options of read() to the program's form of the next value. */
function readerOf(type, depth) {
  const [kind, first] = Array.isArray(type) ? type : [];
  if (kind === 'record') return recordReaderOf(first, depth);
  if (kind === 'optional') {
    const readItem = readerOf(first, depth);
    return (reader, options) => (reader.skipIf(NULL) ? null : readItem(reader, options));
  }
  if (kind === 'list') {
    const readItem = readerOf(first, depth - 1);
    return (reader, options) => {
      const items = [];
      for (let left = reader.array(); left > 0; left--) items.push(readItem(reader, options));
      return items;
    };
  }
  if (kind === 'map') {
    const [readKey, readItem] = type.slice(1).map((part) => readerOf(part, depth - 1));
    return (reader, options) => {
      const items = new Map();
      for (let left = reader.map(); left > 0; left--) {
        items.set(readKey(reader, options), readItem(reader, options));
      }
      return items;
    };
  }
  if (kind === 'tuple') { // It is sent as a record with the fields _0, _1 and so on.
    const readRecord =
      recordReaderOf(type.slice(1).map((part, i) => ({ name: `_${i}`, type: part })), depth);
    return (reader, options) => Object.values(readRecord(reader, options));
  }
  const isFinal = finalTestOf(type);
  return (reader, options) => {
    const parsed = reader.value(depth);
    return isFinal(parsed) ? parsed : read(type, parsed, options);
  };
}

function resultDecoderOf({ result }) {
  const readResult = readerOf(result, STATE_DEPTH_MAX);
  return (data, options) => {
    const reader = new Reader(data, true);
    const value = readResult(reader, options);
    return reader.at === data.length ? value : undefined;
  };
}

/** The arguments in an object, by position and without the omitted ones at the end. */
function positionalOf(names, args) {
  const named = args[0] ?? {};
  if (args.length > 1 || !isPlainObject(named)) return undefined;
  if (!Object.keys(named).every((key) => names.includes(key))) return undefined;
  const values = names.map((name) => named[name]);
  while (values.length > 0 && values[values.length - 1] === undefined) values.pop();
  return values;
}

function callEncoderOf({ name, arguments: members, applies_defaults: isTableMethod }) {
  // A deterministic service has its own rules for containers.
  const isUsual = (each) => (isTableMethod ? !hasFormerName(each) : isBasicScalar(each.type));
  if (!members.every((each) => isUsual(each) && each.name !== '__proto__')) return () => undefined;
  const head = encode(name);
  const names = members.map((each) => each.name);
  const encoders = members.map(({ type }) => namedEncoderOf(type));
  const required = members.findLastIndex((each) => !isTableMethod || !canOmit(each)) + 1;
  return (args, hasClass) => {
    const values = isTableMethod && hasClass ? positionalOf(names, args) : args;
    if (!values || values.length < required || values.length > names.length) return undefined;
    const out = new Writer(true, 64);
    out.array(1 + values.length);
    out.raw(head);
    for (let i = 0; i < values.length; i++) {
      if ((values[i] ?? null) === null) return undefined;
      encoders[i](out, values[i]);
    }
    return out.take();
  };
}

function fastPathOf(build) {
  const built = new WeakMap(); // by method
  return (method, input, option) => {
    try {
      if (!built.has(method)) built.set(method, build(method));
      return built.get(method)(input, option);
    } catch {
      return undefined; // The general path reports the error.
    }
  };
}

/** Takes (method, args, hasClass), and returns the payload or undefined. */
const tryEncodeCall = fastPathOf(callEncoderOf);

/** Takes (method, data, options of read()), and returns the result or undefined. */
const tryDecodeResult = fastPathOf(resultDecoderOf);

module.exports = { tryDecodeResult, tryEncodeCall };
