// Tests locks of several callers that share a client. cluster.py starts the server.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { Client, Kv } = require('../../../bindings/node');

async function withClient(use) {
  const client = await Client.connect(process.env.RAFTCS_ENDPOINTS);
  try {
    await use(client, new Kv(client));
  } finally {
    await client.close();
  }
}

test('one request at a time is inside, each with a higher number', () =>
  withClient(async (client) => {
    let inside = 0;
    const numbers = [];
    const request = async () => {
      const kv = new Kv(client);
      const fence = await kv.lock('page');
      assert.strictEqual(++inside, 1);
      numbers.push(fence);
      await kv.put('page/last', String(fence));
      inside--;
      await kv.unlock('page', fence);
    };
    await Promise.all(Array.from({ length: 20 }, request));
    assert.deepStrictEqual(numbers, [...new Set(numbers)].sort((a, b) => a - b));
  }));

test('who aborts gives up a place, and nobody else\'s', () => withClient(async (client, kv) => {
  const first = await kv.lock('door');
  const stop = new AbortController();
  const aborted = kv.lock('door', { signal: stop.signal });
  const late = kv.lock('door', { timeout: 100 });
  const next = kv.lock('door');
  await assert.rejects(late, { code: 'TIMED_OUT', outcome: 'not_applied' });
  stop.abort();
  await assert.rejects(aborted, { code: 'CANCELLED' });
  assert.strictEqual(kv.isHeld(first), true);
  const [, again] = await Promise.allSettled([kv.unlock('door', first), kv.unlock('door', first)]);
  assert.strictEqual(again.reason.appCode, 6);
  const second = await next;
  assert.ok(second > first);
  await assert.rejects(kv.unlock('door', first), { appCode: 6 });
  assert.strictEqual(kv.isHeld(second), true);
  await kv.unlock('door', second);
}));

test('a lock that waits leaves the changes to who watches', () => withClient(async (client, kv) => {
  const fence = await kv.lock('quiet');
  const waiting = kv.lock('quiet');
  await kv.watch('seen');
  await kv.put('seen', '1');
  await kv.unlock('quiet', fence);
  await kv.unlock('quiet', await waiting);
  assert.strictEqual(String((await kv.changes().next()).value.value), '1');
}));

test('locks end with the client', () => withClient(async (client, kv) => {
  let fence;
  await withClient(async (other) => { fence = await new Kv(other).lock('left'); });
  assert.ok(await kv.lock('left', { timeout: 20000 }) > fence);
}));
