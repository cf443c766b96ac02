// watches.test.js: live queries in a harness and on an embedded node. It needs --expose-gc.
'use strict';

const assert = require('node:assert/strict');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { Client, Harness, RaftcsError, Refused, Server, query } = require('raftcs');
const native = require('../../../../bindings/node/library.js');
const { encode } = require('../../../../bindings/node/msgpack.js');
const { proxyOf } = require('../../../../bindings/node/service_proxy.js');
const Jobs = require('./jobs.js');

const ENDED = { value: undefined, done: true };
const job = (id, name) => ({ id, name, state: 'ready', due: id, urgent: false });

async function until(condition) {
  for (const end = Date.now() + 30000; !await condition(); await sleep(10)) {
    assert.ok(Date.now() < end, `timed out: ${condition}`);
  }
}

test('in a harness', () => {
  const { service } = new Harness(Jobs);
  const watch = service.find.watch({ name: 'a' });
  assert.throws(() => watch.next(), { name: 'Refused', code: 1 });
  service.put(job(2, 'b'));
  assert.throws(() => watch.next(), { code: 'TIMED_OUT' });
  service.put(job(1, 'a'));
  const [first] = watch;
  assert.deepEqual([first, watch.next()], [1, ENDED]);
  assert.throws(() => service.remove.watch({ id: 1 }), /only a query/);
});

test('a harness repeats an equal result after a write to what was read', () => {
  const harness = new Harness(Jobs);
  const { service } = harness;
  service.put(job(1, 'a'));
  const [plain, repeating] =
    [service, harness.serviceWith({ repeat: true })].map((x) => x.find.watch({ name: 'a' }));
  assert.deepEqual([plain.next().value, repeating.next().value], [1, 1]);
  service.remove({ id: 1 });
  service.put(job(1, 'a'));
  assert.equal(repeating.next().value, 1);
  service.put(job(2, 'b'));
  for (const each of [plain, repeating]) assert.throws(() => each.next(), { code: 'TIMED_OUT' });
  assert.throws(() => harness.serviceWith({ repeats: true }), /takes \{ repeat/);
});

test('a run is shared unless it sees its caller', (context) => {
  const { mock } = context.mock.method(native.txn, 'ignoreCaller');
  const isShared = (body) => {
    class Service {
      static service = { id: 'org.test.any' };
      look = query({ result: 'json' }, body);
    }
    const before = mock.callCount();
    try {
      new Harness(Service).service.look();
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
    }
    return mock.callCount() > before;
  };
  const refuse = (text) => { throw new Refused(1, text); };
  for (const body of [() => 1, (ctx) => 1, (ctx) => ctx.nowMs, () => refuse('no')]) {
    assert.ok(isShared(body), String(body));
  }
  for (const body of [(ctx) => ctx.session, ({ user }) => user, (ctx) => ({ ...ctx }),
    (ctx) => refuse(ctx.caller), (...all) => all[0].user, (ctx) => Object.create(ctx).user,
    function named() { return arguments[0].user; }, (ctx) => ({ get x() { return ctx.user; } })]) {
    assert.ok(!isShared(body), String(body));
  }
});

test('a watch by name keeps a result while it fetches a newer description', async () => {
  const description = (result) =>
    ['raftcs.methods/1', { methods: [{ name: 'look', kind: 'query', arguments: [], result }] }];
  const steps = [description('int'), 'new', new RaftcsError(-203), description('str')];
  const next = async () => {
    if (steps[0] instanceof Error) throw steps.shift();
    return { appCode: 0, data: encode(steps.shift()), index: 1 };
  };
  const watch = proxyOf(null, () => ({ next, close() {} }), 'any').look.watch();
  await assert.rejects(watch.next(), { code: 'TIMED_OUT' });
  assert.equal((await watch.next()).value, 'new');
});

test('on an embedded node', async (context) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'raftcs-node-'));
  const node = await Server.start({ 'server.id': 1, 'server.data': path.join(folder, 'data'),
    'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0',
    'client.request.timeout_ms': 60000 }, [require.resolve('./jobs.js')]);
  const others = [];
  const connect = async (settings, options) => {
    others.push(await Client.connect({ ...node.clientSettings(), ...settings }, options));
    return others.at(-1);
  };
  try {
    await until(async () => (await node.admin('status')).services.length > 0);
    await checkNode(context, node.client(), connect);
  } finally {
    await Promise.all(others.map((each) => each.close()));
    await node.close();
    fs.rmSync(folder, { recursive: true });
  }
});

