// service_types.js: the declarations of a service class, and values checked against them.
'use strict';

const { Pairs, entriesOf, float, isPlainObject, isText, narrow, textOf } = require('./msgpack.js');

const signed = (bits) => [-(2 ** (bits - 1)), 2 ** (bits - 1)];
const INTEGERS = new Map([['int', signed(64)],
  ...[8, 16, 32].map((bits) => [`int${bits}`, signed(bits)]),
  ...[8, 16, 32, 64].map((bits) => [`uint${bits}`, [0, 2 ** bits]])]);

/** Thrown by a method to refuse a call, and to its caller. Only tables are rolled back. */
class Refused extends Error {
  static NO_SUCH_METHOD = 1000001;
  static WRONG_ARGUMENTS = 1000002;
  static BAD_RESULT = 1000003;
  static OVER_QUOTA = 1000004;

  constructor(code, message) {
    super(message);
    this.code = code;
  }
}
Refused.prototype.name = 'Refused';

function checkName(name) {
  if (!/^[A-Za-z_]\w*$/.test(name)) throw new TypeError(`'${name}' is not a valid name`);
  return name;
}

function membersOf(declared) {
  return Object.entries(declared).map(([name, type]) =>
    ({ name: checkName(name), type: describe(type) }));
}

const isBasicScalar = (type) =>
  INTEGERS.has(type) || ['bool', 'float', 'str', 'bytes'].includes(type);

/** A declaration is a description, except that a record is an object of types. */
function describe(type) {
  if (isBasicScalar(type)) return type;
  if (isPlainObject(type)) return ['record', membersOf(type)];
  const [kind, first, second] = Array.isArray(type) ? type : [];
  if (kind === 'list' || (kind === 'optional' && first?.[0] !== kind)) {
    return [kind, describe(first)];
  }
  if (kind === 'map' && (first === 'str' || INTEGERS.has(first))) {
    return [kind, first, describe(second)];
  }
  throw new TypeError(`${JSON.stringify(type)} is not a type of the calling convention`);
}

function spellMembers(members) {
  return members.map(({ name, type }) => `${name}: ${spell(type)}`).join(', ');
}

function spell(type) {
  if (typeof type === 'string') return type;
  const [kind, ...parts] = type;
  if (kind === 'record') return `{${spellMembers(parts[0])}}`;
  return `${kind}[${parts.map(spell).join(', ')}]`;
}

/** Undefined if the value is not of the type. */
function convertScalar(type, value, isForWire) {
  const isBytes = value instanceof Uint8Array;
  switch (type) {
    case 'nil': return value === null || value === undefined ? null : undefined;
    case 'bool': return typeof value === 'boolean' ? value : undefined;
    case 'bytes': return isBytes || isText(value) ? Buffer.from(value) : undefined;
    case 'str': {
      const text = isBytes ? textOf(Buffer.from(value)) : value;
      return isText(text) ? text : undefined;
    }
    case 'float': {
      const number = typeof value === 'bigint' ? Number(value) : value;
      if (!Number.isFinite(number)) return undefined;
      return isForWire ? float(number) : number;
    }
    default: {
      const [low, end] = INTEGERS.get(type);
      const isWhole = typeof value === 'bigint' ||
        (Number.isInteger(value) && Math.abs(value) <= 2 ** 53);
      return isWhole && value >= low && value < end ? narrow(BigInt(value)) : undefined;
    }
  }
}

/** Checks a value and copies it, for encode() or for the program. Throws a TypeError. */
function convert(type, value, isForWire) {
  const inner = (innerType, item) => convert(innerType, item, isForWire);
  const entries = (keyType, read) =>
    new Map(entriesOf(value).map(([key, item]) => [inner(keyType, key), read(item)]));
  let result;
  if (typeof type === 'string') {
    result = convertScalar(type, value, isForWire);
  } else if (type[0] === 'optional') {
    result = value === null || value === undefined ? null : inner(type[1], value);
  } else if (type[0] === 'list' && Array.isArray(value)) {
    result = Array.from(value, (item) => inner(type[1], item));
  } else if (type[0] === 'map') {
    result = entries(type[1], (item) => inner(type[2], item));
  } else if (type[0] === 'record') {
    const given = entries('str', (item) => item);
    const fields = type[1].map((field) => [field.name, inner(field.type, given.get(field.name))]);
    for (const { name } of type[1]) given.delete(name);
    if (given.size === 0) result = Object.fromEntries(fields);
  }
  if (result === undefined) throw new TypeError(`a value is not of the type ${spell(type)}`);
  return result;
}

/** Throws the refusal that replicas compare, so its sentence must never change. */
function convertArguments(method, values, isForWire) {
  try {
    if (values.length === method.arguments.length) {
      return values.map((value, i) => convert(method.arguments[i].type, value, isForWire));
    }
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  throw new Refused(Refused.WRONG_ARGUMENTS,
    `wrong arguments: expected ${method.name}(${spellMembers(method.arguments)})`);
}

/** A negative number wraps around, as in C, and so names a session that does not exist. */
function sessionOf(value) {
  const isInteger = typeof value === 'bigint' || Number.isInteger(value);
  if (isInteger) return BigInt.asUintN(64, BigInt(value));
  throw new TypeError(`a session is an integer, not ${String(value)}`);
}

/** A parsed value without a declared type: maps become objects. */
function untyped(value) {
  if (Array.isArray(value)) return value.map(untyped);
  return value instanceof Pairs ? Object.fromEntries(untyped([...value])) : value;
}

/** Strict, because a value such as 'false' must not open a command to readers. */
function isSubscription(kind, option = false) {
  if (option === false || (option === true && kind === 'command')) return option;
  throw new TypeError('subscription is true or false, and only a command can be one');
}

/** What the static fields `service`, `commands` and `queries` of a class declare. */
function definitionOf(Class) {
  const { id, version = 1, snapshotVersion = 1, compare = true } = Class?.service ?? {};
  if (typeof id !== 'string') throw new TypeError('a service class needs: static service = { id }');
  const methods = new Map();
  const subscriptions = [];
  for (const [kind, declared = {}] of [['command', Class.commands], ['query', Class.queries]]) {
    for (const [name, options] of Object.entries(declared)) {
      const { args = {}, result, since = 1, subscription, ...unknown } = options;
      if (methods.has(checkName(name)) || Object.keys(unknown).length > 0) {
        throw new TypeError(`declare ${name} once, as { args, result, since }`);
      }
      if (isSubscription(kind, subscription)) subscriptions.push(name);
      methods.set(name, { name, kind, arguments: membersOf(args),
        result: result === undefined ? 'nil' : describe(result), since });
    }
  }
  return { Class, id, methods, snapshotVersion, compare, subscriptions,
    service: id.split('.').at(-1),
    version: Math.max(version, ...[...methods.values()].map(({ since }) => since)) };
}

module.exports = { INTEGERS, Refused, checkName, convert, convertArguments, definitionOf,
  isBasicScalar, isSubscription, sessionOf, untyped };
