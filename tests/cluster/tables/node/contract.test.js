// contract.test.js: the row contract, as shared idioms, those of JavaScript, and random programs.
'use strict';

const assert = require('node:assert/strict');
const { randomBytes, randomUUID } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');
const { test } = require('node:test');
const vm = require('node:vm');
const { Harness, Refused, command, field, table } = require('raftcs');
const { encodeCall } = require('../../../../bindings/node/service_proxy.js');
const { definitionOf } = require('../../../../bindings/node/service_types.js');

const Row = { name: 'str', n: field('int', { default: 0 }),
  tags: field(['list', 'str'], { default: [] }) };
const Wider = { ...Row, extra: field('str', { default: '' }) };
const ID = field('uuid', { default: randomUUID });

// A warning fails the test, unless warns() expects it.
process.emitWarning = assert.fail;

function warns(action, pattern) {
  const warnings = [];
  process.emitWarning = (text) => warnings.push(text);
  try {
    action();
  } finally {
    process.emitWarning = assert.fail;
  }
  assert.match(warnings.join('\n'), pattern);
}

/** A function that runs its argument as a command with two tables. `t` starts with `rows`. */
function usingWith(options, type, ...rows) {
  let action;
  let result;
  const build = (row) => class {
    static service = { id: 'org.test.contract', ...options };
    t = table('int', row);
    u = table('int', row);
    seenCache = [];
    change = command({}, () => { result = action(this.t, this.u, this); });
  };
  const harness = new Harness(build(type));
  const run = (given) => {
    action = given;
    harness.service.change();
    return result;
  };
  run.deploy = (row) => harness.deploy(build(row));
  run.rows = () => run((t, u) => [...t.values(), ...u.values()]);
  run.column = (name) => run.rows().map((row) => row[name]);
  run.fails = (given, message) => {
    const before = run.rows();
    assert.throws(() => run(given), { code: 'PLUGIN_FAILED', outcome: 'not_applied', message });
    assert.deepEqual(run.rows(), before);
  };
  run((t) => rows.forEach((row, key) => t.set(key, row)));
  return run;
}

const using = (...given) => usingWith({}, ...given);
const bank = () => using(Row, { name: 'ann', n: 500 }, { name: 'bob', n: 7 });
const upTo = (count) => [...Array(count).keys()];

function columnAfter(name, action) {
  const run = bank();
  run(action);
  return run.column(name);
}

/** Each row's name and `extra`, after code without that field has run. */
function afterRollback(action) {
  const run = using(Wider, ...[...'abc'].map((name) => ({ name, extra: name.toUpperCase() })));
  run.deploy(Row);
  run(action);
  run.deploy(Wider);
  return run.rows().map(({ name, extra }) => name + extra).join(' ');
}

function swap(t) {
  const [first, second] = [t.at(0), t.at(1)];
  t.set(0, second);
  t.set(1, first);
}

function pop(t, key) {
  const row = t.at(key);
  t.delete(key);
  return row;
}

