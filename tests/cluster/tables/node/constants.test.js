// constants.test.js: the containers in the fields of a table service.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const vm = require('node:vm');
const { Harness, Refused, command, field, query, table } = require('raftcs');

process.emitWarning = assert.fail;

const FREE = { name: 'free', tags: ['a'] };
const constants = () => ({ counts: { a: 1 }, bare: Object.create(null), list: [2, 1],
  map: new Map([['a', { n: 1 }]]), set: new Set([[1]]), deep: { plans: [{ ids: new Set() }] } });

/** A function that passes a service with these fields to its argument, in a call. */
function using(fields, kind = command, Base = class {}) {
  let action;
  let result;
  const { service } = new Harness(class extends Base {
    static service = { id: 'org.test.constants' };
    t = table('int', { name: 'str', tags: ['list', 'str'], n: field('int', { default: 0 }) });
    run = kind({}, () => { result = action(this); });
    constructor() { Object.assign(super(), fields); }
  });
  return (given) => {
    action = given;
    service.run();
    return result;
  };
}

test('a change fails the call and is undone, in strict and in sloppy mode', () => {
  const fields = constants();
  const [run, ask] = [using(fields), using(fields, query)];
  for (const change of ['s.counts.a += 1', 's.counts.b = 1', 'delete s.counts.a', 's.bare.a = 1',
    'Object.assign(s.counts, { a: 2 })', 's.list.push(1)', 's.list.sort()', 's.list[0] = 1',
    's.list.length = 0', 's.list.length = 5', 's.map.set(1, 1)', 's.map.clear()', 's.map.a = 1',
    's.map.getOrInsert(1, 1)', 's.map.getOrInsertComputed(1, () => 1)',
    's.map.get("a").n++', 's.set.add(1)', 's.set.forEach((x) => x.pop())',
    's.deep.plans[0].ids.add(1)', 's.deep.plans[0].more = 1']) {
    const message = new RegExp(`cannot change the field '${/s\.(\w+)/.exec(change)[1]}'.*Cache`);
    for (const mode of ['', '"use strict";']) {
      const action = vm.runInThisContext(`(s) => { ${mode} ${change}; }`);
      assert.throws(() => ask(action), { code: 'PLUGIN_FAILED', message }, change);
      assert.throws(() => run((s) => { s.t.set(1, { ...FREE }); action(s); }), { message }, change);
      assert.deepEqual(fields, constants(), change);
    }
  }
  assert.equal(run((s) => s.t.size), 0);
});

test('a refusal does not hide a change', () => {
  assert.throws(() => using(constants())((s) => {
    s.counts.a++;
    throw new Refused(1, 'wrong password');
  }), { code: 'PLUGIN_FAILED', message: /'counts'/ });
});

test('a large constant is frozen', () => {
  const run = using({ big: Array.from({ length: 2000 }, (_, n) => ({ n, ids: new Set() })) });
  for (const change of [(s) => s.big[1999].n++, (s) => s.big.pop(), (s) => s.big[0].ids.add(1)]) {
    assert.throws(() => run(change), { code: 'PLUGIN_FAILED' });
  }
  assert.equal(run((s) => structuredClone(s.big)[1999].n), 1999);
});

test('a static field is a constant too', () => {
  class Base {
    static counts = { a: 1 };
    static seen = new Set();
    static RATE_CACHE = new Map();
  }
  using({}, command, Base);
  const run = using({}, command, Base);
  for (const change of [() => Base.counts.a++, () => { Base.counts = {}; },
    (s) => s.constructor.seen.add(1)]) {
    assert.throws(() => run(change), { message: /cannot change the field '(counts|seen)'/ });
  }
  assert.deepEqual(run(() => [Base.counts, Base.RATE_CACHE.set(1, 1).size]), [{ a: 1 }, 1]);
  Base.counts = { b: 2 };
  assert.equal(run(() => Base.counts.b), 2);
});

test('a call does not visit all items of a large constant', (t) => {
  const numbers = Array.from({ length: 2000 }, (_, n) => n);
  const fields = { sets: new Map(numbers.map((n) => [n, new Set()])), filledLater: {} };
  const run = using(fields);
  Object.assign(fields.filledLater, numbers);
  const read = (s) => s.sets.size + s.filledLater[1];
  run(read);
  const { mock } = t.mock.method(Object, 'values');
  assert.equal(run(read), 2001);
  const visited = mock.calls.flatMap((call) => call.arguments);
  assert.equal(visited.includes(fields.sets), false);
  assert.equal(visited.includes(fields.filledLater), false);
  fields.filledLater.more = 1;
});

test('constants keep their identity and type, and their copies can change', () => {
  using({ ...constants(), plans: [FREE] })((s) => {
    assert.ok(s.plans[0] === FREE && s.map instanceof Map && s.list instanceof Array);
    assert.equal(JSON.stringify([s.counts, s.list]), '[{"a":1},[2,1]]');
    assert.deepEqual(s.map, constants().map);
    assert.equal(structuredClone(s.deep).plans[0].ids.add(1).size, 1);
    assert.equal(new Map(s.map).set('b', 1).size, 2);
    assert.deepEqual(s.list.slice().sort(), [1, 2]);
    assert.deepEqual(Object.assign({ ...s.counts }, { a: 2 }), { a: 2 });
  });
});

test('a constant can be stored as a row, which then changes alone', () => {
  const run = using({ free: FREE });
  run((s) => {
    s.t.set(1, s.free);
    s.t.at(1).tags.push('b');
  });
  assert.deepEqual(run((s) => s.t.at(1)), { name: 'free', tags: ['a', 'b'], n: 0 });
  assert.deepEqual(FREE, { name: 'free', tags: ['a'] });
});

test('caches and the objects of libraries can change', () => {
  const hitsCache = new Map();
  const run = using({ hitsCache, hits_cache: [], cache: {}, all: [hitsCache],
    lru: new (class extends Map {})(), client: new (class { sent = []; })(),
    counter: { seen: [], add(x) { return this.seen.push(x); } } });
  assert.deepEqual(run((s) => [s.all[0].set(1, 1).size, s.hits_cache.push(1), s.cache.a = 1,
    s.lru.set(1, 1).size, s.client.sent.push(1), s.counter.add(1)]), [1, 1, 1, 1, 1, 1]);
});

test('a cache can be assigned and deleted, declared or not', () => {
  const run = using({ formatCache: undefined, pageCache: table('int', 'int'), limit: 1 });
  for (const name of ['formatCache', 'newCache', 'RATE_CACHE']) {
    run((s) => (s[name] ??= new Map()).set(1, 2));
    assert.equal(run((s) => s[name].get(1)), 2);
    assert.equal(run((s) => delete s[name] && s[name]), undefined);
    assert.deepEqual(run((s) => { s[name] = []; return s[name]; }), []);
  }
  for (const name of ['pageCache', 'cacheTtl', 'limit']) {
    assert.throws(() => run((s) => { s[name] = 1; }), { message: /cannot assign.*Cache/ });
  }
  assert.throws(() => run((s) => delete s.limit), { code: 'PLUGIN_FAILED' });
});

test('setup outside of a call can fill a constant', () => {
  const fields = constants();
  const run = using(fields);
  fields.map.set('b', 2);
  fields.counts.b = 2;
  assert.deepEqual(run((s) => [s.map.get('b'), s.counts.b]), [2, 2]);
});
