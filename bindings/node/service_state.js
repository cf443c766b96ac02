// service_state.js: the automatic snapshot of a service's fields.
//
// A restore preserves what code can observe: types, order, shared objects and constants.
'use strict';

const { inspect, isDeepStrictEqual, types } = require('node:util');
const { aliasWarnings } = require('./service_aliases.js');
const { Constants, childrenOf, dataOf, hasOnlyChildren, isFrozenConstant, isObject, kindOf, lockOf,
  noteFreezing } = require('./service_objects.js');
const { privateFieldsOf, variablesOf } = require('./service_scope.js');
const { Encoded, Pairs, STATE_DEPTH_MAX, encode, float, isText, parse } = require('./msgpack.js');

const TAG = { MAP: 1, SET: 2, UNDEFINED: 3, UTF16: 4, BIGINT: 5, DATE: 6, DERIVED: 7, SHARED: 8,
  REFERENCE: 9 };
const LOCKS = ['freeze', 'seal', 'preventExtensions'];
// In a snapshot whose fields are not the constructor's: [its fields, the constructor's fields].
const FIELD_LISTS = '#fields';
const WHOLE = { depth: 16, maxArrayLength: null, maxStringLength: null, customInspect: false };

const tag = (number) => new Encoded(Buffer.of(0xd4, 0, number));

function refusal(what, advice) {
  return new TypeError(`a snapshot cannot hold ${what}: ${advice}, or define writeSnapshot and ` +
    'readSnapshot');
}

function inField(name, action) {
  try {
    return action();
  } catch (error) {
    throw new TypeError(`cannot snapshot the field '${name}': ${error.message}`);
  }
}

/** Throws unless a restore gives an equivalent object. */
function check(value, kind) {
  if (!kind) {
    const name = types.isProxy(value) ? 'Proxy' : value.constructor?.name || 'object';
    throw refusal(`this ${name}`, 'use plain objects, arrays, Map, Set, Date and Buffer');
  }
  if (!hasOnlyChildren(value, kind)) {
    throw refusal(`this ${kind}`, 'remove its holes, getters, symbol keys and other special or ' +
      'extra properties');
  }
  if (isFrozenConstant(value)) {
    throw refusal('this frozen constant, because === would fail on its copy', 'use it by name in ' +
      "the service's class and never change its content, or store a string");
  }
}

class StateWriter {
  #constants;
  #isForDigest;
  #shared = new Set();
  #names = new Map(); // of the constants in the state
  #numbers = new Map();
  #sharedCount = 0; // occurrences written so far

