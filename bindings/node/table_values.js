// table_values.js: the types of table services, and their values in JavaScript and MessagePack.
//
// A type is kept as in a description with formats. The library checks formats and applies defaults.
'use strict';

const { inspect, types } = require('node:util');
const { checkName, convert, isBasicScalar, untyped } = require('./service_types.js');
const { Pairs, encode, entriesOf, isPlainObject, isText, parse } = require('./msgpack.js');
const { checkNoProperties, parseJson, stringifyJson } = require('./table_json.js');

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
  const utc = Date.prototype.toISOString.call(date); // a subclass may print its own time zone
  return `${utc.slice(0, -1)}${time === date.getTime() ? rest : '000000'}Z`;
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
function placed(place, error) {
  if (error instanceof TypeError) error.message = `${place}: ${error.message}`;
  return error;
}

function within(place, action) {
  try {
    return action();
  } catch (error) {
    throw placed(place, error);
  }
}

function describeFields(declared) {
  return Object.entries(declared).map(([name, each]) => within(checkName(name), () => {
    const { type, fallback, was, doc } = each instanceof Field ? each : new Field(each);
    const member = { name, type: describe(type), was, doc };
    if (typeof fallback === 'function') return { ...member, computed: true, compute: fallback };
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
  return fields.map(({ name, was = [], type, default: fallback, computed, doc }) => {
    const value = fallback === undefined ? '' : ` = #${encode(fallback).toString('hex')}`;
    const names = [name, ...was].join(' was ');
    return `${names}: ${spell(type)}${computed ? ' computed' : value}${spellDoc(doc)}`;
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

/** Whether the service has a value for an omitted field. */
const canOmit = (member) =>
  member.computed || member.default !== undefined || member.type[0] === 'optional';

const isStrayNull = ({ type }, item) => item === null && type[0] !== 'optional' && type !== 'json';

/** A new copy of a field's default, in the form in which it is read. */
function defaultOf({ name, type, compute, default: fallback = null }) {
  if (!compute) return read(type, fallback);
  const encoded = within(`the default of ${name}`, () => encode(write(type, compute())));
  return read(type, parse(encoded), { computes: true });
}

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

/** Returns the value if it can be a list, set, tuple or map of this type, whatever its items. */
function checkContainer(type, value) {
  const [kind] = type;
  let fits = Array.isArray(value);
  if (kind === 'tuple') fits &&= value.length === type.length - 1;
  if (kind === 'set') fits ||= types.isSet(value);
  if (kind === 'map') fits = value instanceof Map || isPlainObject(value);
  if (!fits) throw mismatch(type, value);
  checkNoProperties(value);
  return value;
}

/** A record as an object, which has no undeclared property. */
function fieldsOf(type, value) {
  if (value instanceof Map) {
    checkNoProperties(value);
    return fieldsOf(type, Object.fromEntries(value));
  }
  // These have no properties, so they would pass for a record of defaults.
  if (!isPlainObject(value) && (typeof value !== 'object' || value === null ||
      [Array.isArray, types.isPromise, types.isDate, types.isSet, types.isMap]
        .some((is) => is(value)))) {
    throw mismatch(type, value);
  }
  const fields = type[1];
  const unknown = Object.keys(value).find((key, i) =>
    key !== fields[i]?.name && !fields.some(({ name }) => name === key));
  if (unknown !== undefined) throw new TypeError(`there is no field ${inspect(unknown)}`);
  return value;
}

/** A field may be inherited or have a getter, but a method such as toString is not one. */
function fieldOf(record, name) {
  const item = record[name];
  return typeof item === 'function' && !Object.hasOwn(record, name) ? undefined : item;
}

/** A program may use the former name of a field, which older and newer code both accept. */
function asNamedIn(value, type) {
  const formerIn = ({ name, was }) =>
    was?.find((each) => value?.[each] !== undefined && value[name] === undefined);
  if (!type[1].some(formerIn)) return type;
  return ['record', type[1].map((each) => ({ ...each, name: formerIn(each) ?? each.name }))];
}

function writeRecord(fields, record) {
  const items = [];
  for (const member of fields) {
    const { name, type } = member;
    const item = fieldOf(record, name);
    const isOmitted = item === undefined || isStrayNull(member, item);
    if (!isOmitted || !canOmit(member)) items.push(name, within(name, () => write(type, item)));
  }
  return new Pairs(items);
}

/** A value as encode() takes it, with records by name. Throws a TypeError. */
function write(type, value) {
  const scalar = scalarOf(type);
  if (scalar) return writeScalar(type, value, scalar);
  const [kind, first, second] = type;
  if (kind === 'optional') return (value ?? null) === null ? null : write(first, value);
  if (kind === 'record') {
    const named = asNamedIn(value, type);
    return writeRecord(named[1], fieldsOf(named, value));
  }
  checkContainer(type, value);
  if (kind === 'map') {
    return new Pairs(entriesOf(value).flatMap(([key, x]) => [write(first, key), write(second, x)]));
  }
  return Array.from(value, (item, i) => write(kind === 'tuple' ? type[i + 1] : first, item));
}

/** For a client by name. A program may still use a former name, which is a hidden property. */
function readDescribedRecord(fields, given, options) {
  const entries = [];
  const missing = [];
  for (const member of fields) {
    const name = given.has(member.name) ? member.name : member.was?.find((x) => given.has(x));
    if (name === undefined) missing.push(member);
    else entries.push([member.name, read(member.type, given.get(name), options)]);
    given.delete(name);
  }
  for (const { name, type, computed, default: fallback = null } of missing) {
    if (given.size > 0) throw new TypeError(`the field ${name} is missing, or has another name`);
    if (!computed) entries.push([name, read(type, fallback, options)]);
  }
  return withFormerNames(fields, Object.fromEntries([...entries, ...untyped([...given])]));
}

function withFormerNames(fields, record) {
  for (const { name, was } of fields) {
    was?.forEach((former) => Object.defineProperty(record, former,
      { get: () => record[name], set: (item) => { record[name] = item; } }));
  }
  return record;
}

function readRecord(fields, parsed, options) {
  const given = new Map(Array.from(parsed, ([name, item]) => [String(name), item]));
  if (options?.isExact &&
      (given.size !== fields.length || !fields.every((x) => given.has(x.name)))) {
    throw new TypeError('the record has other fields than its description');
  }
  if (options?.keepsUnknown) return readDescribedRecord(fields, given, options);
  // A reply may be older than a computed field, and a client must not invent its value.
  const known =
    fields.filter((each) => options?.computes || !each.computed || given.has(each.name));
  const entries = known.map((member) => {
    const { name, type, default: fallback = null } = member;
    if (options?.computes && !given.has(name)) return [name, defaultOf(member)];
    const item = given.has(name) ? given.get(name) : fallback;
    return [name, read(type, item, options)];
  });
  return Object.fromEntries(entries);
}

/**
 * The program's form of a parsed value. Throws a TypeError. The options say whether it
 * `keepsUnknown` fields, and whether it `computes` omitted ones, which only a service may do. With
 * `isExact`, each record must have the fields of its type.
 */
function read(type, parsed, options) {
  const scalar = scalarOf(type);
  if (scalar) return scalar[1](convert(scalar[0], parsed, false));
  const inner = (innerType, item) => read(innerType, item, options);
  const [kind, first, second] = type;
  const [isArray, isMap] = [Array.isArray(parsed), parsed instanceof Pairs];
  if (kind === 'optional') return parsed === null ? null : inner(first, parsed);
  if (kind === 'list' && isArray) return parsed.map((item) => inner(first, item));
  if (kind === 'set' && isArray) return new Set(parsed.map((item) => inner(first, item)));
  if (kind === 'record' && isMap) return readRecord(first, parsed, options);
  if (kind === 'map' && isMap) {
    return new Map(Array.from(parsed, ([key, item]) => [inner(first, key), inner(second, item)]));
  }
  if (kind === 'tuple' && (isArray || isMap)) {
    const named = isMap && new Map(parsed);
    return type.slice(1).map((part, i) => inner(part, named ? named.get(`_${i}`) : parsed[i]));
  }
  throw mismatch(type, parsed);
}

/** A value of a push, which has no declared type, as encode() takes it. */
function writeUntyped(value) {
  if (types.isDate(value)) return write('timestamp', value);
  if (Array.isArray(value) || types.isSet(value)) return Array.from(value, writeUntyped);
  if (typeof value === 'string') return write('str', value);
  if (!(value instanceof Map) && !isPlainObject(value)) return value;
  return new Pairs(entriesOf(value).flat().map(writeUntyped));
}

module.exports = { canOmit, checkContainer, defaultOf, describe, describeFields, field, fieldOf,
  fieldsOf, isStrayNull, placed, read, spell, spellDoc, spellFields, withFormerNames, within, write,
  writeUntyped };
