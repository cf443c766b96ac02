// indexes.test.js: the values of indexes, and how they see changes to held rows.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const { Harness, command, field, index, query, table } = require('raftcs');
const { Codec } = require('../../../../bindings/node/table_codec.js');

const MANY = 400; // more fields than each read compares
const UNIQUE = { unique: true };
const range = (count) => [...Array(count).keys()];

const warnings = [];
process.emitWarning = (text) => warnings.push(text);

/** A function that runs its argument with a table and its index, as a method of a service. */
function using(key, row, ...declaration) {
  let action;
  let result;
  class Service {
    static service = { id: 'org.test.any', timeoutMs: 60000 };
    t = table(key, row);
    by = index(this.t, ...declaration);
    later = table('int', 'int');
    change = command({}, () => { result = action(this.t, this.by); });
    look = query({}, () => { result = action(this.t, this.by); });
  }
  const { service } = new Harness(Service);
  return (given, method = 'change') => {
    action = given;
    service[method]();
    return result;
  };
}

test('values have the types of their fields', () => {
  const cases = [['timestamp', new Date(5)], ['decimal', '1.5'], ['duration', 7n], ['bool', false],
    ['uuid', '00000000-0000-4000-8000-000000000001'], [['enum', ['b', 'a']], 'a'],
    ['bytes', Buffer.from('x')], ['biguint', 2n ** 63n], ['date', '2026-01-31'],
    [['tuple', 'str', 'timestamp'], ['a', new Date(5)]]];
  for (const [type, x] of cases) {
    const run = using(['tuple', 'int', 'timestamp'],
      { part: ['optional', { x: field(type, { was: 'old' }) }] }, ['part.old', '$key.1'], UNIQUE);
    const when = new Date(9);
    run((t) => [{ x }, null, null].forEach((part, id) => t.set([id, when], { part })));
    const read = (t, by) => {
      const ids = (bounds) => [...by.keys(bounds)].map(([id]) => id);
      assert.deepEqual(by.get([x, when]), [[0, when], { part: { x } }]);
      assert.equal(by.get([null, when]), undefined);
      assert.deepEqual([{ prefix: null }, { prefix: undefined, stop: null }, { prefix: [x] },
        { start: [null, when, 2], reverse: true }].map(ids), [[1, 2], [1, 2, 0], [0], [0, 2]]);
      assert.equal([...by.values()].length, 3);
    };
    run(read);
    run(read, 'look');
  }
});

test('a page has the rows of the loop', () => {
  const run = using('int', { n: 'int' }, 'n');
  run((t) => range(5).forEach((id) => t.set(id, { n: 9 - id })));
  const compare = (...sources) => {
    for (const source of sources) {
      for (const bounds of [undefined, { start: 2, reverse: true }, { start: 99 }]) {
        for (const count of [0, 2, 9n]) {
          const entries = [...source.entries(bounds)].slice(0, Number(count));
          assert.deepEqual(source.page(count, bounds),
            { rows: entries.map(([, row]) => row), lastKey: entries.at(-1)?.[0] });
        }
      }
      assert.throws(() => source.page({ start: 2 }), /must be an integer/);
    }
  };
  run(compare);
  run(compare, 'look');
});

