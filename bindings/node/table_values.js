// table_values.js: the types of table services, and their values in JavaScript and MessagePack.
//
// A type is kept as in a description with formats. The library checks formats and applies defaults.
'use strict';

const { inspect, types } = require('node:util');
const { checkName, convert, isBasicScalar, untyped } = require('./service_types.js');
const { Pairs, encode, entriesOf, isPlainObject, isText, parse } = require('./msgpack.js');
const { parseJson, stringifyJson } = require('./table_json.js');

const remainders = new WeakMap(); // Date -> its time when it was read, and six more decimals

function readTimestamp(text) {
  const date = new Date(`${text.slice(0, 23)}Z`);
  const rest = text.slice(23, 29);
  if (rest !== '000000') remainders.set(date, [date.getTime(), rest]);
  return date;
}

function writeTimestamp(date) {
  if (!types.isDate(date) || Number.isNaN(date.getTime())) return date;
  const [time, rest] = remainders.get(date) ?? [];
  return `${date.toISOString().slice(0, -1)}${time === date.getTime() ? rest : '000000'}Z`;
}

const same = (value) => value;
const onlyBigInt = (value) => (typeof value === 'bigint' ? value : undefined);
const wholeAsText = (value) => (Number.isSafeInteger(value) || onlyBigInt(value) !== undefined
  ? String(value) : value);

/** For each name: its basic type, and the conversions from and to that. */
const FORMATS = new Map([
  ['bigint', ['int', BigInt, same]],
  ['biguint', ['uint64', BigInt, same]],
  ['duration', ['int', BigInt, onlyBigInt]], // a number would be mistaken for milliseconds
  ['timestamp', ['str', readTimestamp, writeTimestamp]],
  ['date', ['str', same, same]],
  ['uuid', ['str', same, same]],
  ['decimal', ['str', same, wholeAsText]],
  ['json', ['str', parseJson, stringifyJson]],
  ['float32', ['float', same, same]],
]);

class Field {
  constructor(type, { default: fallback, was = [], doc = '', ...unknown } = {}) {
    if (Object.keys(unknown).length > 0) throw new TypeError('a field takes { default, was, doc }');
    Object.assign(this, { type, fallback, was: [was].flat().map(checkName), doc });
  }
}

/** A field or an argument with a default, former names or a doc comment. */
const field = (type, options) => new Field(type, options);

/** Says where in a value or a declaration a mistake is. */
function within(place, action) {
  try {
    return action();
  } catch (error) {
    if (error instanceof TypeError) error.message = `${place}: ${error.message}`;
    throw error;
  }
}

function describeFields(declared) {
  return Object.entries(declared).map(([name, each]) => within(checkName(name), () => {
    const { type, fallback, was, doc } = each instanceof Field ? each : new Field(each);
    const member = { name, type: describe(type), was, doc };
    if (fallback !== undefined) member.default = parse(encode(write(member.type, fallback)));
    return member;
  }));
}

/** The description of a declared type, in which a record is an object of types. */
function describe(type) {
  if (isBasicScalar(type) || FORMATS.has(type)) return type;
  if (isPlainObject(type)) return ['record', describeFields(type)];
  const [kind, ...parts] = Array.isArray(type) ? type : [];
  const [first] = parts;
  const isChoice = (value) => isText(value) || Number.isSafeInteger(value);
  if (kind === 'enum' && Array.isArray(first) && first.every(isChoice)) return type;
  if (kind === 'bytes' && Number.isSafeInteger(first)) return type;
  const counts = { list: 1, set: 1, optional: 1, map: 2, tuple: Math.max(parts.length, 1) };
  if (counts[kind] === parts.length) return [kind, ...parts.map(describe)];
  throw new TypeError(`${inspect(type)} is not a type`);
}

const quote = (text) => `"${String(text).replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
const spellDoc = (doc) => (doc ? ` @${quote(doc)}` : '');

function spellFields(fields) {
  return fields.map(({ name, was = [], type, default: fallback, doc }) => {
    const value = fallback === undefined ? '' : ` = #${encode(fallback).toString('hex')}`;
    return `${[name, ...was].join(' was ')}: ${spell(type)}${value}${spellDoc(doc)}`;
  }).join(', ');
}

/** A type as the library reads it. */
function spell(type) {
  if (typeof type === 'string') return { bigint: 'int', biguint: 'uint64' }[type] ?? type;
  const [kind, ...parts] = type;
  switch (kind) {
    case 'record': return `{${spellFields(parts[0])}}`;
    case 'tuple': return `(${parts.map(spell).join(', ')})`;
    case 'bytes': return `bytes[${parts[0]}]`;
    case 'enum': return `enum[${parts[0].map((x) => (isText(x) ? quote(x) : x)).join(', ')}]`;
    default: return `${kind}[${parts.map(spell).join(', ')}]`;
  }
}

function mismatch(type, value) {
  const wanted = type === 'duration' ? 'a bigint of nanoseconds' : `a value of type ${
    typeof type === 'string' ? type : type[0]}`;
  const given = inspect(value, { depth: 0, maxArrayLength: 3, maxStringLength: 40 });
  return new TypeError(`expected ${wanted}, not ${given}`);
}