const idioms = {
  change_in_place() {
    assert.deepEqual(columnAfter('tags', (t) => t.at(1).tags.push('x')), [[], ['x']]);
  },
  read_twice() {
    assert.deepEqual(columnAfter('n', (t) => [t.at(0), t.at(0)].map((row) => row.n++)), [502, 7]);
  },
  keep_old_row() {
    assert.deepEqual(columnAfter('n', (t) => {
      const old = [t.at(0), pop(t, 1)];
      t.set(0, { name: 'new' });
      assert.deepEqual(old.map((row) => row.n++), [500, 7]);
    }), [0]);
  },
  swap() {
    assert.deepEqual(columnAfter('name', swap), ['bob', 'ann']);
  },
  move() {
    assert.deepEqual(columnAfter('n', (t) => t.set(5, pop(t, 0))), [7, 500]);
  },
  read_only(context) {
    const run = using({ pairs: ['set', ['tuple', 'int', 'str']], x: 'float', at: 'timestamp' },
      { pairs: [[2, 'b'], [1, 'a']], x: 1, at: '2020-01-01T00:00:00.123456789Z' });
    const { mock } = context.mock.method(require('../../../../bindings/node/library.js').txn, 'put');
    run((t) => [t.at(0), ...t]);
    assert.equal(mock.calls.length, 0);
    mock.restore();
  },
  write_during_scan() {
    const seen = using('int', ...upTo(100))((t) => Array.from(t, ([key, row]) => {
      if (key === 30) t.set(31, -1);
      if (key === 60) t.delete(61);
      if (key === 99) t.set(100, 100);
      return row;
    }));
    assert.deepEqual(seen, upTo(101).filter((n) => n !== 61).map((n) => (n === 31 ? -1 : n)));
  },
  nested_scans() {
    const seen = using('int', ...upTo(30))((t) =>
      Array.from(t.keys(), (stop) => [...t.values({ stop }), t.at(stop)]));
    assert.deepEqual(seen, upTo(30).map((n) => upTo(n + 1)));
  },
  pop_in_turn() {
    const run = using('int');
    run((t, u) => upTo(200).forEach((n) => [t, u][n % 2].set(n, n)));
    const popFirst = (t) => pop(t, t.keys().next().value);
    assert.deepEqual(run((t, u) => upTo(200).map((n) => popFirst([t, u][n % 2]))), upTo(200));
    assert.deepEqual(run.rows(), []);
  },
  failure_discards_all() {
    bank().fails((t) => { t.at(0).n--; t.delete(1); t.at(9); }, /no key 9/);
  },
  service_state() {
    bank().fails((t, u, self) => { self.last = 1; }, /cannot assign to 'last'/);
  },
  undeclared_field() {
    bank().fails((t) => { t.at(0).cents = 1; }, /no field 'cents'/);
  },
  inexact_number() {
    for (const [x, value] of [['float', 2n ** 53n + 1n], ['int32', 5e9], ['int', 2 ** 53],
      ['uint64', -1], ['int', 0.5]]) {
      using({ x }).fails((t) => t.set(0, { x: value }), /x: expected/);
    }
  },
  equal_map_keys() {
    using({ bids: ['map', 'decimal', 'int'] })
      .fails((t) => t.set(0, { bids: new Map([['1.5', 1], ['1.50', 2]]) }), /bids.*two keys/);
  },
  computed_argument() {
    const { service } = new Harness(class {
      static service = { id: 'org.test.computed' };
      add = command({ args: { order: { id: ID } }, result: 'uuid' }, (ctx, { order }) => order.id);
    });
    const id = service.add({ order: {} });
    assert.notEqual(service.add({ order: {} }), id);
    assert.equal(service.add({ order: { id } }), id);
    assert.throws(() => command({ args: { id: ID } }, () => {}), /id: only a field of a record/);
  },
  computed_new_field() {
    assert.throws(() => bank().deploy({ ...Row, id: ID }), /default is computed/);
  },
  rollback_update() {
    assert.equal(afterRollback((t) => { t.at(0).name = 'x'; t.set(1, { name: 'y' }); }),
      'xA yB cC');
  },
  rollback_move() {
    assert.equal(afterRollback((t) => t.set(5, Object.assign(pop(t, 0), { n: 1 }))), 'bB cC aA');
    assert.equal(afterRollback((t) => t.set(5, { ...pop(t, 0) })), 'bB cC aA');
    assert.equal(afterRollback((t) => { t.set(0, { name: 'x' }); t.set(5, pop(t, 0)); }),
      'bB cC xA');
    assert.equal(afterRollback((t, u) => {
      for (const [key, row] of t) u.set(-key, Object.assign(row, { n: 1 }));
      t.clear();
    }), 'cC bB aA');
  },
  rollback_swap() {
    assert.equal(afterRollback(swap), 'bB aA cC');
  },
  rollback_new_row() {
    assert.equal(afterRollback((t) => { t.delete(0); t.set(0, { name: 'x' }); }), 'x bB cC');
    const reinsert = (t) => { pop(t, 0); t.set(0, { name: 'x' }); };
    warns(() => assert.equal(afterRollback(reinsert), 'xA bB cC'), /'extra'.*inherits the field/);
  },
  swapped_bounds() {
    warns(() => bank()((t) => [...t.keys({ start: 5, stop: 1, reverse: true })]), /lower bound/);
  },
  failure_details() {
    assert.throws(() => bank()(() => { throw new Error('outer', { cause: new Error('inner') }); }),
      { details: /outer\n +at .*contract.test.js[^]*inner/ });
    assert.throws(() => using('uuid', 'none'), { details: /uuid[^]*contract.test.js/ });
  },
};

const listed = fs.readFileSync(path.join(__dirname, '../idioms.txt'), 'utf8').match(/^\w+/gm);
for (const name of listed) test(name, idioms[name] ?? (() => assert.fail('it has no case')));

