// table_codec.js: converts keys, rows and results by position, with functions built once per type.
//
// Scalars and sets other than the most common ones are left to table_values.js.
'use strict';

const { Writer, encode, entriesOf, isText } = require('./msgpack.js');
const { INTEGERS, isBasicScalar } = require('./service_types.js');
const { canOmit, checkContainer, defaultOf, fieldOf, fieldsOf, isStrayNull, placed, read, write } =
  require('./table_values.js');

/**
 * A function from a parsed value, which the library has checked, to the program's form. It appends
 * each record that it builds, and that record's fields, to the array `made`, if it gets one.
 */
function decoderOf(type) {
  if (isBasicScalar(type) && type !== 'bytes') return (parsed) => parsed;
  const [kind, ...parts] = Array.isArray(type) ? type : [];
  if (kind === 'record') return recordDecoderOf(parts[0]);
  if (!['optional', 'list', 'tuple', 'map'].includes(kind)) return (parsed) => read(type, parsed);
  const decoders = parts.map(decoderOf);
  const [first, second] = decoders;
  if (kind === 'optional') return (parsed, made) => (parsed === null ? null : first(parsed, made));
  if (kind === 'list') return (parsed, made) => parsed.map((item) => first(item, made));
  if (kind === 'tuple') return (parsed, made) => parsed.map((item, i) => decoders[i](item, made));
  return (parsed, made) =>
    new Map(Array.from(parsed, ([key, item]) => [first(key), second(item, made)]));
}

/** Copying this record is faster than adding fields to an empty object. */
const blankOf = (fields) => Object.fromEntries(fields.map(({ name }) => [name, null]));

function recordDecoderOf(fields) {
  const decoders = fields.map(({ type }) => decoderOf(type));
  const blank = blankOf(fields);
  return (parsed, made) => {
    const record = { ...blank };
    for (let i = 0; i < fields.length; i++) record[fields[i].name] = decoders[i](parsed[i], made);
    made?.push(record, fields);
    return record;
  };
}

/** An encoded value, and how it differs from the value that the program gave. */
class Encoding extends Writer {
  defaults = []; // { record, member, item } for each omitted field

  constructor(isRow, isNew) {
    super(true, isRow ? 256 : 32);
    this.isRow = isRow;
    this.isNew = isNew;
  }
}

/** Encodes as write() does, so any records in the value have the names of their fields. */
function namedEncoderOf(type) {
  const general = (out, value) => out.raw(encode(write(type, value)));
  if (type === 'str') return (out, x) => (isText(x) ? out.text(x) : general(out, x));
  if (type === 'float') return (out, x) => (Number.isFinite(x) ? out.float(x) : general(out, x));
  if (type === 'bool') return (out, x) => (x === Boolean(x) ? out.boolean(x) : general(out, x));
  if (!INTEGERS.has(type)) return general;
  const [low, end] = INTEGERS.get(type);
  return (out, value) => {
    if (Number.isSafeInteger(value) && value >= low && value < end) out.integer(value);
    else general(out, value);
  };
}

/** In a row that was read, `undefined` may come from a patch, and must not reset a stored value. */
function checkOmitted(record, { name, type }, isNew) {
  if (type[0] === 'optional' || !(name in record) || (record[name] ?? null) !== null) return;
  if (record[name] === undefined && isNew()) return;
  throw new TypeError(`${name}: a required field cannot be ${record[name]}. Assign a value, ` +
    'leave the property out, or declare the field optional');
}

function recordEncoderOf(type) {
  const fields = type[1];
  const encoders = fields.map((member) => encoderOf(member.type));
  return (out, value) => {
    const record = fieldsOf(type, value);
    out.array(fields.length);
    for (let i = 0; i < fields.length; i++) {
      const member = fields[i];
      let item = fieldOf(record, member.name);
      if ((item === undefined || isStrayNull(member, item)) && canOmit(member)) {
        if (out.isRow) checkOmitted(record, member, out.isNew);
        item = defaultOf(member);
        out.defaults.push({ record, member, item });
      }
      try {
        encoders[i](out, item);
      } catch (error) {
        throw placed(member.name, error);
      }
    }
  };
}

/** A function that appends a value to an Encoding, or throws a TypeError. */
function encoderOf(type) {
  const [kind, ...parts] = Array.isArray(type) ? type : [];
  if (kind === 'record') return recordEncoderOf(type);
  if (!['optional', 'list', 'tuple', 'map'].includes(kind)) return namedEncoderOf(type);
  const encoders = parts.map(encoderOf);
  const [first, second] = encoders;
  if (kind === 'optional') return (out, x) => ((x ?? null) === null ? out.null() : first(out, x));
  if (kind === 'map') {
    return (out, value) => {
      const entries = entriesOf(checkContainer(type, value));
      out.map(entries.length);
      for (const [key, item] of entries) {
        first(out, key);
        second(out, item);
      }
    };
  }
  return (out, value) => {
    out.array(checkContainer(type, value).length);
    for (let i = 0; i < value.length; i++) encoders[kind === 'list' ? 0 : i](out, value[i]);
  };
}

class Codec {
  #encoder;
  #isRow;

  /** `place` begins each error message. */
  constructor(type, place, { isRow = false } = {}) {
    this.type = type;
    this.place = place;
    this.decode = decoderOf(type);
    this.#encoder = encoderOf(type);
    this.#isRow = isRow;
  }

  /** `isNew` returns false if the value replaces a row that the command has read. */
  encode(value, isNew = () => false) {
    const out = new Encoding(this.#isRow, isNew);
    try {
      this.#encoder(out, value);
    } catch (error) {
      throw placed(this.place, error);
    }
    return out;
  }
}

module.exports = { Codec, blankOf, namedEncoderOf };
