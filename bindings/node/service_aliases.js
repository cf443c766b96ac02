// service_aliases.js: finds unstored references to objects that a restore replaces.
//
// Filling those objects in place would be no cure: a snapshot does not say whether a command has
// changed the object that the constructor made, or has put another one in its place.
'use strict';

const { types } = require('node:util');
const { childrenOf, dataOf, isObject, kindOf, lockOf } = require('./service_objects.js');
const { internalsOf } = require('./service_scope.js');

/** Maps each object in the state that a command can change to the name of its field. */
function mutableObjectsOf(state) {
  const fields = new Map(dataOf(state).map(([name, value]) => [value, name]));
  for (const [value, name] of fields) {
    for (const child of childrenOf(value, kindOf(value))) {
      if (isObject(child) && !fields.has(child)) fields.set(child, name);
    }
  }
  const isFixed = (value) =>
    ['object', 'array', 'derived'].includes(kindOf(value)) && lockOf(value) === 'freeze';
  return new Map([...fields].filter(([value]) => kindOf(value) && !isFixed(value)));
}

/** All that an object refers to, in the same order for two objects that were made alike. */
function referencesOf(value) {
  if (types.isProxy(value)) return internalsOf(value);
  const kind = kindOf(value);
  const properties = Reflect.ownKeys(value)
    .flatMap((key) => Object.values(Object.getOwnPropertyDescriptor(value, key)));
  return [...properties, ...(kind ? childrenOf(value, kind) : internalsOf(value))];
}

const overlap = (a, b) => a.buffer === b.buffer &&
  a.byteOffset < b.byteOffset + b.byteLength && b.byteOffset < a.byteOffset + a.byteLength;

/** The name of a field whose content `root` reaches, other than through the instance. */
function fieldReached(root, twinRoot, state, stored) {
  const twins = new Map([[root, twinRoot]]);
  for (const [value, twin] of twins) {
    // What two instances have in common belongs to a module, and could lead to the whole heap.
    if (value === twin || value === state || !isObject(value) || !isObject(twin)) continue;
    if (stored.has(value)) return stored.get(value);
    if (ArrayBuffer.isView(value)) {
      for (const [other, name] of stored) {
        if (Buffer.isBuffer(other) && overlap(value, other)) return name;
      }
      continue;
    }
    const others = referencesOf(twin);
    referencesOf(value).forEach((part, i) => {
      if (isObject(part) && !twins.has(part)) twins.set(part, others[i]);
    });
  }
  return undefined;
}

/** `unstoredOf` lists the [name, value] of the hidden fields and variables of a new instance. */
function aliasWarnings(Class, unstoredOf) {
  const ofTwin = unstoredOf(new Class());
  const state = new Class();
  const stored = mutableObjectsOf(state);
  return new Set(unstoredOf(state).flatMap(([name, value], i) => {
    const field = fieldReached(value, ofTwin[i]?.[1], state, stored);
    return field === undefined ? [] : `'${name}' refers to an object in the field '${field}', ` +
      'which a restore from a snapshot replaces, so it is stale on a restored replica. Read ' +
      `this.${field} at each use, or keep a copy`;
  }));
}

module.exports = { aliasWarnings };