function scalarOf(type) {
  if (typeof type === 'string') return FORMATS.get(type) ?? [type, same, same];
  if (type[0] === 'bytes') return ['bytes', same, same];
  return type[0] === 'enum' && [isText(type[1][0]) ? 'str' : 'int', same, same];
}

/** Whether the library has a value for an omitted field. */
const canOmit = (member) => member.default !== undefined || member.type[0] === 'optional';

function writeScalar(type, value, [basic, , toBasic]) {
  const plain = toBasic(value);
  const isExact = basic === 'float' ? typeof plain === 'number'
    : typeof plain !== 'number' || Number.isSafeInteger(plain);
  try {
    if (isExact) return convert(basic, plain, true);
  } catch {
    // The message below shows the value too.
  }
  throw mismatch(type, value);
}

function writeRecord(fields, value) {
  const given = new Map(value instanceof Map ? value : Object.entries(value));
  const items = [];
  for (const member of fields) {
    const { name, type } = member;
    const item = given.get(name);
    given.delete(name);
    const isOmitted = item === undefined || (item === null && type[0] !== 'optional' &&
      type !== 'json');
    if (!isOmitted || !canOmit(member)) items.push(name, within(name, () => write(type, item)));
  }
  const [unknown] = given.keys();
  if (given.size > 0) throw new TypeError(`there is no field ${inspect(unknown)}`);
  return new Pairs(items);
}

/** A value as encode() takes it. Throws a TypeError. */
function write(type, value) {
  const scalar = scalarOf(type);
  if (scalar) return writeScalar(type, value, scalar);
  const [kind, first, second] = type;
  const isArray = Array.isArray(value);
  if (kind === 'optional') return (value ?? null) === null ? null : write(first, value);
  if ((kind === 'list' && isArray) || (kind === 'set' && (isArray || types.isSet(value)))) {
    return Array.from(value, (item) => write(first, item));
  }
  if (kind === 'tuple' && isArray && value.length === type.length - 1) {
    return Array.from(value, (item, i) => write(type[i + 1], item));
  }
  if (kind === 'map' && (value instanceof Map || isPlainObject(value))) {
    return new Pairs(entriesOf(value).flatMap(([key, x]) => [write(first, key), write(second, x)]));
  }
  if (kind === 'record' && typeof value === 'object' && value !== null && !isArray) {
    return writeRecord(first, value);
  }
  throw mismatch(type, value);
}

function readRecord(fields, parsed, keepsUnknown) {
  const given = new Map(Array.from(parsed, ([name, item]) => [String(name), item]));
  const entries = fields.map(({ name, type, default: fallback = null }) => {
    const item = given.has(name) ? given.get(name) : fallback;
    given.delete(name);
    return [name, read(type, item, keepsUnknown)];
  });
  return Object.fromEntries(keepsUnknown ? [...entries, ...untyped([...given])] : entries);
}

/** The program's form of a parsed value. Throws a TypeError. */
function read(type, parsed, keepsUnknown = false) {
  const scalar = scalarOf(type);
  if (scalar) return scalar[1](convert(scalar[0], parsed, false));
  const inner = (innerType, item) => read(innerType, item, keepsUnknown);
  const [kind, first, second] = type;
  const [isArray, isMap] = [Array.isArray(parsed), parsed instanceof Pairs];
  if (kind === 'optional') return parsed === null ? null : inner(first, parsed);
  if (kind === 'list' && isArray) return parsed.map((item) => inner(first, item));
  if (kind === 'set' && isArray) return new Set(parsed.map((item) => inner(first, item)));
  if (kind === 'record' && isMap) return readRecord(first, parsed, keepsUnknown);
  if (kind === 'map' && isMap) {
    return new Map(Array.from(parsed, ([key, item]) => [inner(first, key), inner(second, item)]));
  }
  if (kind === 'tuple' && (isArray || isMap)) {
    const named = isMap && new Map(parsed);
    return type.slice(1).map((part, i) => inner(part, named ? named.get(`_${i}`) : parsed[i]));
  }
  throw mismatch(type, parsed);
}

/** Adds the omitted fields to a value that write() has accepted, in place. */
function complete(type, value) {
  if (typeof type === 'string' || value === null || value === undefined) return;
  const [kind, first, second] = type;
  if (kind === 'optional') complete(first, value);
  if (kind === 'list') for (const item of value) complete(first, item);
  if (kind === 'tuple') value.forEach((item, i) => complete(type[i + 1], item));
  if (kind === 'map') for (const [, item] of entriesOf(value)) complete(second, item);
  for (const member of kind === 'record' && !(value instanceof Map) ? first : []) {
    if (Object.hasOwn(value, member.name) && value[member.name] !== undefined) {
      complete(member.type, value[member.name]);
    } else {
      Reflect.set(value, member.name, read(member.type, member.default ?? null));
    }
  }
}

/** A value of a push, which has no declared type, as encode() takes it. */
function writeUntyped(value) {
  if (types.isDate(value)) return write('timestamp', value);
  if (Array.isArray(value) || types.isSet(value)) return Array.from(value, writeUntyped);
  if (typeof value === 'string') return write('str', value);
  if (!(value instanceof Map) && !isPlainObject(value)) return value;
  return new Pairs(entriesOf(value).flat().map(writeUntyped));
}

module.exports = { complete, describe, describeFields, field, read, spell, spellDoc,
  spellFields, within, write, writeUntyped };
