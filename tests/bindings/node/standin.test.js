// Tests client.js on the mock library (../standin), for behaviour that the shared cases cannot
// express.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const { Client, Kv, Queue } = require('../../../bindings/node');

delete process.env.RAFTCS_ENDPOINTS; // ignore a developer's own cluster

async function withClient(settings, run) {
  const client = new Client({ 'client.endpoints': 'tcp://127.0.0.1:1', ...settings });
  try {
    return await run(client);
  } finally {
    await client.close();
  }
}

async function failureOf(promise) {
  return promise.then(() => assert.fail('it did not fail'), (error) => error);
}

test('a signal ends a call, and its outcome is told', () => withClient({}, async (client) => {
  const abort = new AbortController();
  const call = client.submit('any', 'never', { signal: abort.signal });
  abort.abort(new Error('enough'));
  const error = await failureOf(call);
  assert.deepStrictEqual([error.code, error.outcome, error.cause.message],
    ['CANCELLED', 'unknown', 'enough']);
  const never = await failureOf(client.submit('any', 'echo x', { signal: abort.signal }));
  assert.strictEqual(never.outcome, 'not_applied');
}));

test('bounds that cannot be are refused', () => withClient({}, async (client) => {
  for (const wrong of [{ maxAge: -1 }, { maxAge: 'old' }, { minIndex: -1 }, { minIndex: 0.5 }]) {
    await assert.rejects(async () => client.query('any', 'echo x', wrong), RangeError);
  }
  const fine = await client.query('any', 'echo x', { maxAge: 0.5, minIndex: 7 });
  assert.strictEqual(String(fine.data), 'x');
}));

test('an idempotency key of a wrong length is explained', () => withClient({}, async (client) => {
  for (const name of ['', 'ö'.repeat(65)]) {
    await assert.rejects(client.submit('any', 'echo x', { name }),
      { code: 'INVALID_ARGUMENT', outcome: 'not_applied', message: /1 to 128 bytes.*hash/ });
  }
}));

test('calls wait for room, in order, and can be given up meanwhile', () =>
  withClient({ 'standin.outstanding_max': 1 }, async (client) => {
    const held = client.submit('any', 'hold');
    const abort = new AbortController();
    const given = failureOf(client.submit('any', 'echo up', { signal: abort.signal }));
    const waiting = ['a', 'b', 'c'].map((text) => client.submit('any', `echo ${text}`));
    abort.abort();
    assert.strictEqual((await given).outcome, 'not_applied');
    const other = client.submit('any', 'release'); // this waits too, to keep the order
    await assert.rejects(Promise.race([...waiting, other,
      new Promise((_, reject) => { setTimeout(reject, 50, new Error('nothing')); })]), /nothing/);
    await client.close();
    assert.strictEqual((await failureOf(held)).code, 'CLOSED');
    for (const call of [...waiting, other]) {
      assert.strictEqual((await failureOf(call)).outcome, 'not_applied');
    }
  }));

test('a push waits for the loop that has it', () =>
  withClient({}, async (client) => {
    const acked = async () => String((await client.submit('any', 'acked')).data);
    await client.submit('any', 'push 5');
    for await (const slow of client.requests()) {
      if (slow.id === 4) break;
      for await (const fast of client.requests()) if (fast.id === 3) break;
      assert.strictEqual(await acked(), '0');
    }
    assert.strictEqual(await acked(), '3');
    await client.requests().next();
    assert.strictEqual(await acked(), '4');
  }));

test('an iteration ends at break, by a signal and by close, and loses nothing', () =>
  withClient({}, async (client) => {
    await client.submit('any', 'push 3');
    const seen = [];
    for await (const request of client.requests()) {
      seen.push(request.id);
      if (seen.length === 2) break;
    }
    assert.strictEqual(String((await client.submit('any', 'acked')).data), '1');
    const abort = new AbortController();
    for await (const request of client.requests({ signal: abort.signal })) {
      seen.push(request.id);
      setTimeout(() => abort.abort(), 10);
    }
    setTimeout(() => client.close(), 10);
    for await (const request of client.requests()) seen.push(request.id);
    assert.deepStrictEqual(seen, [1, 2, 3]);
  }));

test('bad arguments are told before anything is sent', () => withClient({}, async (client) => {
  await assert.rejects(client.submit('any', 17), TypeError);
  await assert.rejects(client.submit('any', 'x', { timeout: -1 }), RangeError);
  await assert.rejects(client.submit('a\0b', 'x'), { code: 'INVALID_ARGUMENT' });
  await assert.rejects(new Kv(client).put('number', 17), TypeError);
  await assert.rejects(new Queue(client).put('mail'), TypeError);
  assert.throws(() => new Client(), /client.endpoints is needed|INVALID_ARGUMENT/);
  assert.throws(() => new Client({ 'client.nonsense': 1 }).close(), { name: 'RaftcsError' });
}));

test('a worker goes on with a new session after an expired one', async () => {
  const job = (id) => ({ data: Buffer.from([0x96, 0xa3, 106, 111, 98, 0xa1, 113, id, 1, 0xa0, 99]) });
  const expired = await withClient({}, async (client) => {
    await client.submit('any', 'lose');
    return failureOf(client.requests().next());
  });
  const sessions = [[job(1), expired], [job(2), expired], [job(3)]];
  const calls = [];
  const client = {
    reopen: () => calls.push('reopen'),
    submit: async () => ({ appCode: 0, data: Buffer.alloc(0) }),
    async* requests() {
      for (const item of sessions.shift()) {
        if (item === expired) throw item;
        yield item;
      }
    },
  };
  await new Queue(client).work(({ id }) => { calls.push(id); });
  assert.deepStrictEqual(calls.map(String).sort(), ['1', '2', '3', 'reopen', 'reopen']);
});
