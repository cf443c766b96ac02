// harness.test.js: tables, values, hooks and mistakes of a table service, without a cluster.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const { Harness, Refused, command, field, query, table, task } = require('raftcs');

/** A function that runs its argument as a method of a service with the table `t`. */
function using(key, row) {
  let action;
  let result;
  class Service {
    static service = { id: 'org.test.any' };
    t = table(key, row);
    change = command({}, (ctx) => { result = action(this.t, ctx, this); });
    later = task({ args: { n: 'int' } }, () => {});
    look = query({}, (ctx) => { result = action(this.t, ctx, this); });
  }
  const { service } = new Harness(Service);
  return (given, method = 'change') => {
    action = given;
    service[method]();
    return result;
  };
}

function fails(action, message) {
  assert.throws(action, { code: 'PLUGIN_FAILED', outcome: 'not_applied', message });
}

function stored(type, value) {
  const run = using('int', type);
  run((t) => t.set(1, value));
  return run((t) => t.at(1));
}

test('scans', () => {
  const run = using(['tuple', 'str', 'int'], 'int');
  const keys = [['a', -1], ['a', 2], ['ab', 0], ['b', 1]];
  run((t) => keys.forEach((key, i) => t.set(key, i)));
  assert.deepEqual(run((t) => [...t]), keys.map((key, i) => [key, i]));
  for (const [range, rows] of [[{ prefix: 'a' }, [0, 1]],
    [{ prefix: ['a'], reverse: true }, [1, 0]],
    [{ start: ['a', 0], stop: 'b' }, [1, 2]], [{ start: 'c' }, []]]) {
    assert.deepEqual(run((t) => [...t.values(range)], 'look'), rows);
  }
  assert.deepEqual(run((t) => [t.delete(['a', 2]), t.delete(['a', 2]), t.has(['a', 2]), t.size,
    t.get(['b', 2]), t.get(['a', -1])]), [true, false, false, 3, undefined, 0]);
  assert.equal(run((t) => { t.clear(); return t.size; }), 0);
  fails(() => run((t) => t.keys({ limit: 1 })), /a scan takes/);
  fails(() => run((t) => t.get('a')), /a key of table 't'/);
});

test('a row that changes in place is stored', () => {
  const run = using('str', { n: field('int', { default: 0 }), note: ['optional', 'str'],
    tags: field(['set', 'str'], { default: new Set() }) });
  const FROZEN = Object.freeze({});
  run((t) => {
    const row = {};
    t.set('a', row);
    row.n++;
    t.at('a').n++;
    t.set('b', FROZEN);
    t.at('b').note = 'first';
    t.set('c', new (class { n = 7; })());
  });
  run((t) => {
    for (const row of t.values()) row.tags.add('x');
    t.at('c').n++;
    t.delete('c');
  });
  run((t) => { t.at('a').n = 100; }, 'look');
  assert.deepEqual(run((t) => [...t.values()]), [{ n: 2, note: null, tags: new Set('x') },
    { n: 0, note: 'first', tags: new Set('x') }]);
  fails(() => run((t) => { t.at('a').nn = 1; }), /a row of table 't': there is no field 'nn'/);
  fails(() => run((t) => { t.at('a').n = 0.5; }), /n: expected a value of type int, not 0.5/);
});

test('two forms of a key are one row', () => {
  const run = using('decimal', { n: 'int' });
  run((t) => t.set('1.50', { n: 0 }));
  run((t) => { t.at('1.5').n++; t.at('1.500').n++; });
  assert.equal(run((t) => t.at('1.5').n), 2);
  run((t) => { t.at('1.5').n++; t.delete('1.50'); });
  assert.equal(run((t) => t.size), 0);
});

test('values pass exactly or are refused', () => {
  for (const [type, value] of [['bigint', 1n], ['biguint', 2n ** 64n - 1n], ['int', 2n ** 53n + 1n],
    ['duration', -1n], ['timestamp', new Date(-1)], ['float', -0], ['float32', 0.1],
    [['bytes', 2], Buffer.of(0, 255)], [['enum', [1, 2]], 2], [['enum', ['a"\n\\']], 'a"\n\\'],
    [['set', ['tuple', 'int', 'str']], new Set([[1, 'a']])], ['json', { a: [2n ** 70n, null, -0] }],
    [['map', 'timestamp', 'bool'], new Map([[new Date(0), true]])], [['optional', 'str'], null]]) {
    assert.deepEqual(stored(type, value), value);
  }
  for (const [type, value] of [['int', 2 ** 53], ['uint8', 256], ['float', 2n ** 60n],
    ['float', NaN], ['duration', 1000], ['timestamp', new Date(NaN)],
    ['timestamp', new Date(8e15)], ['str', '\ud800'],
    ['decimal', 0.1], ['float32', 0.123456789], ['json', [NaN]], ['json', new Date()],
    ['date', new Date()], [['bytes', 2], Buffer.of(0)], [['enum', ['a']], 'b'],
    [['tuple', 'int'], [1, 2]], [{ a: 'int' }, {}]]) {
    fails(() => stored(type, value), /a row of table 't'/);
  }
  assert.deepEqual(stored({ x: field('float', { default: -0 }) }, {}), { x: -0 });
});