test('a command with failed or unfinished asynchronous work changes nothing', () => {
  const credit = async (t, key) => { t.at(key).n++; };
  for (const [rest, message] of [
    [(t) => [1].forEach(async (key) => { await null; t.at(key).n++; }), /await.*contract.test.js/],
    [(t) => [1, 1].forEach(async (key) => { await credit(t, key); }), /await/],
    [(t) => [1, 9].forEach(async (key) => credit(t, key)), /no key 9.*contract.test.js/],
    [(t) => credit(t, 9).catch(() => {}), /no key 9/],
    [async () => { throw new Refused(1, 'no funds'); }, /no funds/],
    [async () => { throw undefined; }, /failed with undefined/],
    [(t) => Promise.all([]).then(() => credit(t, 1)), /then/],
    [(t) => credit(t, 1).catch(() => {}).then(() => credit(t, 1)), /then/],
    [(t) => credit(t, 1).finally(() => credit(t, 1)), /then/],
    [async (t) => { for await (const row of t.values()) row.n++; }, /await/],
    [() => vm.runInNewContext('(async () => { await 0; })()'), /await/]]) {
    bank().fails((t) => { t.at(0).n--; rest(t); }, message);
  }
});

test('asynchronous code that has finished commits', () => {
  assert.deepEqual(columnAfter('n', (t) => {
    const credit = async (key) => { t.at(key).n++; return '<rejected> '; };
    [0, 1].forEach(async (key) => credit(key));
    credit(1).catch(() => {});
    for (let i = 0; i < 10000; i++) (async () => {})().catch(() => {}); // also when optimized
    Promise.all([1].map(credit));
    clearTimeout(setTimeout(() => {}));
    randomBytes(1);
    console.log('# a command may log');
  }), [501, 10]);
});

test('a callback runs after its command, and cannot use a table', async () => {
  for (const start of [setTimeout, setImmediate, process.nextTick, queueMicrotask,
    (done) => fs.readFile(__filename, done)]) {
    const run = bank();
    const late = await new Promise((resolve) => {
      run((t) => { t.at(0).n--; start(() => resolve(t)); });
    });
    assert.throws(() => late.at(1), /only during their call/);
    assert.deepEqual(run.column('n'), [499, 7]);
  }
});

test('a failed command does not cancel the timer of a library', () => new Promise((resolve) => {
  bank().fails((t) => { setTimeout(resolve); t.at(9); }, /no key 9/);
}));

