// Tests the binding's arguments and results on the mock library (../standin): abort signals, bytes
// from other realms, stack traces and server addresses.
'use strict';

const assert = require('node:assert');
const { test } = require('node:test');
const vm = require('node:vm');
const { Client, Kv } = require('../../../bindings/node');

const ENDPOINT = '127.0.0.1:1';
delete process.env.RAFTCS_ENDPOINTS; // ignore a developer's own cluster

async function withClient(run) {
  const client = new Client(ENDPOINT);
  try {
    return await run(client);
  } finally {
    await client.close();
  }
}

test('one signal serves thousands of calls, and ends them all', () => withClient(async (client) => {
  const warnings = [];
  const warn = (warning) => warnings.push(warning);
  process.on('warning', warn);
  const abort = new AbortController();
  const { signal } = abort;
  await Promise.all(Array.from({ length: 2000 }, () => client.submit('any', 'echo x', { signal })));
  const ended = Array.from({ length: 500 }, () => client.submit('any', 'never', { signal }));
  const readers = Array.from({ length: 50 }, () => client.requests({ signal }).next());
  abort.abort(new Error('enough'));
  for (const { reason } of await Promise.allSettled(ended)) {
    assert.deepStrictEqual([reason.code, reason.cause.message], ['CANCELLED', 'enough']);
  }
  assert.ok((await Promise.all(readers)).every(({ done }) => done));
  await new Promise((resolve) => { setImmediate(resolve); }); // warnings arrive in a later tick
  process.off('warning', warn);
  assert.deepStrictEqual(warnings, []);
}));

test('bytes of another realm are bytes, as under jsdom', () => withClient(async (client) => {
  const foreign = vm.runInNewContext('Uint8Array.from([101, 99, 104, 111, 32, 120])'); // echo x
  assert.ok(!(foreign instanceof Uint8Array));
  assert.strictEqual(String((await client.submit('any', foreign)).data), 'x');
  const sent = [];
  const kv = new Kv({ submit: async (_, payload) => {
    sent.push(payload);
    return { appCode: 0, data: Buffer.from([0x91, 7]) };
  } });
  assert.strictEqual(await kv.put('k', foreign), 7);
  assert.strictEqual(await kv.put('k', Buffer.from(foreign)), 7);
  assert.deepStrictEqual(sent[0], sent[1]);
}));

test('a service that is too old for a command says what to do', async () => {
  const kv = new Kv({ submit: async () => ({ appCode: 4, data: Buffer.alloc(0) }) }, 'store');
  await assert.rejects(kv.transact([], {}), /version 2: run raftcs service upgrade store/);
  await assert.rejects(kv.watch('k', { from: 1 }), /needs behaviour version 3/);
  await assert.rejects(kv.put('k', 'v'), { appCode: 4, message: /malformed kv command/ });
});

test('the stack of an error names the line that made the call', () => withClient(async (client) => {
  async function theCaller(call) {
    await call();
  }
  const kv = new Kv(client, 'any');
  const calls = {
    event: () => client.submit('any', 'late'),
    refusal: () => client.submit('a\0b', 'x'),
    kv: () => kv.put('k', 'v', { signal: AbortSignal.abort() }),
    lock: () => new Kv(client, 'never').lock('door', { timeout: 10 }),
    all: () => Promise.all([client.submit('any', 'late')]),
    requests: async () => {
      await client.submit('any', 'lose');
      for await (const request of client.requests()) assert.fail(String(request.id));
    },
  };
  for (const [name, call] of Object.entries(calls)) {
    const error = await theCaller(call).then(() => assert.fail(name), (reason) => reason);
    assert.match(error.stack, /^RaftcsError: [A-Z_]+: .*\n/, name);
    assert.match(error.stack, /theCaller.*caller\.test\.js:\d+/, `${name}: ${error.stack}`);
  }
}));

test('the servers are those given, else those of RAFTCS_ENDPOINTS', async () => {
  assert.throws(() => new Client(), { code: 'INVALID_ARGUMENT' });
  process.env.RAFTCS_ENDPOINTS = ENDPOINT;
  await new Client().close();
  await new Client({ 'client.name': 'x' }).close();
  process.env.RAFTCS_ENDPOINTS = '';
  assert.throws(() => new Client(), { code: 'INVALID_ARGUMENT' });
  delete process.env.RAFTCS_ENDPOINTS;
  await new Client(ENDPOINT).close();
});