test('JSON keeps its numerals', () => {
  const { parseJson, stringifyJson } = require('../../../../bindings/node/table_json.js');
  const text = '{"b":1.0,"1":[0.12345678901234567890123,1e999,"\\"5"]}';
  const value = parseJson(text);
  assert.equal(stringifyJson(value), text);
  value.b++;
  assert.equal(stringifyJson(value), '{"1":[0.12345678901234567890123,1e999,"\\"5"],"b":2}');
});

test('a failure or a refusal changes nothing', () => {
  const run = using('str', 'int');
  const after = (action) => () => run((t, ...rest) => { t.set('a', 1); action(t, ...rest); });
  assert.throws(after(() => { throw new Refused(3, 'no'); }), { name: 'Refused', code: 3 });
  fails(after(() => { throw new Refused(2 ** 32 + 1, 'no'); }), /from 1 to 999999/);
  fails(after((t) => t.at('b')), /RangeError: table 't' has no key 'b' \(harness.test.js:\d+\)/);
  fails(after(() => { throw null; }), /it threw null/);
  fails(after((t) => { try { t.set('x'.repeat(2000), 1); } catch { /* ignored */ } }), /limit/);
  fails(after((t, ctx, self) => { self.last = 1; }), /cannot assign to 'last'/);
  fails(after((t, ctx, self) => { self.t = 1; }), /cannot assign to 't'/);
  fails(after((t, ctx) => ctx.after(1, 'x')), /no method for timers/);
  fails(() => run((t) => t.set('a', 1), 'look'), /a query cannot write/);
  assert.equal(run((t) => t.size), 0);
});

test('nothing works after its call', () => {
  const run = using('str', 'int');
  const [t, ctx, keys] = run((own, context) => [own, context, own.keys()]);
  assert.throws(() => t.size, /only during their call/);
  fails(() => run(() => ctx.cancel('x')), /only during their call/);
  fails(() => run(() => keys.next()), /only during their call/);
  fails(() => run(() => run(() => {})), /cannot use the harness that runs it/);
});

test('the user is the caller unless a gateway names one', () => {
  class Names {
    static service = { id: 'org.test.names' };
    unused = table('int', 'str');
    who = command({ result: 'str' }, (ctx) => `${ctx.caller} ${ctx.user}`);
  }
  const harness = new Harness(Names);
  harness.useSession(7, 'gateway');
  harness.useUser('bob');
  assert.equal(harness.service.who(), 'gateway bob');
  harness.useSession(8, 'ann');
  assert.equal(harness.service.who(), 'ann ann');
  assert.throws(() => harness.useUser('a\nb'), /control characters/);
});

test('without session hooks, the session of a named user cannot be read', () => {
  class Shared {
    static service = {id: 'org.test.shared'};
    unused = table('int', 'str');
    write = command({result: 'int'}, (ctx) => ctx.session);
    read = query({result: 'int'}, (ctx) => ctx.session);
    copy = query({result: 'str'}, (ctx) => ({...ctx}).user);
  }
  const harness = new Harness(Shared);
  harness.useSession(7, 'gateway');
  assert.equal(harness.service.write(), 7);
  harness.useUser('bob');
  fails(() => harness.service.write(), /ctx\.user/);
  fails(() => harness.service.read(), /ctx\.user/);
  assert.equal(harness.service.copy(), 'bob');
});

