// service_state.js: the automatic snapshot of a service's fields.
//
// A restore preserves what code can observe: types, order and shared objects.
'use strict';

const { Encoded, Pairs, encode, float, isPlainObject, isText } = require('./service_wire.js');

const TAG = { MAP: 1, SET: 2, UNDEFINED: 3, UTF16: 4, BIGINT: 5, SHARED: 8, REFERENCE: 9 };

const tag = (number) => new Encoded(Buffer.of(0xd4, 0, number));

/** The values inside an object. Throws if a snapshot cannot hold the object. */
function childrenOf(value) {
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Array.prototype && Object.keys(value).length === value.length) return value;
  if (prototype === Map.prototype) return [...value].flat();
  if (prototype === Set.prototype) return [...value];
  if (prototype === Object.prototype) return Object.entries(value).flat();
  if (prototype === Buffer.prototype) return [];
  throw new TypeError(`a snapshot cannot hold this ${value.constructor?.name ?? 'object'}: use ` +
    'plain objects, dense arrays, Map, Set and Buffer, or define writeSnapshot and readSnapshot');
}

class StateWriter {
  #shared = new Set();
  #numbers = new Map();
  sharedCount = 0; // occurrences written so far

  constructor(roots) {
    const seen = new Set();
    const visit = (value) => {
      if (typeof value !== 'object' || value === null) return;
      if (seen.has(value)) {
        this.#shared.add(value);
      } else {
        seen.add(value);
        childrenOf(value).forEach(visit);
      }
    };
    roots.forEach(visit);
  }

  value(value) {
    if (value === undefined) return [tag(TAG.UNDEFINED)];
    if (Object.is(value, -0)) return float(value);
    if (value === null || isText(value) || ['boolean', 'number'].includes(typeof value)) {
      return value;
    }
    if (typeof value === 'string') return [tag(TAG.UTF16), Buffer.from(value, 'utf16le')];
    if (typeof value === 'bigint') return [tag(TAG.BIGINT), String(value)];
    if (!this.#shared.has(value)) return this.#object(value);
    this.sharedCount++;
    if (this.#numbers.has(value)) return [tag(TAG.REFERENCE), this.#numbers.get(value)];
    this.#numbers.set(value, this.#numbers.size);
    return [tag(TAG.SHARED), this.#object(value)];
  }

  #object(value) {
    const items = childrenOf(value).map((item) => this.value(item));
    if (value instanceof Map) return [tag(TAG.MAP), new Pairs(items)];
    if (value instanceof Set) return [tag(TAG.SET), items];
    if (isPlainObject(value)) return new Pairs(items);
    return Buffer.isBuffer(value) ? value : items;
  }
}

function encodeFields(state) {
  const writer = new StateWriter(Object.values(state));
  return Object.keys(state).sort().map((name) => {
    const before = writer.sharedCount;
    const value = writer.value(state[name]);
    return { name, value, bytes: encode(value), hasShared: writer.sharedCount > before };
  });
}

/** The fields that differ from those of a new instance. */
function changedFields(state, initial) {
  const unchanged = encodeFields(initial);
  return new Map(encodeFields(state)
    .filter(({ bytes, hasShared }, i) => hasShared || !bytes.equals(unchanged[i].bytes))
    .map(({ name, value }) => [name, value]));
}

class StateReader {
  #shared = [];

  /** A container is numbered before it is filled, because it may contain itself. */
  value(parsed, isShared = false) {
    const fill = (container, items, add) => {
      if (isShared) this.#shared.push(container);
      for (const item of items) add(container, item);
      return container;
    };
    if (Buffer.isBuffer(parsed)) return fill(Buffer.from(parsed), []);
    if (parsed instanceof Pairs) { // not by assignment, which treats __proto__ specially
      return fill({}, parsed, (object, [key, item]) => Object.defineProperty(object,
        this.value(key),
        { value: this.value(item), writable: true, enumerable: true, configurable: true }));
    }
    if (!Array.isArray(parsed)) return parsed;
    const [first, content] = parsed;
    switch (first instanceof Encoded && first.bytes[2]) {
      case false: return fill([], parsed, (array, item) => array.push(this.value(item)));
      case TAG.MAP: return fill(new Map(), content,
        (map, [key, item]) => map.set(this.value(key), this.value(item)));
      case TAG.SET: return fill(new Set(), content, (set, item) => set.add(this.value(item)));
      case TAG.UNDEFINED: return undefined;
      case TAG.UTF16: return content.toString('utf16le');
      case TAG.BIGINT: return BigInt(content);
      case TAG.SHARED: return this.value(content, true);
      case TAG.REFERENCE: return this.#shared[content];
      default: throw new RangeError('the snapshot has an unknown tag');
    }
  }
}

function restoreFields(state, fields) {
  if (!(fields instanceof Pairs)) throw new TypeError('the snapshot needs a readSnapshot method');
  const reader = new StateReader();
  for (const [name, value] of fields) {
    if (!Object.hasOwn(state, name)) throw new TypeError(`this build has no field '${name}'`);
    state[name] = reader.value(value);
  }
}

module.exports = { changedFields, restoreFields };
