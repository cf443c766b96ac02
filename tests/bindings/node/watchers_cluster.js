// Tests reading and ending a watcher's stream. The shared cases cover the stream's contents.
// cluster.py starts the server.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { Client, Kv } = require('../../../bindings/node');

async function withKv(run) {
  const client = await Client.connect();
  try {
    return await run(new Kv(client), client);
  } finally {
    await client.close();
  }
}

test('those who ask at the same time have one change each, in order', () => withKv(async (kv) => {
  const watcher = await kv.watcher('n');
  const asked = [watcher.next(), watcher.next(), watcher.next()];
  for (const value of ['1', '2', '3']) await kv.put('n', value);
  const told = await Promise.all(asked);
  assert.deepStrictEqual(told.map(({ value }) => String(value.value)), ['1', '2', '3']);
  await watcher.close();
}));

test('a stream ends by break, close, its signal and its client', () => withKv(async (kv, client) => {
  const ended = { value: undefined, done: true };
  await kv.put('e', 'x');
  const left = await kv.watcher('e');
  for await (const change of left) {
    assert.strictEqual(String(change.value), 'x');
    break;
  }
  assert.deepStrictEqual(await left.next(), ended);

  const abort = new AbortController();
  const watchers = [await kv.watcher('none'), await kv.watcher('none', { signal: abort.signal }),
    await kv.watcher('none')];
  const asked = watchers.map((watcher) => watcher.next());
  await new Promise((resolve) => { setTimeout(resolve, 50); });
  await watchers[0].close();
  abort.abort();
  assert.deepStrictEqual(await asked[0], ended);
  assert.deepStrictEqual(await asked[1], ended);
  await client.close();
  assert.deepStrictEqual(await asked[2], ended);
}));

test('what cannot begin says why', () => withKv(async (kv) => {
  await assert.rejects(kv.watcher('x'.repeat(5000)), { appCode: 5 });
  await assert.rejects(kv.watcher('x', { signal: AbortSignal.abort() }), { code: 'CANCELLED' });
  await assert.rejects(new Kv(kv.client, 'nosuchservice').watcher('x'), { code: 'NOT_FOUND' });
}));