async function checkNode(context, client, connect) {
  const jobs = client.service(Jobs);

  await context.test('each kind of watch continues after a refusal and a timeout', async () => {
    const watches = [jobs.find.watch({ name: 'a' }), client.service('jobs').find.watch('a'),
      client.serviceSync(Jobs).find.watch({ name: 'a' })];
    for (const watch of watches) {
      await assert.rejects(async () => watch.next(), { name: 'Refused', code: 1 });
      await assert.rejects(async () => watch.next({ timeout: 20 }), { code: 'TIMED_OUT' });
      await assert.rejects(async () => watch.next(20), TypeError);
    }
    const { index } = await jobs.put.withIndex(job(1, 'a'));
    for (const watch of watches) {
      for await (const id of watch) {
        assert.ok(id === 1 && watch.index >= index);
        break;
      }
      assert.deepEqual(await watch.next(), ENDED);
    }
    const read = client.serviceSync(Jobs, { minIndex: index }).find.withIndex({ name: 'a' });
    assert.ok(index > 0 && read.result === 1 && read.index >= index);
  });

  await context.test('each kind of watch can repeat an equal result', async () => {
    const options = { repeat: true };
    const plain = jobs.find.watch({ name: 'a' });
    const watches = [client.service(Jobs, options).find.watch({ name: 'a' }),
      client.service('jobs', options).find.watch('a'),
      client.serviceSync(Jobs, options).find.watch({ name: 'a' })];
    for (const watch of [plain, ...watches]) await watch.next();
    await jobs.remove({ id: 1 });
    await jobs.put(job(1, 'a'));
    for (const watch of watches) assert.equal((await watch.next({ timeout: 30000 })).value, 1);
    await assert.rejects(plain.next({ timeout: 50 }), { code: 'TIMED_OUT' });
    for (const watch of [plain, ...watches]) watch.close();
  });

  await context.test('a cancelled wait loses no result', async () => {
    const watch = jobs.next_up.watch({ count: 1 });
    await watch.next();
    for (let i = 0; i < 20; i++) {
      const controller = new AbortController();
      const step = watch.next({ signal: controller.signal })
        .catch((error) => assert.equal(error.code, 'CANCELLED'));
      const write = jobs.put(job(1, `n${i}`));
      if (i % 2) await write;
      controller.abort();
      assert.deepEqual((await step ?? await watch.next({ timeout: 30000 })).value, [`n${i}`]);
      await write;
    }
  });

  await context.test('closing ends a wait', async () => {
    for (const target of [Jobs, 'jobs']) {
      const [other, controller] = [await connect(), new AbortController()];
      for (const [close, signal] of [[(watch) => watch.close()],
        [() => controller.abort(), controller.signal], [() => other.close()]]) {
        const watch = other.service(target, { signal }).urgent.watch();
        await watch.next();
        const step = watch.next();
        await assert.rejects(watch.next(), { code: 'BAD_STATE' });
        await close(watch);
        assert.deepEqual([await step, await watch.next()], [ENDED, ENDED]);
      }
    }
  });

  await context.test('mistakes', async () => {
    assert.throws(() => jobs.remove.watch({ id: 1 }), /only a query/);
    assert.throws(() => jobs.find.watch({ name: 1 }), { code: Refused.WRONG_ARGUMENTS });
    const named = client.service('jobs');
    await assert.rejects(named.remove.watch(1).next(), /only a query/);
    await assert.rejects(named.none.watch().next(), { code: Refused.NO_SUCH_METHOD });
    await assert.rejects(client.service('none').find.watch().next(), { code: 'NOT_FOUND' });
  });

  await context.test('a call does not queue behind watches', async () => {
    const limited = (await connect({ 'client.request.outstanding_max': 1 })).service(Jobs);
    const watch = limited.urgent.watch();
    await watch.next();
    const step = watch.next();
    await assert.rejects(limited.urgent(), { code: 'BUSY' });
    watch.close();
    await step;
    await Promise.all([limited.urgent(), limited.urgent()]);
  });

  await context.test('a watch outlives its session', async () => {
    const other = await connect();
    const watch = other.service(Jobs).next_up.watch({ count: 1 });
    await watch.next();
    await (await connect({}, { session: other.exportSession() })).close();
    await assert.rejects(other.requests().next());
    await jobs.put(job(1, 'later'));
    for (const each of [watch, other.service('jobs').next_up.watch(1)]) {
      assert.deepEqual((await each.next({ timeout: 30000 })).value, ['later']);
    }
  });

  await context.test('a dropped watch is closed', async ({ mock }) => {
    const [opened, closed] = ['watch', 'unwatch'].map((x) => mock.method(native.tables, x).mock);
    const { signal } = new AbortController();
    await client.service(Jobs, { signal }).urgent.watch().next();
    const [{ arguments: [handle], result: number }] = opened.calls;
    await until(() => {
      global.gc();
      return closed.calls.some(({ arguments: [x, y] }) => x === handle && y === number);
    });
    assert.ok(!signal.aborted);
  });
}
