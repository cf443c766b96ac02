// table_constants.js: fails a call that changes a built-in container in a field of its service.
//
// Sloppy-mode code ignores an assignment to a frozen object. A Proxy would see it, but would break
// structuredClone() and ===. So small objects and arrays stay as they are, and a call that reads
// their field compares them afterwards. Larger ones are frozen, which costs a call nothing.
'use strict';

const { isModuleNamespaceObject, isProxy } = require('node:util').types;

const COMPARED_ITEMS_MAX = 1000;
const MUTATORS = new Map([
  [Map.prototype, ['set', 'getOrInsert', 'getOrInsertComputed', 'delete', 'clear']],
  [Set.prototype, ['add', 'delete', 'clear']]]);
const ADVICE = "Keep state in a table, or end the name of a cache in 'Cache'";

const constants = new WeakSet();
let saved; // by each ConstantField that the running call has read, as from contentOf()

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

/** Its own and static fields, without running a getter. */
function fieldsOf(instance) {
  const owners = [instance];
  let Class = Object.getPrototypeOf(instance).constructor;
  for (; Class?.prototype; Class = Object.getPrototypeOf(Class)) owners.push(Class);
  return owners.flatMap((owner) => Object.keys(owner)
    .filter((name) => owner === instance || name !== 'service')
    .map((name) => ({ owner, name, value: Object.getOwnPropertyDescriptor(owner, name).value })));
}

const isCache = ({ name }) => /cache$/i.test(String(name));

const constantFieldsOf = (instance) =>
  fieldsOf(instance).filter((field) => !isCache(field) && isContainer(field.value));

/** The lines for raftcs-plugin-check. */
const findingsOf = (instance) => constantFieldsOf(instance).map(({ name }) =>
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
      return saved ? refuseChange(name) : prototype[method].apply(this, args);
    } });
  }
}

/** Whether comparing them costs a call little. A Map can hold many that have no property. */
function isSmall(containers) {
  let items = 0;
  return containers.every((each) =>
    (items += (Array.isArray(each) ? each : Object.keys(each)).length || 1) <= COMPARED_ITEMS_MAX);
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

/** A field of the service that holds a container. */
class ConstantField {
  #containers;

  constructor(name, containers) {
    this.name = name;
    for (const each of containers) {
      if (!isConstant(each)) guardMutators(each, name);
      constants.add(each);
    }
    this.#containers = isSmall(containers) ? containers : [];
    if (this.#containers.length === 0) containers.forEach(Object.freeze);
  }

  noteRead() {
    if (!saved || this.#containers.length === 0 || saved.has(this)) return;
    saved.set(this, this.#containers.map(contentOf));
    // Code outside of calls has made it large. It may still be writing, so freezing is unsafe.
    if (!isSmall(this.#containers)) this.#containers = [];
  }
}

/** Unlike a field of the instance, it may still be replaced outside of a call. */
function watchStatic(Class, name, value, field) {
  Reflect.defineProperty(Class, name, {
    get() {
      field.noteRead();
      return value;
    },
    set(other) {
      if (saved) refuseChange(name);
      Object.defineProperty(this, name,
        { value: other, writable: true, enumerable: true, configurable: true });
    },
  });
}

/** Returns the instance's own constant fields by name. Their getters must call noteRead(). */
function protectConstants(instance) {
  const caches = fieldsOf(instance).filter(isCache).map(({ value }) => value);
  const own = new Map();
  for (const { owner, name, value } of constantFieldsOf(instance)) {
    const field = new ConstantField(name, containersIn(value, caches));
    if (owner === instance) own.set(name, field);
    else watchStatic(owner, name, value, field);
  }
  return own;
}

/** Runs a call. A change takes precedence over what the call throws, such as a refusal. */
function guardConstants(call) {
  const outer = saved;
  saved = new Map();
  try {
    call();
  } finally {
    // Fields may share a container, so the content that was saved first is restored last.
    const changed = [...saved].reverse()
      .filter(([, contents]) => contents.filter(restore).length > 0);
    saved = outer;
    if (changed.length > 0) refuseChange(changed.at(-1)[0].name);
  }
}

module.exports = { ADVICE, findingsOf, guardConstants, isCache, isConstant, protectConstants };
