// service.test.js: a snapshot preserves what code can observe, or refuses the state.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const { helloOf } = require('../../../bindings/node/service_channel.js');
const { changedFields, restoreFields } = require('../../../bindings/node/service_state.js');
const { definitionOf } = require('../../../bindings/node/service_types.js');
const { encode, parse } = require('../../../bindings/node/service_wire.js');

function restored(state, initial) {
  restoreFields(initial, parse(encode(changedFields(state, initial))));
  return initial;
}

test('types and order survive a restore', () => {
  const value = [new Map([[2, 1], ['2', undefined], [1, null]]), new Set([3, 1]), -0, NaN, 1e300,
    -129, 2 ** 53 - 1, 1n, 2n ** 70n, '\ud800', '\ufffd', Buffer.from('x'),
    JSON.parse('{"z": 1, "__proto__": []}')];
  const copy = restored({ value }, { value: 0 }).value;
  assert.deepEqual(copy, value);
  assert.deepEqual([...copy[0].keys(), ...copy[1]], [2, '2', 1, 3, 1]);
});

test('shared objects stay shared, and separate ones separate', () => {
  const list = [];
  const cycle = { list };
  cycle.self = cycle;
  const copy = restored({ a: list, b: cycle }, { a: [], b: null });
  assert.equal(copy.b.self.list, copy.a);
  const separate = restored({ a: [], b: [] }, { a: list, b: list });
  assert.notEqual(separate.a, separate.b);
});

test('other values are refused', () => {
  for (const value of [new Date(), () => 1, Symbol('x'), new Array(2), new (class {})()]) {
    assert.throws(() => restored({ value }, { value: 0 }), /a snapshot cannot hold/);
  }
});

test('mistakes in a class are refused at the start', () => {
  class Base {
    static service = { id: 'org.test.bad' };
    static commands = { run: {} };
  }
  const refuses = (Class, text) => assert.throws(() => helloOf([definitionOf(Class)]), text);
  refuses(class extends Base { async run() {} }, /synchronous method run/);
  refuses(class extends Base { #count = 0; run() { this.#count++; } }, /private fields/);
  refuses(class extends Base { static commands = { run: { seat: 'str' } }; }, /args, result/);
});