test('timers, pushes, sessions and callers', () => {
  class Rooms {
    static service = { id: 'org.test.rooms' };
    guests = table('int', 'str');
    wake = command({ args: { ms: field('int', { default: 1000 }) } }, (ctx, { ms }) => {
      ctx.after(ms, String(ctx.session));
      ctx.at(Date.now() + 3600e3, '-1');
    });
    present = query({ result: ['list', 'str'] }, () => [...this.guests.values()]);
    onTimer(ctx, name) { ctx.push(Number(name), 'rang', ctx.nowMs, new Set([new Date(0)])); }
    onSessionStart(ctx) { this.guests.set(ctx.session, ctx.caller); }
    onSessionEnd(ctx) { this.guests.delete(ctx.session); }
  }
  const harness = new Harness(Rooms);
  harness.useSession(7, 'ann');
  harness.service.wake();
  harness.advance(999);
  assert.deepEqual([harness.pushes(), harness.service.present()], [[], ['ann']]);
  harness.advance(1);
  assert.deepEqual(harness.pushes(),
    [{ session: 7, name: 'rang', values: [1000, ['1970-01-01T00:00:00.000000000Z']] }]);
  harness.advance(7200e3);
  assert.deepEqual(harness.pushes().map(({ session }) => session), [2n ** 64n - 1n]);
  harness.endSession(7);
  assert.deepEqual(harness.service.present(), []);
  assert.throws(() => harness.service.wake(5), { code: Refused.WRONG_ARGUMENTS });
  harness.close();
  assert.throws(() => harness.service.present(), /closed/);
});

test('a task takes a copy of its arguments, and a name replaces its timer', () => {
  const Note = { text: 'str', when: field('timestamp', { default: () => new Date(7) }) };
  const seen = [];
  const harness = new Harness(class {
    static service = { id: 'org.test.notes' };
    file = task({ args: { copies: field('int', { default: 2 }), note: Note }, doc: 'Files it.' },
      (ctx, { copies, note }) => { seen.push([copies, note.text, note.when.getTime()]); });
    start = command({}, (ctx) => {
      ctx.schedule(0, this.file, { note: { text: 'replaced' } }, { name: '' });
      ctx.schedule(10n, this.file, { note: { text: 'named' } }, { name: '' });
      const note = { text: 'twice', when: new Date(1) };
      ctx.schedule(0, this.file, { note }, { name: 'x' });
      ctx.cancel('x');
      ctx.schedule(20, this.file, { note });
      ctx.schedule(new Date(Date.now() + 3600e3), this.file, { note, copies: 3 });
      note.text = 'changed';
    });
  });
  assert.deepEqual(Object.keys(harness.service), ['start']);
  harness.service.start();
  harness.advance(20);
  assert.deepEqual(seen.splice(0), [[2, 'named', 7], [2, 'twice', 1]]);
  harness.advance(7200e3);
  assert.deepEqual(seen, [[3, 'twice', 1]]);
});

test('a periodic task schedules itself', () => {
  const harness = new Harness(class {
    static service = { id: 'org.test.launch' };
    step = task({ args: { left: field('int', { default: 2 }) }, everyMs: 100 }, (ctx, { left }) => {
      ctx.push(1, 'step', ctx.nowMs);
      if (left > 0) ctx.schedule(10, this.step, { left: left - 1 });
    });
  });
  harness.advance(100);
  assert.deepEqual(harness.pushes().flatMap(({ values }) => values), [0, 10, 20, 100]);
});

test('the alias of a periodic task keeps its only schedule', () => {
  const periodic = () => task({ everyMs: 100 }, (ctx) => { ctx.push(1, 'fee', ctx.nowMs); });
  const harness = new Harness(class {
    static service = { id: 'org.test.fees' };
    charge = periodic();
  });
  harness.advance(50);
  harness.deploy(class {
    static service = { id: 'org.test.fees' };
    chargeFee = periodic();
    charge = this.chargeFee;
  });
  harness.advance(150);
  assert.deepEqual(harness.pushes().flatMap(({ values }) => values), [0, 100, 200]);
});

test('a wrong schedule fails the call', () => {
  const run = using('str', 'int');
  const schedule = (ms, name, ...rest) => () =>
    run((t, ctx, self) => ctx.schedule(ms, self[name], ...rest));
  for (const args of [undefined, 5, { n: 'five' }, { n: 5, m: 6 }]) {
    fails(schedule(1, 'later', args), /task 'later' with wrong arguments/);
  }
  fails(schedule(1, 'change'), /that task\(\) has made/);
  fails(schedule(new Date(NaN), 'later', { n: 5 }), /needs milliseconds/);
  fails(schedule(1, 'later', { n: 5 }, 'name'), /\{ name \}/);
  fails(() => run((t, ctx, self) => ctx.schedule(1, self.later, { n: 5 }), 'look'), /query/);
  assert.throws(() => task({ every: 5 }, () => {}), /write task/);
  assert.throws(() => task({ everyMs: '1h' }, () => {}), /whole milliseconds/);
});

