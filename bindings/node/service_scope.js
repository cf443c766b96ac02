// service_scope.js: what a class keeps outside its public fields, read through V8's inspector.
//
// JavaScript has no reflection for private fields or closures. The session stays in this thread
// and opens no port.
'use strict';

const SLOT = 'globalThis[Symbol.for("raftcs.inspected")]';
const slot = Symbol.for('raftcs.inspected');

/** Calls `read` with the inspector's view of an object, and a function that fetches its values. */
function inspected(object, read) {
  const { Session } = require('node:inspector'); // a client may run where there is none
  const session = new Session();
  const post = (method, parameters) => {
    let outcome; // a session in the same thread answers at once
    session.post(`Runtime.${method}`, parameters, (...given) => { outcome = given; });
    if (outcome[0]) throw outcome[0];
    return outcome[1];
  };
  session.connect();
  try {
    globalThis[slot] = object;
    const { objectId } = post('evaluate', { expression: SLOT }).result;
    const fetch = (remote) => {
      post('callFunctionOn',
        { objectId, functionDeclaration: `(value) => { ${SLOT} = value; }`, arguments: [remote] });
      return globalThis[slot];
    };
    return read(post('getProperties', { objectId, ownProperties: true }), fetch);
  } finally {
    delete globalThis[slot];
    session.disconnect();
  }
}

/** The [name, value] of each #private field of an object. */
function privateFieldsOf(object) {
  return inspected(object, ({ privateProperties = [] }, fetch) => privateProperties
    .filter(({ value }) => value).map(({ name, value }) => [name, fetch(value)]));
}

/** The objects in an object's private fields and internal slots, such as a closure's scopes. */
function internalsOf(object) {
  return inspected(object, ({ privateProperties = [], internalProperties = [] }, fetch) =>
    [...privateProperties, ...internalProperties].filter(({ value }) => value?.objectId)
      .map(({ value }) => fetch(value)));
}

/** The [name, value] of a class, its base classes, and the variables around them. */
function variablesOf(Class) {
  if (typeof Class !== 'function' || Class === Function.prototype) return [];
  const scopes = inspected(Class, ({ internalProperties = [] }, fetch) => internalProperties
    .filter(({ name }) => name === '[[Scopes]]').flatMap(({ value }) => Array.from(fetch(value))));
  const variables = scopes.filter(({ description }) => description !== 'Global')
    .flatMap(({ object }) => Object.entries(object));
  return [...variables, [Class.name, Class], ...variablesOf(Object.getPrototypeOf(Class))];
}

module.exports = { internalsOf, privateFieldsOf, variablesOf };