test('caches, counters and constant defaults get no warning', () => {
  bank()((t, u, self) => self.seenCache.push(1));
  let calls = 0;
  const { service } = new Harness(class {
    static service = { id: 'org.test.counters' };
    #hits = 0;
    count = command({ result: 'int' }, () => ++calls + ++this.#hits);
  });
  assert.equal(service.count(), 2);
  using({ x: field('float', { default: 0.7390851332151607 }),
    tenant: field('uuid', { default: '3f2b8c1e-5a47-4d09-9b6e-7c1d2e3f4a5b' }) }, {});
});

test('a client of a deterministic service sends exact numbers or nothing', () => {
  const send = (x, value) => encodeCall(definitionOf({ service: { id: 'org.test.exact' },
    commands: { put: { args: { x } } } }).methods.get('put'), [value], true);
  const odd = 2n ** 53n + 1n;
  for (const [type, value] of [['int32', 5e9], ['uint64', -1], ['int', 2n ** 63n], ['int', 0.5],
    ['float', odd], [['list', { y: ['optional', 'float'] }], [{ y: odd }]],
    [['map', 'str', 'float'], { odd }], [['map', 'int', 'int'], new Map([[1, 1], [1n, 2]])]]) {
    assert.throws(() => send(type, value), { code: Refused.WRONG_ARGUMENTS, message: /x: / });
  }
  assert.deepEqual(send('float', 2n ** 60n), send('float', 2 ** 60));
});

test('a hook cannot be a generator', () => {
  const harness = new Harness(class {
    static service = { id: 'org.test.generator' };
    wake = command({}, (ctx) => ctx.after(1, 'x'));
    * onTimer() { yield; }
  });
  harness.service.wake();
  assert.throws(() => harness.advance(1), /synchronous/);
});

test('a property is not a row or an item', () => {
  const run = using({ map: ['map', 'str', 'int'], set: ['set', 'str'], list: ['list', 'str'],
    json: 'json' }, { map: { a: 1 }, set: [], list: 'a'.match(/a/), json: [] });
  run.fails((t) => { t[1] = t.at(0); }, /'1' of table 't'.*set\(/);
  run.fails((t) => delete t[0], /'0' of table 't'.*delete\(/);
  for (const name of ['map', 'set', 'list', 'json']) {
    run.fails((t) => { t.at(0)[name][-1] = 1; }, new RegExp(`${name}: the property '-1'`));
  }
  run((t) => { t.at(0).map = { ...Object.fromEntries(t.at(0).map), b: 2 }; });
  run((t) => { t.at(0).map = { c: 3 }; });
  assert.deepEqual(run.column('map'), [new Map([['c', 3]])]);
});

test('a blank required field fails the call, however it is assigned', () => {
  const run = using(Row, { name: 'ann', n: 500 }, { name: 'bob' });
  const nested = using({ id: ID, rows: ['map', 'str', ['list', Row]] },
    { rows: { a: [{ name: 'ann' }] } });
  for (const n of [null, undefined]) {
    const message = new RegExp(`table 't': .*n: a required field cannot be ${n}`);
    for (const write of [(t) => Object.assign(t.at(0), { n }), (t) => { t.at(1).n = n; },
      (t) => t.set(0, { ...t.at(0), n }), ([[, row]]) => { row.n = n; },
      (t) => t.set(0, new Map([['name', t.at(0).name], ['n', n]])),
      (t) => { t.set(2, { name: '', n: 5 }); t.at(2).n = n; },
      (t) => { const row = { ...t.at(0) }; t.set(0, row); row.n = n; }]) {
      run.fails(write, message);
    }
    nested.fails((t) => { t.at(0).rows.get('a')[0].n = n; }, message);
    nested.fails((t) => { t.at(0).id = n; }, /id: a required field/);
  }
  run.fails((t) => t.set(2, { name: '', n: null }), /n: a required field cannot be null/);
  run.fails((t) => t.set(2, new Map([['name', ''], ['n', null]])), /n: a required field/);
});

test('undefined in a new row is the default', () => {
  const blank = () => ({ name: '', n: undefined });
  const run = using(Row, blank(), Object.freeze(blank()), new Map(Object.entries(blank())),
    { name: 'replaced without a read', n: 5 });
  run((t) => {
    t.set(3, blank());
    t.set(4, { name: '', n: t.get(4)?.n });
    t.at(4).n++;
  });
  assert.deepEqual(run.column('n'), [0, 0, 0, 0, 1]);
  const [row] = using({ id: ID, rows: ['list', Row] }, { id: undefined, rows: [blank()] }).rows();
  assert.deepEqual([row.id.length, row.rows[0].n], [36, 0]);
  run.fails((t) => t.set(5, { name: undefined }), /name: expected/);
});

test('a row accepts omitted fields, blank optional ones and the null of JSON', () => {
  const run = using({ n: Row.n, valueOf: Row.n, note: ['optional', 'str'],
    json: field('json', { default: 1 }) }, { note: undefined }, { note: null, json: null });
  assert.deepEqual(run.rows(), [1, null].map((json) => ({ n: 0, valueOf: 0, note: null, json })));
});

test('strictFields stays valid, and has no effect', () => {
  for (const strictFields of [true, false]) {
    usingWith({ strictFields }, Row).fails((t) => t.set(0, { name: '', n: null }), /required/);
  }
  assert.throws(() => usingWith({ strictFields: 'no' }, Row), /a boolean for strictFields/);
});

test('a new item of a list is not a patch of the item that had its index', () => {
  const run = using(['list', Row], [{ name: 'ann', n: 5 }]);
  run((t) => {
    t.at(0).shift();
    t.at(0).push({ name: 'bob' });
  });
  assert.deepEqual(run.rows(), [[{ name: 'bob', n: 0, tags: [] }]]);
});

test('deleting a field that has a default fails', () => {
  bank().fails((t) => delete t.at(0).n, /table 't': n: .*deleted/);
  const run = using({ note: ['optional', 'str'], rows: ['map', 'str', ['list', Row]] },
    { note: 'x', rows: { a: [{ name: 'ann', n: 5 }] } });
  run.fails(([[, row]]) => delete row.rows.get('a')[0].n, /n: .*deleted/);
  run((t) => { delete t.at(0).note; t.at(0).rows.set('a', [{ name: 'bob' }]); });
  assert.deepEqual(run.column('note'), [null]);
});

test('a record that was read as a narrower type gets its defaults', () => {
  const run = using({ old: ['optional', Row], now: ['optional', Wider] }, { old: { name: 'a' } });
  run((t) => t.set(0, { now: t.at(0).old }));
  assert.deepEqual(run.column('now'), [{ name: 'a', n: 0, tags: [], extra: '' }]);
});

test('getters, inherited fields and parts of frozen rows are stored', () => {
  const run = using({ n: Row.n }, new (class { get n() { return 1; } })(), Object.create({ n: 2 }));
  assert.deepEqual(run.column('n'), [1, 2]);
  run.fails((t) => t.set(0, Promise.resolve({ n: 3 })), /type record/);
  assert.deepEqual(columnAfter('tags', (t) => {
    const row = Object.freeze({ name: '', tags: [] });
    t.set(0, row);
    t.set(1, row);
    row.tags.push('x');
    t.at(1).tags.push('y');
  }), [['x'], ['x', 'y']]);
});

test('a range is never ignored', () => {
  assert.deepEqual(columnAfter('name', (t) => t.clear({ start: 1 })), ['ann']);
  bank().fails((t) => t.keys(1), /a scan takes/);
});

test('each row gets its own computed default', () => {
  const [run, template] = [using({ id: ID }), {}];
  const ids = [0, 1].map((key) => run((t) => { t.set(key, template); return template.id; }));
  assert.notEqual(...ids);
  assert.deepEqual(run.column('id'), ids);
});

test('a row keeps its computed default when it moves', () => {
  const run = using({ id: ID }, {}, {});
  run((t, u) => {
    const row = {};
    t.set(2, row);
    u.set(2, row);
    t.delete(2);
    t.set(3, row);
  });
  assert.equal(new Set(run.column('id')).size, 3);
});

test('an unreadable row fails only a scan that reaches it', () => {
  const run = using(['enum', ['a', 'b']], ...'aaab');
  warns(() => run.deploy(['enum', ['a']]), /the enum lacks "b"/);
  assert.equal(run(([, , [, third]]) => third), 'a');
  assert.throws(run.rows, { code: 'PLUGIN_FAILED' });
});

const KEYS = 40;

/** A Map that is scanned in the order of its keys. */
class Model extends Map {
  * entries({ start = 0, reverse = false } = {}) {
    const keys = upTo(KEYS).slice(start);
    for (const key of reverse ? keys.reverse() : keys) {
      if (this.has(key)) yield [key, this.get(key)];
    }
  }
}

/** Runs the random program of a seed, and returns all that it has seen. */
function runProgram(seed, tables) {
  let state = seed;
  const below = (end) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor(state / 2 ** 32 * end);
  };
  const pick = (items) => items[below(items.length)];
  const fresh = () => ({ name: `r${below(1000)}`, n: 0, tags: [] });
  const held = [fresh()];
  const scans = [tables[0].entries()];
  const hold = (row) => {
    if (row) held.push(row);
    return row;
  };
  const advance = (scan) => {
    const [key, row] = scan.next().value ?? [];
    return [key, hold(row)];
  };
  const steps = [
    (t, key) => { t.set(key, hold(fresh())); },
    (t, key) => { t.set(key, pick(held)); },
    (t, key) => { t.set(key, { ...pick(held) }); },
    (t, key) => hold(t.get(key)),
    (t, key) => t.delete(key),
    (t, key) => [t.has(key), t.size],
    (t, start) => scans.push(t.entries({ start, reverse: below(2) === 0 })),
    () => Array(below(9)).fill(pick(scans)).map(advance),
    () => pick(held).n++,
    () => pick(held).tags.push('x'),
  ];
  return upTo(60).map(() => JSON.stringify(pick(steps)(pick(tables), below(KEYS))));
}

test('random programs see the same in a table as in a Map', () => {
  const run = using(Row);
  let stored = [[], []];
  for (let seed = 1; seed <= 150; seed++) {
    const models = stored.map((entries) => new Model(entries));
    assert.deepEqual([seed, run((t, u) => runProgram(seed, [t, u]))],
      [seed, runProgram(seed, models)]);
    stored = run((t, u) => [[...t], [...u]]);
    assert.deepEqual([seed, stored], [seed, models.map((model) => [...model.entries()])]);
  }
});