  /** A digest ignores constants and locks, which a snapshot of release 0.4 has lost. */
  constructor(fields, constants, isForDigest) {
    this.#constants = constants;
    this.#isForDigest = isForDigest;
    const seen = new Set();
    const buffers = [];
    for (const [name, value] of fields) {
      inField(name, () => this.#visit(value, seen, (buffer) => buffers.push([name, buffer])));
    }
    refuseOverlaps(buffers);
  }

  #visit(value, seen, addBuffer) {
    if (typeof value === 'symbol') throw refusal('a symbol', 'use a string');
    if (!isObject(value)) return;
    if (seen.has(value)) {
      this.#shared.add(value);
      return;
    }
    seen.add(value);
    const kind = kindOf(value);
    const name = this.#constants.nameOf(value);
    if (name === undefined) check(value, kind);
    else this.#names.set(value, name);
    if (kind === 'buffer' && name === undefined) addBuffer(value);
    for (const child of this.#children(value, kind)) this.#visit(child, seen, addBuffer);
  }

  #children(value, kind) {
    return childrenOf(value, kind, this.#names.has(value) ? dataOf : Object.entries);
  }

  /** A field is omitted if its bytes are `initial`, unless it holds a shared object. */
  field(name, value, initial) {
    const [sharedBefore, numbersBefore] = [this.#sharedCount, this.#numbers.size];
    // Two arrays stand for the header, which counts towards the depth.
    const bytes = inField(name, () => encode([[this.#value(value)]]).subarray(2));
    const hasShared = this.#sharedCount > sharedBefore;
    const isOmitted = !hasShared && initial?.equals(bytes);
    if (isOmitted && this.#numbers.size > numbersBefore) {
      for (const key of [...this.#numbers.keys()].slice(numbersBefore)) this.#numbers.delete(key);
    }
    return { bytes, hasShared, isOmitted };
  }

  #value(value) {
    if (value === undefined) return [tag(TAG.UNDEFINED)];
    if (Object.is(value, -0)) return float(value);
    if (value === null || isText(value) || ['boolean', 'number'].includes(typeof value)) {
      return value;
    }
    if (typeof value === 'string') return [tag(TAG.UTF16), Buffer.from(value, 'utf16le')];
    if (typeof value === 'bigint') return [tag(TAG.BIGINT), String(value)];
    const [lock, name] = [lockOf(value), this.#names.get(value)];
    const notes = !this.#isForDigest && (lock || name) ? [lock, name] : [];
    if (this.#shared.has(value)) this.#sharedCount++;
    else if (notes.length === 0) return this.#object(value);
    if (this.#numbers.has(value)) return [tag(TAG.REFERENCE), this.#numbers.get(value)];
    this.#numbers.set(value, this.#numbers.size);
    return [tag(TAG.SHARED), this.#object(value), ...notes];
  }

  #object(value) {
    const kind = kindOf(value);
    const items = Array.from(this.#children(value, kind), (item) => this.#value(item));
    switch (kind) {
      case 'map': return [tag(TAG.MAP), new Pairs(items)];
      case 'set': return [tag(TAG.SET), items];
      case 'date': return [tag(TAG.DATE), items[0]];
      case 'derived': return [tag(TAG.DERIVED), items[0], new Pairs(items.slice(1))];
      case 'object': return new Pairs(items);
      default: return kind === 'buffer' ? value : items;
    }
  }
}

/** Takes [field, Buffer] pairs. A restore would separate two views of the same bytes. */
function refuseOverlaps(buffers) {
  const ends = new Map();
  for (const [name, view] of buffers.sort((a, b) => a[1].byteOffset - b[1].byteOffset)) {
    if (view.length === 0) continue;
    if (view.byteOffset < ends.get(view.buffer)) {
      inField(name, () => { throw refusal('two Buffers that overlap', 'store a copy'); });
    }
    ends.set(view.buffer, view.byteOffset + view.length);
  }
}

class StateReader {
  #constants;
  #shared = [];

  constructor(constants) {
    this.#constants = constants;
  }

  /** A container is numbered before it is filled, because it may contain itself. */
  value(parsed, isShared = false) {
    const fill = (container, items, add) => {
      if (isShared) this.#shared.push(container);
      for (const item of items) add(container, item);
      return container;
    };
    if (Buffer.isBuffer(parsed)) return fill(Buffer.from(parsed), []);
    if (parsed instanceof Pairs) return this.#define(fill({}, []), parsed);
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
      case TAG.DATE: return fill(new Date(content), []);
      case TAG.DERIVED:
        return this.#define(Object.setPrototypeOf(fill({}, []), this.value(content)), parsed[2]);
      case TAG.SHARED: return this.#numbered(content, parsed[2], parsed[3]);
      case TAG.REFERENCE: return this.#shared[content];
      default: throw new RangeError('the snapshot has an unknown tag');
    }
  }

  /** Not by assignment, which treats __proto__ specially. */
  #define(object, entries) {
    for (const [key, item] of entries) {
      Object.defineProperty(object, this.value(key),
        { value: this.value(item), writable: true, enumerable: true, configurable: true });
    }
    return object;
  }

  #numbered(content, lock, name) {
    const number = this.#shared.length;
    const copy = this.value(content, true);
    if (LOCKS.includes(lock)) Object[lock](copy);
    if (name) this.#shared[number] = this.#constants.resolve(name, copy);
    return this.#shared[number];
  }
}

/** Repeats on a new instance what commands have done to the set and the order of its fields. */
function rearrange(state, names, declared) {
  const initial = new Map(Object.entries(state));
  for (const name of [...declared, ...names]) delete state[name];
  for (const name of names) {
    if (initial.has(name) || !declared.includes(name)) state[name] = initial.get(name);
  }
}

/** Creates, saves and restores the instances of one class. */
class StateCodec {
  #Class;
  #prototype;
  #weakCollections;
  #constants;
  #initial; // the bytes of each field, before any command could change a shared default
  #spare; // an instance that gets no commands
  #sharedFields = new Set(); // its fields that have changed anyway
  #declared; // the fields that the constructor creates
  #initialHidden = new WeakMap();
  #inheritedCount = Object.keys(Object.prototype).length;

  constructor(Class) {
    noteFreezing();
    this.#Class = Class;
    const [sample, variables] = [new Class(), variablesOf(Class)];
    this.#weakCollections = variables.filter(([, x]) => types.isWeakMap(x) || types.isWeakSet(x));
    this.#constants = new Constants(variables, sample, new Class());
    this.#initial = this.#defaultsOf(sample);
    this.#spare = sample;
    this.#declared = Object.keys(sample);
    this.#prototype = Object.getPrototypeOf(sample);
  }

  /** Call it before create(), because a constructor may assign variables of its module. */
  aliasWarnings() {
    try {
      return aliasWarnings(this.#Class,
        (state) => [...this.#hiddenFields(state), ...variablesOf(this.#Class)]);
    } catch (error) { // an exotic object must not halt the service
      return [`cannot check the private fields: ${error}. Make sure that they do not capture an ` +
        'object in the state'];
    }
  }

  /** Reports each field once whose initial value is shared, and has changed. */
  newWarnings() {
    const now = this.#defaultsOf(this.#spare);
    return [...this.#initial].flatMap(([name, bytes]) => {
      if (this.#sharedFields.has(name) || now.get(name)?.equals(bytes)) return [];
      this.#sharedFields.add(name);
      return `the initial value of the field '${name}' is shared, and has changed. A restore ` +
        'from a snapshot sets only the field, so other references to that value are stale on a ' +
        'restored replica. Copy the value in the constructor';
    });
  }

  create() {
    const state = new this.#Class();
    this.#initialHidden.set(state, this.#hidden(state));
    return state;
  }

  /** The bytes of each field of a new instance that a snapshot may omit. */
  #defaultsOf(fresh) {
    try {
      const writer = new StateWriter(Object.entries(fresh), this.#constants);
      return new Map(Object.entries(fresh).flatMap(([name, value]) => {
        const { bytes, hasShared } = writer.field(name, value);
        return hasShared ? [] : [[name, bytes]];
      }));
    } catch {
      return new Map(); // encode() names the value, unless a command has replaced it by then
    }
  }

  /** The [name, value] of what a restore loses. Compilers turn #fields into WeakMaps. */
  #hiddenFields(owner) {
    const keys = Reflect.ownKeys(owner).filter((key) => typeof key === 'symbol' ||
      !Object.prototype.propertyIsEnumerable.call(owner, key));
    return [...privateFieldsOf(owner),
      ...keys.map((key) => [String(key), Object.getOwnPropertyDescriptor(owner, key).value]),
      ...this.#weakCollections.map(([name, all]) => [name, all.get?.(owner) ?? all.has(owner)])];
  }

  /** The hidden fields with printed values. */
  #hidden(owner, depth = 2) {
    const fields = this.#hiddenFields(owner);
    const isInstance = (value) => typeof value === 'object' && value !== null && !kindOf(value);
    return fields.map(([name, value]) => [name, inspect(value, WHOLE) +
      (depth > 1 && isInstance(value) ? this.#hidden(value, depth - 1) : '')]);
  }

  #refuseHiddenChanges(state) {
    if (Object.getPrototypeOf(state) !== this.#prototype) {
      inField('__proto__', () => { throw refusal('another prototype', 'use a Map'); });
    }
    if (Object.keys(Object.prototype).length > this.#inheritedCount) {
      inField('__proto__', () => {
        throw refusal('what a command has added to Object.prototype', 'use a Map');
      });
    }
    const before = this.#initialHidden.get(state);
    const changed = this.#hidden(state).find(([, text], i) => text !== before[i]?.[1]);
    if (changed) {
      inField(changed[0], () => { throw refusal('a private field', 'make it a public one'); });
    }
  }

  /** The map of fields. A digest covers all of them, so that it does not depend on defaults. */
  encode(state, isForDigest = false) {
    this.#refuseHiddenChanges(state);
    const fields = Object.keys(state).sort().map((name) => [name, state[name]]);
    const writer = new StateWriter(fields, this.#constants, isForDigest);
    const [written, omitted] = [new Map(), new Map()];
    for (const [name, value] of fields) {
      const initial = isForDigest ? undefined : this.#initial.get(name);
      const { bytes, isOmitted } = writer.field(name, value, initial);
      (isOmitted ? omitted : written).set(name, bytes);
    }
    const [firstDeclared] = Object.keys(state);
    if (written.size === 0 && firstDeclared) written.set(firstDeclared, omitted.get(firstDeclared));
    const items = [...written].flatMap(([name, bytes]) => [name, new Encoded(bytes)]);
    // TypeScript creates an optional field when it is first assigned.
    if (!isForDigest && !isDeepStrictEqual(Object.keys(state), this.#declared)) {
      items.push(FIELD_LISTS, [Object.keys(state), this.#declared]);
    }
    // The defaults go under a repeated key, which release 0.4 skips.
    return new Pairs(omitted.size > 0 ? [items[0], encode(omitted), ...items] : items);
  }

  decode(fields) {
    if (!(fields instanceof Pairs)) throw new TypeError('the snapshot needs a readSnapshot method');
    const state = this.create();
    const { items } = fields;
    const defaults = new Map(items.length > 2 && items[0] === items[2] ? parse(items[1]) : []);
    const own = this.#defaultsOf(state);
    const stored = new Map(fields);
    if (stored.has(FIELD_LISTS)) rearrange(state, ...stored.get(FIELD_LISTS));
    stored.delete(FIELD_LISTS);
    for (const [name, bytes] of defaults) {
      if (Object.hasOwn(state, name) && !own.get(name)?.equals(bytes)) {
        state[name] = new StateReader(this.#constants).value(parse(bytes, STATE_DEPTH_MAX));
      }
    }
    const reader = new StateReader(this.#constants);
    for (const [name, value] of stored) {
      if (defaults.has(name)) continue;
      if (!Object.hasOwn(state, name)) throw new TypeError(`this build has no field '${name}'`);
      state[name] = reader.value(value);
    }
    return state;
  }
}

module.exports = { StateCodec };