test('mistakes', () => {
  const declare = (...given) => using('int', { a: 'int', f: 'float' }, ...given);
  assert.throws(() => index(undefined, 'a'), /after its table/);
  assert.throws(() => declare('a', 'f'), /write index\(/);
  assert.throws(() => declare('a, f'), /an array of them/);
  assert.throws(() => declare('b'), /has no field 'b'/);
  assert.throws(() => declare('f'), /of type float/);
  const run = declare('a');
  assert.throws(() => run((t, by) => by.get(1)), /not unique/);
  assert.throws(() => run((t, by) => by.keys({ prefix: null })), /index 'by': a: expected/);
  assert.throws(() => run((t, by) => by.keys({ start: [1, 2, 3] })), /too many/);
  assert.throws(() => run((t) => index(t, 'a').keys()), /not a public field/);
  assert.throws(() => run((t, by) => by.keys()).next(), /only during their call/);
  assert.throws(() => using('int', 'str', '$row', UNIQUE)((t) => [t.set(1, 'a'), t.set(2, 'a')]),
    { code: 'ALREADY_EXISTS', outcome: 'not_applied' });
});

test('a running scan sees changes to held rows', () => {
  const run = using('int', { due: 'int' }, 'due');
  const seen = run((t, by) => {
    const rows = range(MANY).map((due) => ({ due }));
    rows.forEach((row, id) => t.set(id, row));
    return Array.from(by.keys({ start: 0, stop: 8 }), (id) => {
      if (id === 2) [rows[0].due, rows[3].due, rows[50].due] = [6, -1, 2];
      if (id === 7) rows[51].due = 7;
      return id;
    });
  });
  assert.deepEqual(seen, [0, 1, 2, 50, 4, 5, 6, 7, 51]);
});

test('any kind of object can be a row', () => {
  class Hidden {
    #x = 0;
    get x() { return this.#x; }
    bump() { this.#x++; }
  }
  using('int', { x: 'int' }, 'x')((t, by) => {
    const shared = { x: 0 };
    const rows = [new Hidden(), new Map([['x', 0]]), Object.seal({ x: 0 }), shared, shared];
    range(MANY).forEach((id) => t.set(id, rows[id] ?? Object.freeze({ x: 0 })));
    assert.equal([...by.keys()].length, MANY);
    assert.deepEqual([structuredClone(shared), { ...shared }, shared], Array(3).fill({ x: 0 }));
    rows[0].bump();
    rows[1].set('x', 1);
    for (const row of [rows[2], shared, t.at(5)]) row.x++;
    assert.deepEqual([...by.keys({ prefix: 1 })], range(6));
  });
  using('int', 'timestamp', '$row', UNIQUE)((t, by) => {
    range(MANY).forEach((id) => t.set(id, new Date(id)));
    assert.equal([...by].length, MANY);
    t.at(0).setTime(-1);
    assert.equal(by.get(new Date(-1))[0], 0);
  });
});

test('a deleted field is seen, or fails the command', () => {
  const run = using('int', { x: ['optional', 'int'] }, 'x');
  const absent = (t, by) => [...by.keys({ prefix: null })];
  run((t) => range(MANY).forEach((x) => t.set(x, { x })));
  const kept = run((t, by) => {
    const rows = [...by.values()];
    delete t.at(1).x;
    assert.deepEqual(absent(t, by), [1]);
    return rows[0];
  });
  assert.equal(Object.getOwnPropertyDescriptor(kept, 'x').value, 0);
  assert.deepEqual(warnings, []);
  assert.throws(() => run((t, by) => delete [...by.values()][1].x),
    /table 't': x has changed without an assignment/);
  assert.throws(() => run((t, by) => {
    const row = [...by.values()][1];
    delete row.x;
    absent(t, by);
    row.x = 0;
  }), /without an assignment/);
  assert.deepEqual(run(absent), [1]);
});

test('a brief change inside a Date or a Buffer is seen', () => {
  const { setTime } = Date.prototype;
  using('int', { at: 'timestamp', raw: 'bytes' }, ['at', 'raw'], UNIQUE)((t, by) => {
    range(MANY).forEach((id) => t.set(id, { at: new Date(id), raw: Buffer.of(0) }));
    const { at, raw } = t.at(7);
    for (const change of [(n) => at.setUTCHours(n), (n) => raw.fill(n)]) {
      assert.equal([...by].length, MANY);
      change(1);
      assert.equal(by.get([at, raw])[0], 7);
      change(0);
    }
  });
  assert.equal(Date.prototype.setTime, setTime);
});

test('a random program agrees with a Map', () => {
  let seed = 1;
  const random = (end) => (seed = seed * 48271 % 2147483647) % end;
  const Row = { a: 'int', home: ['optional', { zip: 'int' }], at: 'timestamp', raw: 'bytes',
    pair: ['tuple', 'int', 'int'], other: 'int' };
  const run = using('int', Row, ['a', 'home.zip', 'at', 'raw', 'pair']);
  const fresh = (n) =>
    ({ a: n, home: null, at: new Date(0), raw: Buffer.of(0), pair: [0, 0], other: 0 });
  const rank = ([id, { a, home, at, raw, pair }]) =>
    Buffer.of(a, home ? 1 + home.zip : 0, at.getTime(), raw[0], ...pair, id);
  const changes = [(row, n) => { row.a = n; }, (row, n) => { row.home = n ? { zip: n } : null; },
    (row, n) => Object.assign(row.home ?? {}, { zip: n }), (row, n) => row.at.setTime(n),
    (row, n) => row.raw.fill(n), (row, n) => { row.pair[1] = n; }, (row) => row.pair.reverse(),
    (row, n) => { row.other = n; }];
  let model = new Map();
  const program = (t, by) => {
    const held = new Map(); // each row, and its twin in the model
    const store = (id, row, twin) => [t.set(id, row), model.set(id, twin), held.set(row, twin)];
    for (let step = 0; step < 600; step++) {
      const [id, n, choice] = [random(120), random(3), random(12)];
      const pair = [...held][random(held.size || 1)];
      if (choice === 0 || !pair) {
        store(id, fresh(n), fresh(n));
      } else if (choice === 1) {
        if (n === 0) store(id, ...pair);
        else assert.equal(t.delete(id), model.delete(id));
      } else if (choice === 2) {
        if (t.has(id)) held.set(t.at(id), model.get(id));
      } else if (choice < 5) {
        const expected = [...model].filter(([, row]) => row.a === n)
          .sort((x, y) => rank(x).compare(rank(y))).map(([key]) => key);
        assert.deepEqual([...by.keys({ prefix: n })], expected);
        const [[key, row] = []] = by.entries({ prefix: n });
        if (row) assert.equal(row, t.at(key));
        if (row) held.set(row, model.get(key));
      } else {
        const change = changes[random(changes.length)];
        pair.forEach((row) => change(row, n));
      }
    }
  };
  for (let round = 0; round < 8; round++) {
    run(program);
    const stored = run((t) => new Map(t), 'look');
    assert.deepEqual(stored, model);
    model = stored; // rows share no object after their command
  }
  assert.deepEqual(warnings, []);
});

test('changing many rows in a scan or between lookups takes linear work', (context) => {
  const COUNT = 20000;
  let [comparisons, encodings] = [0, 0];
  class Counted extends Date {
    getTime() {
      comparisons++;
      return super.getTime();
    }
  }
  const { encode } = Codec.prototype;
  context.after(() => { Codec.prototype.encode = encode; });
  Codec.prototype.encode = function counted(value) {
    encodings++;
    return encode.call(this, value);
  };
  using('int', { due: 'timestamp' }, 'due', UNIQUE)((t, by) => {
    range(COUNT).forEach((id) => t.set(id, { due: new Counted(id) }));
    for (const [id, row] of by) row.due = new Counted(COUNT + id);
    range(COUNT).forEach((id) => by.get(new Date(COUNT + id))[1].due.setTime(-id));
    assert.equal(by.keys().next().value, COUNT - 1);
  });
  assert.ok(comparisons < 400 * COUNT && encodings < 8 * COUNT, `${comparisons}, ${encodings}`);
});
