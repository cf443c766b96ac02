// call_codec.js: a client's fast paths for calls and results, with functions built once per method.
//
// They handle only the usual case. For anything else, including every error, they return undefined,
// and service_proxy.js uses the general functions of table_values.js.
'use strict';

const { Reader, STATE_DEPTH_MAX, Writer, encode, entriesOf, isPlainObject } =
  require('./msgpack.js');
const { INTEGERS, isBasicScalar } = require('./service_types.js');
const { blankOf, namedEncoderOf } = require('./table_codec.js');
const { canOmit, checkContainer, fieldOf, fieldsOf, isStrayNull, read, withFormerNames } =
  require('./table_values.js');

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

function refuse() {
  throw new TypeError('the value is unusual');
}

/** A table service applies the defaults of omitted fields. A deterministic one needs them all. */
function recordWriterOf(type, isTableMethod) {
  const fields = type[1];
  const keys = fields.map(({ name }) => encode(name));
  const writers = fields.map((member) => writerOf(member.type, isTableMethod));
  const mayOmit = fields.map((each) => isTableMethod && canOmit(each) && !hasFormerName(each));
  return (out, value) => {
    const record = fieldsOf(type, value);
    if (!isTableMethod && !(isPlainObject(value) && Object.keys(value).length === keys.length)) {
      refuse();
    }
    const items = new Array(keys.length);
    let count = 0;
    for (let i = 0; i < keys.length; i++) {
      const item = fieldOf(record, fields[i].name);
      if (item !== undefined && !isStrayNull(fields[i], item)) {
        items[i] = item;
        count++;
      } else if (!mayOmit[i]) refuse();
    }
    out.map(count);
    for (let i = 0; i < keys.length; i++) {
      if (items[i] === undefined) continue;
      out.raw(keys[i]);
      writers[i](out, items[i]);
    }
  };
}

/** A function that appends a value to a Writer, as the general functions would encode it. */
function writerOf(type, isTableMethod) {
  const [kind, first] = Array.isArray(type) ? type : [];
  if (kind === 'record') return recordWriterOf(type, isTableMethod);
  if (kind === 'optional') {
    const writeItem = writerOf(first, isTableMethod);
    return (out, value) => ((value ?? null) === null ? out.null() : writeItem(out, value));
  }
  if (kind === 'list' || (kind === 'tuple' && isTableMethod)) {
    const writers = type.slice(1).map((part) => writerOf(part, isTableMethod));
    return (out, value) => {
      if (Object.getPrototypeOf(checkContainer(type, value)) !== Array.prototype) refuse();
      const { length } = value;
      out.array(length);
      for (let i = 0; i < length; i++) writers[kind === 'list' ? 0 : i](out, value[i]);
      if (value.length !== length) refuse(); // a getter has changed it
    };
  }
  if (kind === 'map' && isTableMethod) {
    const [writeKey, writeItem] = type.slice(1).map((part) => writerOf(part, true));
    return (out, value) => {
      const entries = entriesOf(checkContainer(type, value));
      out.map(entries.length);
      for (const [key, item] of entries) {
        writeKey(out, key);
        writeItem(out, item);
      }
    };
  }
  // A deterministic service has its own rules for the keys of a map.
  return isTableMethod || isBasicScalar(type) ? namedEncoderOf(type) : refuse;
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
  if (members.some((each) => hasFormerName(each) || each.name === '__proto__')) {
    return () => undefined;
  }
  const head = encode(name);
  const names = members.map((each) => each.name);
  const encoders = members.map(({ type }) => writerOf(type, isTableMethod));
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
