// table_constants.js: fails a call that changes a built-in container in a field of its service.
//
// Sloppy-mode code ignores an assignment to a frozen object. A Proxy would see it, but would break
// structuredClone() and ===. So small objects and arrays stay as they are, and a call that reads
// their field compares them afterwards. Larger ones are frozen, which costs a call nothing.
'use strict';

const { isModuleNamespaceObject, isProxy } = require('node:util').types;

const COMPARED_ITEMS_MAX = 1000;
const CACHE_NAME = /(^cache|_cache|Cache)$/;
const MUTATORS = new Map([[Map.prototype, ['set', 'delete', 'clear']],
  [Set.prototype, ['add', 'delete', 'clear']]]);
const ADVICE = "Keep state in a table, or end the name of a cache in 'Cache'";

const constants = new WeakSet();
let callDepth = 0;

const isConstant = (value) => constants.has(value);

/** An object with a method or an accessor may be a module, or belong to a library. */
function isContainer(value) {
  if (typeof value !== 'object' || value === null || isProxy(value)) return false;
  const prototype = Object.getPrototypeOf(value);
  if (prototype === Array.prototype || MUTATORS.has(prototype)) return true;
  if (prototype !== Object.prototype && prototype !== null) return false;
  return !isModuleNamespaceObject(value) && Reflect.ownKeys(value).every((key) => {
    const property = Object.getOwnPropertyDescriptor(value, key);
    return 'value' in property && typeof property.value !== 'function';
  });
}

const constantFieldsOf = (instance) =>
  Object.entries(instance).filter(([name, value]) => !CACHE_NAME.test(name) && isContainer(value));

/** The lines for raftcs-plugin-check. */
const findingsOf = (instance) => constantFieldsOf(instance).map(([name]) =>
  `the field '${name}' is a constant, so a call that changes it fails. ${ADVICE}`);

function refuseChange(name) {
  throw new TypeError(`cannot change the field '${name}': it is not replicated, so the change ` +
    `would be lost at the next deployment or failover. ${ADVICE}`);
}

/** The container and those within it. */
function containersIn(root, caches) {
  const found = new Set(caches.includes(root) ? [] : [root]);
  for (const each of found) {
    const items = each instanceof Map || each instanceof Set ? [...each.keys(), ...each.values()]
      : Object.values(each);
    for (const item of items) if (isContainer(item) && !caches.includes(item)) found.add(item);
  }
  return [...found];
}

/** Object.freeze() does not protect the items of a Map or a Set. */
function guardMutators(container, name) {
  const prototype = Object.getPrototypeOf(container);
  for (const method of MUTATORS.get(prototype) ?? []) {
    Reflect.defineProperty(container, method, { value(...args) {
      return callDepth > 0 ? refuseChange(name) : prototype[method].apply(this, args);
    } });
  }
}

const contentOf = (container) => ({ container, length: container.length,
  keys: Object.keys(container), values: Object.values(container) });

const isSame = (a, b) => a.length === b.length && a.every((item, i) => Object.is(item, b[i]));

/** Returns whether there was a change to undo. */
function restore({ container, length, keys, values }) {
  const now = contentOf(container);
  if (Object.is(length, now.length) && isSame(keys, now.keys) && isSame(values, now.values)) {
    return false;
  }
  for (const key of now.keys) Reflect.deleteProperty(container, key);
  keys.forEach((key, i) => Reflect.set(container, key, values[i]));
  if (Array.isArray(container)) Reflect.set(container, 'length', length);
  return true;
}

/** The containers in the fields of one instance. */
class Constants {
  #compared = new Map(); // by the name of their field
  #saved; // the same for the fields that the running call has read, as from contentOf()

  constructor(instance) {
    const caches = Object.keys(instance).filter((x) => CACHE_NAME.test(x)).map((x) => instance[x]);
    for (const [name, value] of constantFieldsOf(instance)) {
      const containers = containersIn(value, caches);
      let items = 0;
      for (const each of containers) {
        if (!isConstant(each)) guardMutators(each, name);
        constants.add(each);
        if (items <= COMPARED_ITEMS_MAX) items += Object.values(each).length;
      }
      if (items <= COMPARED_ITEMS_MAX) this.#compared.set(name, containers);
      else containers.forEach(Object.freeze);
    }
  }

  noteRead(name) {
    if (!this.#saved || !this.#compared.has(name) || this.#saved.has(name)) return;
    this.#saved.set(name, this.#compared.get(name).map(contentOf));
  }

  /** Runs a call. A change takes precedence over what the call throws, such as a refusal. */
  guard(call) {
    this.#saved = this.#compared.size > 0 ? new Map() : undefined;
    callDepth++;
    try {
      call();
    } finally {
      callDepth--;
      // Fields may share a container, so the content that was saved first is restored last.
      const changed = [...this.#saved ?? []].reverse()
        .filter(([, contents]) => contents.filter(restore).length > 0);
      this.#saved = undefined;
      if (changed.length > 0) refuseChange(changed.at(-1)[0]);
    }
  }
}

module.exports = { Constants, findingsOf, isConstant };
