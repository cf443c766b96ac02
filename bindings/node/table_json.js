// table_json.js: JSON values whose numbers survive, which JSON.parse() would round.
'use strict';

const { inspect, isDeepStrictEqual } = require('node:util');
const { isPlainObject } = require('./msgpack.js');

const LONG_ARRAY_ITEMS = 64;

const numerals = new WeakMap(); // Number object -> the digits that it stands for
const originals = new WeakMap(); // object or array -> the text that it was parsed from

/** The significant digits and the exponent: equal for numerals of equal magnitude. */
function magnitudeOf(numeral) {
  const [, whole = '', fraction = '', exponent = 0] =
    /(\d+)\.?(\d*)(?:e(.+))?/i.exec(numeral) ?? [];
  const digits = (whole + fraction).replace(/^0+/, '');
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return digits && `${digits.slice(0, end)}e${Number(exponent) + digits.length - fraction.length}`;
}

function numberOf(numeral) {
  const number = Number(numeral);
  if (/^-?\d+$/.test(numeral)) return Number.isSafeInteger(number) ? number : BigInt(numeral);
  if (magnitudeOf(numeral) === magnitudeOf(String(number))) return number;
  const boxed = Object(number);
  numerals.set(boxed, numeral);
  return boxed;
}

const parseNumbers = (text) => JSON.parse(text,
  (_, value, { source }) => (typeof value === 'number' ? numberOf(source) : value));

function parseJson(text) {
  const value = parseNumbers(text);
  if (typeof value === 'object' && value !== null) originals.set(value, text);
  return value;
}

/** Refuses `map[key] = x` and `array[-1] = x`. A subclass or a RegExp match has own properties. */
function checkNoProperties(container) {
  if (![Array, Map, Set].includes(container.constructor)) return;
  // This finds other properties without making a string of each index.
  if (Array.isArray(container) && container.length > LONG_ARRAY_ITEMS &&
      isDeepStrictEqual(container, Array.prototype.slice.call(container))) return;
  const last = Object.keys(container).at(-1); // indexes come first
  if (last === undefined) return;
  if (Array.isArray(container)) {
    const isMatch = 'index' in container && 'input' in container;
    if (isMatch || last === String(last >>> 0)) return;
  }
  const { name } = container.constructor;
  throw new TypeError(`the property ${inspect(last)} of this ${name} is not an item, and would ` +
    `be lost. Use ${{ Array: 'push()', Map: 'get() and set()', Set: 'add()' }[name]}`);
}

function textOf(value) {
  if (typeof value === 'bigint') return String(value);
  if (Object.is(value, -0)) return '-0';
  if (value === null || Number.isFinite(value) || ['string', 'boolean'].includes(typeof value)) {
    return JSON.stringify(value);
  }
  if (numerals.has(value)) return numerals.get(value);
  if (Array.isArray(value)) {
    checkNoProperties(value);
    return `[${Array.from(value, textOf).join()}]`;
  }
  if (!isPlainObject(value) && (value === undefined || Object.getPrototypeOf(value) !== null)) {
    throw new TypeError(`${inspect(value, { depth: 0 })} is not a JSON value`);
  }
  return `{${Object.entries(value).filter(([, item]) => item !== undefined)
    .map(([key, item]) => `${JSON.stringify(key)}:${textOf(item)}`).join()}}`;
}

/** An unchanged value keeps its text, with the order of its keys and numerals such as 1.0. */
function stringifyJson(value) {
  const [text, original] = [textOf(value), originals.get(value)];
  return original && original !== text && textOf(parseNumbers(original)) === text ? original : text;
}

module.exports = { checkNoProperties, parseJson, stringifyJson };
