// Tests which arguments sql.js accepts and which messages it sends, without a server.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { setTimeout } = require('node:timers/promises');
const { sql } = require('../../../bindings/node');
const { RaftcsError } = require('../../../bindings/node/errors.js');
const native = require('../../../bindings/node/library.js');
const { pack, unpack } = require('../../../bindings/node/msgpack.js');

const TIMED_OUT = -203;
const UNKNOWN = 3;
const ASKS_FOR_COUNTS = '/*raftcs_counts*/select 0';
const RESULT = [[], [], 1, 7]; // one row changed, and its rowid is 7

/** Returns a client that records its messages, and answers each with `answer(kind, message)`. */
function clientOf(answer = () => [RESULT]) {
  const sent = [];
  const send = (kind) => async (service, payload, options) => {
    const message = unpack(payload);
    sent.push({ kind, service, message, options });
    return { appCode: 0, data: pack(await answer(kind, message)) };
  };
  return { sent, submit: send('command'), query: send('query') };
}

test('what no column can have is refused by its name, and nothing is sent', async () => {
  const client = clientOf();
  const db = sql.connect(client);
  const wrong = [
    [['x', undefined], /the parameter 2 is undefined, and not null, a boolean, .* or a Date/],
    [[,], /the parameter 1 is undefined/], // a hole
    [{ n: Symbol('n') }, /the parameter n is symbol/],
    [{ n: { m: 1 } }, /the parameter n is object/],
    [[2n ** 63n], /the parameter 1 needs more than 64 bits/],
    [[new Date('never')], /the parameter 1 is an invalid Date/],
    [5, /must be an array, or an object/],
    [Buffer.from('x'), /must be an array, or an object/],
    [null, /must be an array, or an object/],
  ];
  for (const [parameters, message] of wrong) {
    await assert.rejects(db.run('select ?', parameters), { name: 'TypeError', message });
    await assert.rejects(db.all('select ?', parameters), { name: 'TypeError', message });
  }
  await assert.rejects(db.run(undefined), /SQL must be a string, not undefined/);
  assert.deepStrictEqual(client.sent, []);
  assert.deepStrictEqual(await db.run('insert into a values (1)'), { changes: 1, lastId: 7 });
});

test('a connection goes on after a call that its client refuses', async () => {
  const refusals = [new RangeError('no such timeout')];
  const db = sql.connect(clientOf(() => {
    if (refusals.length > 0) throw refusals.pop();
    return [RESULT];
  }));
  await assert.rejects(db.run('delete from a'), { name: 'RangeError', message: 'no such timeout' });
  assert.deepStrictEqual(await db.run('delete from a'), { changes: 1, lastId: 7 });
});

test('what only reads is a query, and options go with it', async () => {
  const client = clientOf();
  const db = sql.connect(client, 'shop', { stale: true, timeout: 500 });
  await db.all('select 1');
  await db.all('select 1', [], { stale: false, timeout: 9 });
  await db.run('delete from a');
  const transaction = await db.begin();
  await transaction.rollback();
  const told = client.sent.map(({ kind, service, options: { stale, timeout } }) =>
    [kind, service, stale, timeout]);
  assert.deepStrictEqual(told, [['query', 'shop', true, 500], ['query', 'shop', false, 9],
    ['command', 'shop', undefined, 500]]);
});

test('calls of one connection go one after the other, and can be given up meanwhile', async () => {
  let isBusy = false;
  const client = clientOf(async () => {
    assert.ok(!isBusy);
    isBusy = true;
    await setTimeout(20);
    isBusy = false;
    return [RESULT];
  });
  const db = sql.connect(client);
  const abort = new AbortController();
  const first = db.run('delete from a');
  const given = db.run('delete from b', [], { signal: abort.signal });
  const last = db.run('delete from c');
  abort.abort(new Error('enough'));
  const error = await given.then(() => assert.fail('it was not given up'), (reason) => reason);
  assert.deepStrictEqual([error.code, error.outcome, error.cause.message],
    ['CANCELLED', 'not_applied', 'enough']);
  assert.ok(isBusy); // it did not wait for the first call
  await Promise.all([first, last]);
  assert.deepStrictEqual(client.sent.map(({ message }) => message[1].map(([text]) => text)),
    [[ASKS_FOR_COUNTS, 'delete from a'], [ASKS_FOR_COUNTS, 'delete from c']]);
});

