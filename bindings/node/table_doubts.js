// table_doubts.js: recognizes valid code and values that probably lose data.
'use strict';

const { inspect, isDeepStrictEqual } = require('node:util');
const { entriesOf, isPlainObject } = require('./msgpack.js');
const { defaultOf, fieldOf, fieldsOf, isStrayNull } = require('./table_values.js');

const GENERATED_UUID = /^[\da-f]{8}-[\da-f]{4}-[147][\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/i;
const PRIVATE_UPDATE = /(?:\+\+|--)this\.(#\w+)|this\.(#\w+)\s*(?:\+\+|--|[-+*]=)/g;
const PRIVATE_WRITE = /this\.(#\w+)(?:(?:\[.*?\]|\.\w+)*\s*=(?!=)|\.(?:push|set|add)\()/g;
const VARIABLE_UPDATE =
  /(?<=\+\+|--)[\w$]+(?![\p{IDC}$.[(])|(?<![\p{IDC}$.#])[\w$]+(?= *(\+\+|--|[-+*/%^&|]=))/gu;
const PARAMETERS = /(?<!\b(if|for|while|switch) *)\(([^()]|\([^()]*\))*\)\s*(=>|\{)|[\w$]+\s*=>/g;
const LOCALS = /\b(let|var)\b([^;]*[,{[][^;]*|\s+[\w$]+)/g;
const PROSE = /\/\/.*|\/\*[^]*?\*\/|(['"`]|(?<=[(=,] ?)\/)(\\[^]|(?!\1)[^\\])*\1/g;
const STATE_CHECK_PERIOD = 256; // in commands

/** The text of a function without comments and strings, except for expressions in templates. */
const codeOf = (body) => String(body).replace(PROSE, (text, quote) =>
  (quote === '`' ? `(${text.match(/(?<=\$\{)[^}`]*/g) ?? ''})` : ' '));

/** Whether a method assigns `blank`, which is null or undefined, as a literal to that field. */
const spellsReset = (body, name, blank) =>
  new RegExp(`\\.${name}\\s*=\\s*${blank === null ? 'null' : '(undefined|void 0)'}\\b`)
    .test(codeOf(body));

/** The first field identifies a record in a list. */
function isOtherItem(type, before, after) {
  if (type[0] !== 'record') return false;
  const [{ name }] = type[1];
  return !isDeepStrictEqual(before[name], fieldOf(fieldsOf(type, after), name) ?? before[name]);
}

/** Compares a valid value with the one that it replaces. Throws a TypeError, or warns. */
function checkReplacement(type, before, after, place, call) {
  if (typeof type === 'string' || [before, after].some((x) => (x ?? null) === null)) return;
  const [kind, first, second] = type;
  if (kind === 'optional') {
    checkReplacement(first, before, after, place, call);
  } else if ((kind === 'list' || kind === 'tuple') && before.length === after.length) {
    before.forEach((item, i) => {
      try {
        checkReplacement(kind === 'list' ? first : type[i + 1], item, after[i], place, call);
      } catch (error) {
        if (kind !== 'list' || !isOtherItem(first, item, after[i])) throw error;
        call.warn(error.message);
      }
    });
  } else if (kind === 'map') {
    const entries = new Map(entriesOf(after));
    if (isPlainObject(after) && ![...before.keys()].every((key) => entries.has(key))) {
      call.warn(`${place}: an object replaces a Map and lacks some of its entries. { ...map } ` +
        'and JSON.stringify() copy no entries; use new Map(map)');
    }
    before.forEach((item, key) => checkReplacement(second, item, entries.get(key), place, call));
  } else if (kind === 'record') {
    const record = fieldsOf(type, after);
    for (const member of first) {
      const { name } = member;
      const item = fieldOf(record, name);
      const isBlank = item === undefined ? Object.hasOwn(record, name) : isStrayNull(member, item);
      const fallback = isBlank ? defaultOf(member) : null;
      if (fallback !== null && !isDeepStrictEqual(fallback, before[name])) {
        if (!spellsReset(call.body, name, item)) {
          throw new TypeError(`${place}: ${name}: ${item} would replace the stored value with ` +
            'the default. Assign a value, or leave the field as it is');
        }
        call.warn(`${place}: ${name}: ${item} resets the field. Assign the value that you mean`);
      }
      checkReplacement(member.type, before[name], item, `${place}: ${name}`, call);
    }
  }
}

/** Math.random() gives multiples of 2^-53, which are rarely short decimals or simple fractions. */
function looksRandom(value) {
  if (value <= 1e-6 || value >= 1 || !Number.isInteger(value * 2 ** 53)) return false;
  if ([Math.LN2, Math.SQRT1_2, Number(value.toFixed(12))].includes(value)) return false;
  for (let denominator = 2; denominator <= 1000; denominator++) {
    if (Math.abs(value - Math.round(value * denominator) / denominator) < 1e-14) return false;
  }
  return true;
}

/** Whether a default is a generated UUID, a random number, or a time since this process started. */
function looksComputed(value) {
  const ageMaxMs = 1000 * (process.uptime() + 2);
  const isRecent = (ms) => Math.abs(Date.now() - ms) <= ageMaxMs;
  if (typeof value === 'number' && looksRandom(value)) return true;
  if (typeof value === 'number') return isRecent(value) || isRecent(1000 * value);
  return typeof value === 'string' && (GENERATED_UUID.test(value) || isRecent(Date.parse(value)));
}

/** Warnings about defaults such as `new Date()`, of which the binding sees only the value. */
function defaultWarnings(type, place) {
  if (!Array.isArray(type) || type[0] === 'enum') return [];
  if (type[0] !== 'record') return type.slice(1).flatMap((part) => defaultWarnings(part, place));
  return type[1].flatMap((member) => {
    const path = `${place}.${member.name}`;
    if (!looksComputed(member.default)) return defaultWarnings(member.type, path);
    return `the default of '${path}' looks like a random value or the current time, but is ` +
      'computed only once. To compute it for each value, write { default: () => ... }';
  });
}

/** A computed default is added to the method's object, which may then serve as a template. */
class SharedDefaults {
  #keys = new Map(); // by field, then by value: the key of the row for which it was computed

  /** Returns a field whose computed value this row shares within itself, or with another row. */
  add(key, computed, hasRow) {
    const filled = new Map();
    let shared;
    for (const { record, member, item, isOmitted } of computed) {
      if (!this.#keys.has(member)) this.#keys.set(member, new Map());
      if (!filled.has(member)) filled.set(member, new Set());
      const first = this.#keys.get(member).get(item);
      if (isOmitted) {
        if (filled.get(member).has(record)) shared = member;
        filled.get(member).add(record);
        this.#keys.get(member).set(item, key);
      } else if (first && !first.equals(key) && hasRow(first)) {
        shared = member;
      }
    }
    return shared;
  }
}

const stateWarning = (name, kind = 'its member') => `the service changes ${kind} '${name}', ` +
  'which is not replicated or rolled back, and is lost at a deployment or failover. Keep state ' +
  'in a table';

/** Only the source shows #private fields. The constructor may initialize them. */
function privateStateWarnings(Class, methods) {
  const found = [...String(Class).matchAll(PRIVATE_UPDATE),
    ...methods.join('\n').matchAll(PRIVATE_WRITE)];
  return [...new Set(found.map((match) => match[1] ?? match[2]))].map((x) => stateWarning(x));
}

/** A variable that a method updates but does not declare outlives the call. */
function variableWarnings(methods) {
  const names = methods.map(codeOf).flatMap((code) => {
    const declared = [code.match(LOCALS), code.match(PARAMETERS)].join().split(/[^\w$]+/);
    return (code.match(VARIABLE_UPDATE) ?? []).filter((name) => !declared.includes(name));
  });
  return [...new Set(names)].map((name) => stateWarning(name, 'the outer variable'));
}

/** Notices changes inside the members of a service. They may be caches, so they are not refused. */
class StateWatch {
  #unchanged;
  #commands = 0;

  /** Takes pairs of a name and a value. */
  constructor(members) {
    this.#unchanged = new Set(members.filter(([, value]) => typeof value === 'object')
      .map(([name, value]) => ({ name, value, text: inspect(value) })));
  }

  /** A change lasts, so after the first commands an occasional look is enough. */
  afterCommand(warn) {
    if (++this.#commands > STATE_CHECK_PERIOD && this.#commands % STATE_CHECK_PERIOD !== 0) return;
    for (const member of this.#unchanged) {
      if (inspect(member.value) === member.text) continue;
      this.#unchanged.delete(member);
      warn(stateWarning(member.name));
    }
  }
}

module.exports = { SharedDefaults, StateWatch, checkReplacement, codeOf, defaultWarnings,
  privateStateWarnings, variableWarnings };
