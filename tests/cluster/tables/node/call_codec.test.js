// call_codec.test.js: whatever a client's fast paths accept, the general ones treat the same.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const { inspect } = require('node:util');
const { tryDecodeResult, tryEncodeCall } = require('../../../../bindings/node/call_codec.js');
const { Pairs, STATE_DEPTH_MAX, encode, float, parse } =
  require('../../../../bindings/node/msgpack.js');
const { encodeAnyCall } = require('../../../../bindings/node/service_proxy.js');
const { read, write } = require('../../../../bindings/node/table_values.js');

const ROUNDS = 600;
const SCALARS = {
  int: [0, -0, -33, 2 ** 40, 2n ** 60n],
  uint8: [0, 255],
  float: [-0, 1, 1.5, 2 ** 53],
  bool: [true, false],
  str: ['', 'é', '\ufffd', '\u{1f600}', 'x'.repeat(40)],
  bytes: [Buffer.from('a'), Buffer.from([255])],
  bigint: [1n],
  timestamp: [new Date(5)],
  json: [{ a: [1] }],
};
const STRAYS = [...Object.values(SCALARS).flat(), undefined, null, NaN, 256, '\ud800', [], {}];
const NAMES = ['a', 'ab', 'toString', '__proto__', ...'cdefghijklmnop'];
const OPTIONS = [undefined, { keepsUnknown: true }, { keepsUnknown: true, isExact: true }];

let seed = 1;
function below(end) {
  seed = seed * 48271 % 0x7fffffff;
  return seed % end;
}
const pick = (items) => items[below(items.length)];
const some = (make) => Array.from({ length: below(3) }, make);

function randomFields(depth) {
  return NAMES.slice(0, below(30) ? below(5) : NAMES.length).map((name) => {
    const type = randomType(depth);
    return { name, type, was: below(10) ? [] : [`old_${name}`],
      ...(below(4) === 0 && { default: parse(encode(write(type, valueOf(type)))) }) };
  });
}

function randomType(depth) {
  if (depth === 0 || below(3) === 0) return pick(Object.keys(SCALARS));
  const kind = pick(['record', 'record', 'list', 'optional', 'set', 'map', 'tuple']);
  if (kind === 'record') return [kind, randomFields(depth - 1)];
  const inner = randomType(depth - 1);
  return kind === 'map' || kind === 'tuple' ? [kind, 'str', inner] : [kind, inner];
}

function valueOf(type) {
  if (typeof type === 'string') return pick(SCALARS[type]);
  const [kind, first, second] = type;
  switch (kind) {
    case 'record': return Object.fromEntries(first.map((each) => [each.name, valueOf(each.type)]));
    case 'optional': return below(3) ? valueOf(first) : null;
    case 'tuple': return [valueOf(first), valueOf(second)];
    case 'map': return new Map(some(() => [valueOf(first), valueOf(second)]));
    default: return some(() => valueOf(first));
  }
}

/** The value with a stray at one place, or with a property added, removed, hidden or renamed. */
function spoiled(value) {
  const isRecord = value?.constructor === Object && !SCALARS.json.includes(value);
  if (!(isRecord || Array.isArray(value)) || below(8) === 0) return pick(STRAYS);
  const key = pick(Object.keys(value)) ?? 'added';
  const item = value[key];
  const form = below(9);
  if (form > 4) return Object.defineProperty(value, key, { value: spoiled(item) });
  if (form === 0) return Object.assign(value, { added: 1 });
  if (form === 1) return Object.defineProperty(value, key, { enumerable: false });
  delete value[key];
  if (form === 2) value[`old_${key}`] = item;
  return form === 3 && isRecord ? Object.assign(Object.create({ [key]: item }), value) : value;
}