test('what may have happened is told, and not sent again', async () => {
  const client = clientOf((kind, [verb]) => {
    if (kind === 'command') throw new RaftcsError(TIMED_OUT, 'no answer', UNKNOWN);
    assert.strictEqual(verb, 'try');
    return [[RESULT, Buffer.alloc(8)], [RESULT, Buffer.alloc(8)]]; // the first is ASKS_FOR_COUNTS
  });
  const db = sql.connect(client);
  const lost = { name: 'RaftcsError', code: 'TIMED_OUT', mayHaveHappened: true,
    message: 'TIMED_OUT: no answer' };
  await assert.rejects(db.run('delete from a'), lost);
  let runs = 0;
  await assert.rejects(db.transaction(async (transaction) => {
    runs++;
    await transaction.run('delete from a');
  }), lost);
  assert.strictEqual(runs, 1);
  assert.deepStrictEqual(client.sent.map(({ message }) => message[0]), ['run', 'try', 'commit']);
});

test('who begins immediately gives up in time, and gives back its place', async () => {
  const client = clientOf((kind, [verb]) => (verb === 'unlock' ? [] : [false, 10000]));
  const db = sql.connect(client, 'shop', { lockTimeout: 30 });
  await assert.rejects(db.begin({ immediate: true }), { code: 'SQLITE_BUSY' });
  assert.strictEqual(client.sent.at(-1).message[0], 'unlock');
  assert.throws(() => sql.connect(client, 'shop', { lockTimeout: -1 }), RangeError);
});

test('connections with the same settings share a session, and the last one ends it', async (t) => {
  const create = t.mock.method(native, 'create');
  const close = t.mock.method(native, 'close');
  const settings = { 'client.endpoints': ['127.0.0.1:1', '127.0.0.1:2'] };
  const one = sql.connect(settings);
  const two = sql.connect('127.0.0.1:1,127.0.0.1:2', 'shop');
  const other = sql.connect({ ...settings, 'client.name': 'other' });
  assert.strictEqual(create.mock.callCount(), 2);
  await Promise.all([other.close(), one.close(), one.close()]);
  assert.strictEqual(close.mock.callCount(), 1);
  await assert.rejects(one.run('delete from a'), { code: 'CLOSED', outcome: 'not_applied' });
  await two.close();
  assert.strictEqual(close.mock.callCount(), 2);
  await sql.connect(settings).close();
  assert.strictEqual(create.mock.callCount(), 3);
});

test('a follower wants names of tables and the version of a change', async () => {
  const db = sql.connect(clientOf());
  await assert.rejects(db.follow(5), { name: 'TypeError', message: /a name or an array/ });
  await assert.rejects(db.follow('x', { since: '5' }), { name: 'TypeError', message: /a change/ });
  await db.close();
  await assert.rejects(db.follow('x'), { code: 'CLOSED' });
});

test('a follower that cannot begin is given up, and ends its session', async () => {
  const db = sql.connect('127.0.0.1:1', 'never');
  const error = await db.follow('x', { signal: AbortSignal.timeout(20) }).catch((reason) => reason);
  assert.deepStrictEqual([error.code, error.outcome], ['CANCELLED', 'not_applied']);
  await db.close();
});

test('close() waits for the calls before it, and forgets an open transaction', async () => {
  const db = sql.connect(clientOf(() => setTimeout(10, [RESULT])));
  const transaction = await db.begin();
  const call = db.run('delete from a');
  await db.close();
  assert.deepStrictEqual(await call, { changes: 1, lastId: 7 });
  await assert.rejects(transaction.run('delete from a'), { code: 'CLOSED' });
  await transaction.rollback();
});
