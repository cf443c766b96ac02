// service_objects.js: which objects a snapshot can hold, and which of them are constants.
'use strict';

const { types } = require('node:util');

const KINDS = new Map([[Array.prototype, 'array'], [Map.prototype, 'map'], [Set.prototype, 'set'],
  [Object.prototype, 'object'], [Buffer.prototype, 'buffer'], [Date.prototype, 'date']]);
const BUILT_INS = { array: Array.isArray, map: types.isMap, set: types.isSet,
  buffer: types.isUint8Array, date: types.isDate };

const isObject = (value) => value !== null && ['object', 'function'].includes(typeof value);

/**
 * Undefined if a snapshot cannot hold the value. The prototype of a 'derived' object is null or
 * data, as after an assignment to the key __proto__.
 */
function kindOf(value) {
  if (typeof value !== 'object' || value === null || types.isProxy(value)) return undefined;
  const prototype = Object.getPrototypeOf(value);
  const kind = KINDS.get(prototype);
  if (kind) return (BUILT_INS[kind]?.(value) ?? !Array.isArray(value)) ? kind : undefined;
  if (Object.values(BUILT_INS).some((isBuiltIn) => isBuiltIn(value))) return undefined;
  if (prototype === null) return 'derived';
  const isClass = Object.hasOwn(prototype, 'constructor') && !Object.keys(prototype)
    .includes('constructor');
  return !isClass && kindOf(prototype) ? 'derived' : undefined;
}

/** The enumerable properties that have a value. It calls no getter. */
function dataOf(object) {
  return Object.keys(object).map((key) => [key, Object.getOwnPropertyDescriptor(object, key)])
    .filter(([, property]) => 'value' in property).map(([key, { value }]) => [key, value]);
}

/** The values inside an object; keys and values alternate. */
function childrenOf(value, kind, entriesOf = dataOf) {
  switch (kind) {
    case 'array': return value;
    case 'map': return [...value].flat();
    case 'set': return [...value];
    case 'object': return entriesOf(value).flat();
    case 'derived': return [Object.getPrototypeOf(value), ...entriesOf(value).flat()];
    case 'date': return [value.getTime()];
    default: return [];
  }
}

/** The name of the function of Object that has locked the object, or null. */
function lockOf(value) {
  if (Object.isExtensible(value)) return null;
  if (Object.isFrozen(value)) return 'freeze';
  return Object.isSealed(value) ? 'seal' : 'preventExtensions';
}

/** Whether the object has no properties beyond those that childrenOf() lists. */
function hasOnlyChildren(value, kind) {
  if (kind === 'buffer') return true;
  const keys = Reflect.ownKeys(value);
  if (kind === 'array') return keys.length === value.length + 1 && keys.at(-1) === 'length';
  if (kind !== 'object' && kind !== 'derived') return keys.length === 0;
  const lock = lockOf(value);
  return keys.every((key) => {
    const property = Object.getOwnPropertyDescriptor(value, key);
    return typeof key === 'string' && property.enumerable &&
      property.writable === (lock !== 'freeze') &&
      property.configurable === (lock !== 'freeze' && lock !== 'seal');
  });
}

const frozenByService = new WeakSet();
const { freeze } = Object;

function freezeAndNote(value) {
  if (isObject(value) && !Object.isFrozen(value)) frozenByService.add(value);
  return freeze(value);
}

/**
 * From now on, distinguishes frozen data, which a copy can replace, from the frozen constants of
 * modules. An instance has a process or worker of its own, so no other code sees this.
 */
function noteFreezing() {
  Object.freeze = freezeAndNote;
}

function isFrozenConstant(value) {
  return lockOf(value) === 'freeze' && !frozenByService.has(value);
}

function contentOf(value) {
  const kind = kindOf(value);
  return [kind, ...(kind === 'buffer' ? [value.toString('latin1')] : childrenOf(value, kind))];
}

const areSame = (a, b) => a.length === b.length && a.every((item, i) => Object.is(item, b[i]));

/** Maps the data in these [name, value] pairs, at any depth, to names. */
function namesOfData(roots) {
  const names = new Map();
  const pending = [...roots];
  for (const [name, value] of pending) {
    const kind = kindOf(value);
    if (names.has(value) || !(kind || (typeof value === 'function' && !types.isProxy(value)))) {
      continue;
    }
    names.set(value, name);
    const parts = ['map', 'set', 'buffer'].includes(kind) ?
      childrenOf(value, kind).entries() : dataOf(value);
    for (const [key, part] of parts) if (isObject(part)) pending.push([`${name}.${key}`, part]);
  }
  return names;
}

/** The objects that exist before any command, and that code may therefore compare with ===. */
class Constants {
  #named = new Map();
  #originals = new Map();

  /** What two new instances have in common comes from a module too. */
  constructor(variables, instance, otherInstance) {
    const fieldsOf = (owner) => namesOfData(dataOf(owner).map(([key, x]) => [`this.${key}`, x]));
    const ofOther = fieldsOf(otherInstance);
    const common = [...fieldsOf(instance)].filter(([value]) => ofOther.has(value));
    for (const [value, name] of [...namesOfData(variables), ...common]) {
      if (!kindOf(value) || this.#originals.has(value) || this.#named.has(name)) continue;
      this.#named.set(name, value);
      this.#originals.set(value, { name, content: contentOf(value) });
    }
  }

  /** Undefined unless the value is a constant that no command has changed. */
  nameOf(value) {
    const original = this.#originals.get(value);
    if (!original) return undefined;
    const parts = new Set([value]);
    for (const part of parts) {
      const content = this.#originals.get(part)?.content;
      if (!content || !areSame(content, contentOf(part))) return undefined;
      for (const item of content) if (isObject(item)) parts.add(item);
    }
    return original.name;
  }

  /** The constant that a restored copy stands for, or the copy if its content has changed. */
  resolve(name, copy) {
    const content = contentOf(copy);
    const isEqual = (constant) => areSame(content, contentOf(constant));
    const named = this.#named.get(name);
    if (named && isEqual(named)) return named;
    if (!Object.isFrozen(copy)) return copy;
    const renamed = [...this.#named.values()].filter((x) => isFrozenConstant(x) && isEqual(x));
    return renamed.length === 1 ? renamed[0] : copy;
  }
}

module.exports = { Constants, childrenOf, dataOf, hasOnlyChildren, isFrozenConstant, isObject,
  kindOf, lockOf, noteFreezing };