/** A result as the library sends it, which names the items of a tuple. */
function resultOf(type) {
  const [kind, first, second] = Array.isArray(type) ? type : [];
  switch (kind) {
    case 'record': return new Pairs(first.flatMap((each) => [each.name, resultOf(each.type)]));
    case 'optional': return below(3) ? resultOf(first) : null;
    case 'tuple': return new Pairs(['_0', resultOf(first), '_1', resultOf(second)]);
    case 'map': return new Pairs(some(() => [resultOf(first), resultOf(second)]).flat());
    case 'list': case 'set': return some(() => resultOf(first));
    default: return write(type, valueOf(type));
  }
}

/** Returns whether the fast path has accepted the data. */
function compareResults(method, data, options) {
  const fast = tryDecodeResult(method, data, options);
  if (fast === undefined) return false;
  // Unlike deepEqual, this shows the order of the fields and their former names.
  const show = (value) => inspect(value, { depth: null, showHidden: true, getters: true });
  assert.equal(show(fast), show(read(method.result, parse(data, STATE_DEPTH_MAX), options)));
  return true;
}

test('results, intact and corrupt', () => {
  for (let i = 0; i < ROUNDS; i++) {
    const method = { result: randomType(3) };
    const data = encode(resultOf(method.result));
    assert.ok(compareResults(method, data, pick(OPTIONS)));
    const changed = Buffer.from(data).fill(below(256), i % data.length, i % data.length + 1);
    const others = [changed, data.subarray(0, below(data.length)), Buffer.concat([data, data]),
      encode(resultOf(randomType(2)))];
    for (const other of others) compareResults(method, other, pick(OPTIONS));
  }
});

test('a scalar result of another type', () => {
  const values = STRAYS.filter((each) => !(each instanceof Date)).concat([-0, 1].map(float));
  for (const result of Object.keys(SCALARS)) {
    for (const value of values) compareResults({ result }, encode(value));
  }
});

test('arguments, right and wrong', () => {
  let accepted = 0;
  for (let i = 0; i < 16 * ROUNDS; i++) {
    const method = { name: 'm', arguments: randomFields(below(4)), applies_defaults: below(3) > 0 };
    const entries = method.arguments.filter(() => below(8)).map(({ name, type }) =>
      [below(20) ? name : `old_${name}`, below(4) ? valueOf(type) : spoiled(valueOf(type))]);
    const hasClass = below(2) === 0;
    const args = hasClass && method.applies_defaults ? [Object.fromEntries(entries)]
      : entries.map(([, value]) => value);
    if (below(10) === 0) args[below(args.length + 1)] = pick(STRAYS);
    const fast = tryEncodeCall(method, args, hasClass);
    if (fast === undefined) continue;
    assert.deepEqual(fast, encodeAnyCall(method, args, hasClass));
    accepted++;
  }
  assert.ok(accepted > 4 * ROUNDS, `the fast path took only ${accepted} calls`);
});

test('a list of records takes the fast path', () => {
  const type = ['list', ['record', [{ name: 'a', type: 'int' }, { name: 'b', type: 'str' }]]];
  const records = Array.from({ length: 100 }, (_, a) => ({ b: 'x', a }));
  for (const isTable of [false, true]) {
    const method = { name: 'm', arguments: [{ name: 'x', type }], applies_defaults: isTable };
    assert.deepEqual(tryEncodeCall(method, [records]), encodeAnyCall(method, [records]));
  }
});

test('a long list must not have other properties', () => {
  const list = Array(100).fill(1);
  assert.equal(write(['list', 'int'], list).length, 100);
  list[-1] = 1;
  assert.throws(() => write(['list', 'int'], list), /the property '-1' of this Array/);
});

test('short strings have their shortest form', () => {
  for (const text of ['', 'x'.repeat(31), '\x7f', '\x80', 'a\u0100', 'é'.repeat(15)]) {
    const bytes = Buffer.from(text);
    assert.deepEqual(encode([text]), Buffer.from([0x91, 0xa0 + bytes.length, ...bytes]));
  }
  assert.deepEqual([...encode('é'.repeat(16)).subarray(0, 2)], [0xd9, 32]);
});