test('only the start hook has capabilities', () => {
  const seen = [];
  const harness = new Harness(class {
    static service = { id: 'org.test.zones' };
    peek = command({}, (ctx) => this.onSessionStart(ctx));
    onSessionStart(ctx) { seen.push([...ctx.capabilities]); }
  });
  fails(harness.service.peek, /only onSessionStart has capabilities/);
  assert.throws(() => harness.useCapabilities('zone=eu'), { code: 'BAD_STATE' });
  harness.useSession(2);
  harness.useCapabilities('zone=eu,gpu=a100');
  fails(harness.service.peek, /only onSessionStart has capabilities/);
  assert.deepEqual(seen, [[], [['gpu', 'a100'], ['zone', 'eu']]]);
  const ownValue = (t, ctx) => Object.assign(ctx, { capabilities: 5 }).capabilities;
  assert.equal(using('str', 'int')(ownValue), 5);
});

test('the clock starts at Date.now(), and only advance() moves it', ({ mock }) => {
  let nowMs = Date.UTC(2001, 0, 1);
  const fake = mock.method(Date, 'now', () => nowMs);
  const harness = new Harness(class {
    static service = { id: 'org.test.alarm' };
    set = command({}, (ctx) => ctx.at(Date.now() + 1000, 'x'));
    onTimer(ctx) { ctx.push(1, 'rang'); }
  });
  harness.service.set();
  nowMs += 5000;
  harness.advance(999);
  fake.mock.restore();
  assert.equal(harness.pushes().length, 0);
  harness.advance(1);
  assert.equal(harness.pushes().length, 1);
});

test('a deployment renames and adds fields, or is refused', () => {
  const build = (Row) => class {
    static service = { id: 'org.test.rows', doc: 'Has "one"\nrow.' };
    rows = table('int', Row);
    put = command({ args: { row: Row } }, (ctx, { row }) => this.rows.set(1, row));
    get = query({ result: Row }, () => this.rows.at(1));
  };
  const harness = new Harness(build({ owner: 'str' }));
  const older = harness.service;
  older.put({ row: { owner: 'ann' } });
  harness.deploy(build({ holder: field('str', { was: 'owner', doc: 'A "name".' }),
    since: field('timestamp', { default: new Date(5) }) }));
  assert.throws(() => harness.deploy(build({ owner: 'int' })), { code: 'VERSION_MISMATCH' });
  assert.deepEqual(harness.service.get(), { holder: 'ann', since: new Date(5) });
  assert.deepEqual([older.get(), older.get.watch().next().value], Array(2).fill({ owner: 'ann' }));
});

test('a renamed table skips unreadable rows', () => {
  const harness = new Harness(class {
    static service = { id: 'org.test.shop' };
    sales = table('int', ['enum', ['open', 'sold']]);
    fill = command({}, () => ['sold', 'open'].forEach((row, key) => this.sales.set(key, row)));
  });
  harness.service.fill();
  harness.deploy(class {
    static service = { id: 'org.test.shop' };
    orders = table('int', ['enum', ['open']], { was: 'sales', skipUnreadable: true });
    all = query({ result: 'str' }, () => [...this.orders].join());
  });
  assert.equal(harness.service.all(), '1,open');
  assert.throws(() => table('int', 'int', { renamed: 'sales' }), /a table takes/);
});

test('mistakes in a declaration or a result', () => {
  assert.throws(() => table('str', { a: 'strng' }), /row of a table: a: 'strng' is not a type/);
  assert.throws(() => table('str', { a: field('int', { default: 'x' }) }), /a: expected/);
  assert.throws(() => using('float', 'int'), /a key is/);
  assert.throws(() => command({}, async () => {}), /synchronous/);
  assert.throws(() => command({ name: 'str' }, () => {}), /args, result/);
  assert.throws(() => command({ subscription: 'false' }, () => {}), /true or false/);
  assert.throws(() => query({ subscription: true }, () => {}), /only a command/);
  const { service } = new Harness(class {
    static service = { id: 'org.test.results' };
    later = command({}, () => Promise.reject(new Error('late')));
    wrong = query({ result: 'str' }, () => 1);
    undeclared = query({}, () => 1);
  });
  fails(service.later, /synchronous/);
  fails(service.wrong, /its result: expected a value of type str, not 1/);
  fails(service.undeclared, /its result/);
});
