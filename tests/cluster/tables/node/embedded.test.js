// embedded.test.js: both kinds of service in an embedded node, and the clients that call them.
'use strict';

const assert = require('node:assert/strict');
const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { test } = require('node:test');
const { Client, Refused, Server, TestCluster, command, field, query, table } = require('raftcs');

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'raftcs-node-'));
process.on('exit', () => fs.rmSync(folder, { recursive: true }));
fs.mkdirSync(path.join(folder, 'node_modules'));
fs.symlinkSync(path.resolve(__dirname, '../../../..'), path.join(folder, 'node_modules/raftcs'));

function write(name, text) {
  fs.writeFileSync(path.join(folder, name), text);
  return path.join(folder, name);
}

const settingsOf = (name) => ({ 'server.id': 1, 'server.data': path.join(folder, name),
  'server.client_listen': '127.0.0.1:0', 'server.peer_listen': '127.0.0.1:0',
  'client.request.timeout_ms': 60000 });

/** A new cluster holds back its clients for only 5 seconds while it creates its services. */
async function serviceIsCreated(node) {
  for (const until = Date.now() + 30000; (await node.admin('status')).services.length === 0;) {
    if (Date.now() > until) throw new Error('the node has not created its service');
    await new Promise((resolve) => { setTimeout(resolve, 10); });
  }
}

async function withNode(name, files, use, settings = {}) {
  const node = await Server.start({ ...settingsOf(name), ...settings }, files);
  try {
    if (files.length > 0) await serviceIsCreated(node);
    await use(node.client(), node);
  } finally {
    await node.close();
  }
}

/** A deterministic service as tsc writes it: `last?: string` leaves no trace in the class. */
const COMPILED = `class Notes {
  static service = { id: 'org.test.notes' };
  static commands = { note: { args: { text: 'str' } }, notify: { args: { to: 'int' } } };
  static queries = { read: { result: ['optional', 'str'] } };
  note(ctx, text) { this.last = text; }
  notify(ctx, to) { ctx.push(to, 'hello'); }
  read() { return this.last; }
}`;

test('export default, as tsc compiles it', async () => {
  const file = write('default.js', `Object.defineProperty(exports, '__esModule', { value: true });
    exports.default = ${COMPILED}`);
  await withNode('default', [file], async (client) => {
    assert.equal(await client.service('notes').read(), null);
  });
  await assert.rejects(Server.start({}, [write('none.js', '')]), /must export a service class/);
});

test('an optional field of a deterministic service', async () => {
  const files = [write('optional.js', `module.exports = ${COMPILED}`)];
  await withNode('optional', files, async (client, node) => {
    await client.service('notes', { timeout: 20000 }).note('first');
    await node.admin('snapshot');
  });
  await withNode('optional', files, async (client) => {
    assert.equal(await client.service('notes').read(), 'first');
  });
});

test('a push to a negative session', async () => {
  await withNode('negative', [write('negative.js', `module.exports = ${COMPILED}`)],
    (client) => client.service('notes', { timeout: 20000 }).notify(-1));
});

test('a thread of a table service runs its timers, also after a late error', async () => {
  const marker = path.join(folder, 'rang');
  const file = write('late.js', `const { command, table } = require('raftcs');
    module.exports = class {
      static service = { id: 'org.test.late' };
      t = table('int', 'int');
      run = command({ result: 'int' }, () => {
        setTimeout(() => {
          setTimeout(() => require('node:fs').writeFileSync('${marker}', ''), 10);
          this.t.set(1, 1);
        });
        return this.t.size;
      });
    }`);
  await withNode('late', [file], async (client) => {
    await client.service('late').run();
    for (const until = Date.now() + 30000; !fs.existsSync(marker);) {
      assert.ok(Date.now() < until, 'the timer has not run');
      await new Promise((resolve) => { setTimeout(resolve, 10); });
    }
    assert.equal(await client.service('late').run(), 0);
  });
});

test('a running node keeps the code that it started with', async () => {
  const body = `class { static service = { id: 'org.test.word' };
    static queries = { word: { result: 'str' } }; word() { return word; } }`;
  for (const [name, source] of [
    ['word.js', `const { word } = require('./part.js'); module.exports = ${body}`],
    ['word.mjs', `import { word } from './part.js'; export default ${body}`]]) {
    const [file, data] = [write(name, source), write('data.json', '"old"')];
    write('part.js', "exports.word = require('./data.json');");
    await withNode(`${name}.data`, [file], async (client, node) => {
      assert.equal(await client.service('word').word(), 'old');
      write(name, source.replace('return word', 'return "new"'));
      write('part.js', 'half written (');
      fs.rmSync(data);
      await node.admin('service_create', { name: 'later', type: 'org.test.word' });
      assert.equal(await client.service('later', { timeout: 20000 }).word(), 'old');
    });
  }
});

test('later workers resolve modules as the first one did, and print no warning', () => {
  const files = {
    'package.json': '{}',
    'node_modules/dual/package.json': '{ "exports": { "import": "./a.mjs", "require": "./b.js" } }',
    'node_modules/dual/a.mjs': 'export default "imported";',
    'node_modules/dual/b.js': 'module.exports = "required";',
    'one/node_modules/part.js': 'module.exports = "one";',
    'two/node_modules/part.js': 'module.exports = "two";',
    'all.js': `module.exports = require('./parts.js');`,
    'parts.js': `exports.parts = ['one', 'two']
      .map((name) => require(require.resolve('part', { paths: [__dirname + '/' + name] })));`,
    'service.mjs': `import { createRequire } from 'node:module';
      import imported from 'dual';
      import { parts } from './all.js';
      const words = [imported, createRequire(import.meta.url)('dual'), ...parts].join();
      export default class { static service = { id: 'org.test.words' };
        static queries = { words: { result: 'str' } }; words() { return words; } }`,
  };
  for (const [name, text] of Object.entries(files)) {
    fs.mkdirSync(path.dirname(path.join(folder, 'app', name)), { recursive: true });
    write(`app/${name}`, text);
  }
  const program = write('resolving.js', `(async () => {
    const node = await require('raftcs').Server.start(${JSON.stringify(settingsOf('resolves'))},
      [__dirname + '/app/service.mjs']);
    await (${serviceIsCreated})(node);
    fs.rmSync(__dirname + '/app', { recursive: true });
    fs.mkdirSync(__dirname + '/app');
    fs.writeFileSync(__dirname + '/app/package.json', '{ "type": "module" }');
    await node.admin('service_create', { name: 'later', type: 'org.test.words' });
    console.log(await node.client().service('later').words());
    await node.close();
  })();
  const fs = require('node:fs');`);
  const { stdout, stderr } = spawnSync(process.execPath, ['--pending-deprecation', program],
    { timeout: 60000, encoding: 'utf8' });
  assert.equal(stdout, 'imported,required,one,two\n', stderr);
  assert.doesNotMatch(stderr, /\(node:\d+\)/);
});

test('exits of the program do not disable its service', async () => {
  const marker = path.join(folder, 'creating');
  // The program exits while the node waits for the new instance.
  const file = write('slow.js', `module.exports = ${COMPILED};
    const { channel } = require('node:worker_threads').workerData ?? {};
    if (channel && process.env.MARKER) {
      require('node:fs').writeFileSync(process.env.MARKER, '');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
    }`);
  for (const exit of ['process.exit(1)', 'throw new Error("no config")']) {
    const program = write('host.js', `const { existsSync } = require('node:fs');
      require('raftcs').Server.start(${JSON.stringify(settingsOf('exits'))}, ['${file}']);
      setInterval(() => { if (existsSync(process.env.MARKER)) ${exit}; }, 5);`);
    const { status } = spawnSync(process.execPath, [program],
      { env: { ...process.env, MARKER: marker }, timeout: 60000 });
    assert.equal(status, 1);
    fs.rmSync(marker);
  }
  await withNode('exits', [file], (client) => client.service('notes', { timeout: 20000 }).read());
});

test('output continues, however it is written', () => {
  const file = write('talks.js', `module.exports = class extends (${COMPILED}) {
    note(ctx, text) { process.stdout.write(text); require('node:console').log(text); } }`);
  const program = write('talking.js', `(async () => {
    const node = await require('raftcs').Server.start(${JSON.stringify(settingsOf('talks'))},
      ['${file}']);
    await (${serviceIsCreated})(node);
    for (const text of 'ab') await node.client().service('notes').note(text);
    await node.close();
  })()`);
  const { status, signal, stdout, stderr } =
    spawnSync(process.execPath, [program], { timeout: 60000, encoding: 'utf8' });
  assert.deepEqual([status ?? signal, stdout], [0, 'aa\nbb\n'], `${signal} ${stdout} ${stderr}`);
});

test('a call that hangs, exits or awaits fails alone', async () => {
  const file = write('hangs.mjs', `import { command, query, table } from 'raftcs';
    export default class {
      static service = { id: 'org.test.hangs', timeoutMs: 1500 };
      rows = table('str', 'int');
      put = command({ args: { how: 'str' } }, (ctx, { how }) => {
        this.rows.set(how, 1);
        if (how === 'hang') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
        if (how === 'exit') process.exit(1);
        if (how === 'await') [1].forEach(async (n) => this.rows.set('late', await n));
        if (how === 'reject') [1].forEach(async () => this.rows.at('none'));
      });
      keys = query({ result: ['list', 'str'] }, () => [...this.rows.keys()]);
    }`);
  await withNode('hangs', [file], async (client, server) => {
    const hangs = client.service('hangs');
    await assert.rejects(hangs.put('exit'),
      { code: 'PLUGIN_FAILED', message: /thread has exited/ });
    await assert.rejects(hangs.put('hang'), { code: 'PLUGIN_FAILED', message: /deadline of 1500/ });
    await assert.rejects(hangs.put('await'), { code: 'PLUGIN_FAILED', message: /an await/ });
    await assert.rejects(hangs.put('reject'), { code: 'PLUGIN_FAILED', message: /no key 'none'/ });
    await hangs.put('fine');
    assert.deepEqual(await hangs.keys(), ['fine']);
    await server.admin('table_quota_set', { mode: 'fixed', bytes: 1 });
    await assert.rejects(hangs.put('full'), { code: 'PLUGIN_FAILED', appCode: Refused.OVER_QUOTA });
  });
});

const threadsOf = (mark) => `const { Refused, command, query, table } = require('raftcs');
  const { isMainThread } = require('node:worker_threads');
  module.exports = class {
    static service = { id: 'org.test.threads', timeoutMs: 1500 };
    rows = table('str', 'int');
    put = command({ args: { key: 'str', row: 'int' } },
      (ctx, { key, row }) => { this.rows.set(key, row); });
    get = query({ args: { key: 'str' }, result: 'int' }, (ctx, { key }) => this.rows.at(key));
    where = query({ result: 'str' }, () => (isMainThread ? 'main' : 'worker') + '${mark}');
    sleep = query({ args: { marker: 'str' } }, (ctx, { marker }) => {
      const { existsSync, writeFileSync } = require('node:fs');
      for (const until = Date.now() + 20000; !existsSync(marker);) {
        if (Date.now() > until) return writeFileSync(marker + '.late', '');
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10);
      }
    });
    bad = query({ args: { how: 'str' } }, (ctx, { how }) => {
      if (how === 'refuse') throw new Refused(7, 'not today');
      if (how === 'write') this.rows.set('x', 1);
      if (how === 'nest') globalThis.nest();
      while (how === 'loop') this.rows.has('x');
    });
  };`;

test('a blocking query runs on its thread, and fails as any other', async () => {
  const file = write('threads.js', threadsOf(''));
  const Threads = require(file);
  await withNode('threads', [file], async (client, node) => {
    await client.service(Threads).put({ key: 'a', row: 1 });
    const reader = client.serviceSync(Threads);
    for (const options of [{}, { stale: true }, { minIndex: 1 }]) {
      assert.equal(client.serviceSync(Threads, options).where(), 'main');
      assert.equal(client.serviceSync(Threads, options).get({ key: 'a' }), 1);
    }
    assert.equal(await client.service(Threads).where(), 'worker');

    assert.throws(() => reader.bad({ how: 'refuse' }), (e) => e instanceof Refused && e.code === 7);
    assert.throws(() => reader.get({ key: 'b' }), { code: 'PLUGIN_FAILED', message: /threads.js/ });
    assert.throws(() => reader.get({ key: 1 }), { code: Refused.WRONG_ARGUMENTS });
    assert.throws(() => reader.bad({ how: 'write' }), { code: 'PLUGIN_FAILED' });
    assert.throws(() => reader.bad({ how: 'loop' }), { message: /deadline of 1500/ });
    assert.throws(() => client.serviceSync(Threads, { timeout: 20 }).bad({ how: 'loop' }),
      { code: 'TIMED_OUT' });
    globalThis.nest = reader.where;
    assert.throws(() => reader.bad({ how: 'nest' }), { message: /WRONG_THREAD/ });
    assert.throws(() => client.serviceSync(Threads, { service: 'none' }).where(),
      { code: 'NOT_FOUND' });
    assert.throws(() => reader.put({ key: 'a', row: 2 }), /put is a command/);
    assert.throws(() => client.serviceSync('threads'), /takes a class/);
    assert.throws(() => client.serviceSync(Threads, { signal: AbortSignal.abort() }), /takes only/);
    assert.equal(reader.get({ key: 'a' }), 1);

    // The node's code decides, so another version of the class does not run.
    const Other = require(write('other.js', threadsOf(' 2')));
    assert.equal(client.serviceSync(Other).where(), 'worker');
    // The method sleeps until the file exists, which this thread must be free to create.
    const marker = path.join(folder, 'awake');
    assert.throws(() => client.serviceSync(Other, { timeout: 100 }).sleep({ marker }),
      { code: 'TIMED_OUT' });
    assert.ok(!fs.existsSync(`${marker}.late`));
    fs.writeFileSync(marker, '');
    await node.close();
    assert.throws(reader.where, { code: 'CLOSED' });
  });
});

test('a blocking query on a follower sees every acknowledged command', async () => {
  const file = write('followers.js', threadsOf(''));
  const Threads = require(file);
  const cluster = await TestCluster.start(3, [file],
    { settings: { 'client.request.timeout_ms': 60000 } });
  try {
    await Promise.all(cluster.nodes.map(serviceIsCreated));
    const readers = cluster.nodes.map((node) => node.client().serviceSync(Threads));
    const places = cluster.nodes.map(() => new Set());
    for (let row = 0; row < 60; row++) {
      await cluster.nodes[row % 3].client().service(Threads).put({ key: 'a', row });
      assert.deepEqual(readers.map((reader) => reader.get({ key: 'a' })), [row, row, row]);
      readers.forEach((reader, i) => places[i].add(reader.where()));
    }
    assert.ok(places.every((each) => each.has('main')));
  } finally {
    await cluster.close();
  }
});

test('clients convert values, and leave defaults to the service', async () => {
  const shop = (extra, more) => write('shop.js', `const { command, field } = require('raftcs');
    const Order = { when: 'timestamp', tags: field(['set', 'str'], { default: new Set() }),
      ${more} };
    module.exports = class {
      static service = { id: 'org.test.shop' };
      order = command({ args: { order: Order, count: field(['optional', 'bigint'], { default: 1n }),
        ${extra} }, result: ['tuple', Order, ['optional', 'bigint']] },
        (ctx, { order, count }) => [order, count]);
    };`);
  class OldShop {
    static service = { id: 'org.test.shop' };
    orders = table('int', 'int');
    order = command({ args: { order: { when: 'timestamp' } },
      result: ['tuple', { when: 'timestamp', gone: field('int', { default: 3 }) }, 'bigint'] },
    () => {});
    missing = query({}, () => {});
  }
  const when = new Date(1e12);
  const first = [{ when, tags: new Set() }, 1]; // to a client by name, a bigint is an int
  await withNode('shop', [shop('', '')], async (client) => {
    assert.deepEqual(await client.service('shop', { name: 'once' }).order({ when }), first);
    assert.deepEqual(await client.service(OldShop).order({ order: { when } }),
      [{ when, gone: 3 }, 1n]);
    await assert.rejects(client.service('shop').order({ when: 5 }), /when: expected/);
  });
  const next = shop("gift: field('bool', { default: false })",
    "note: ['optional', 'str'], id: field('int', { default: () => 7 })");
  await withNode('shop', [next], async (client) => {
    first[0].note = null;
    assert.deepEqual(await client.service('shop', { name: 'once' }).order({ when }), first);
    first[0].id = 7; // the first reply is older than this computed field
    assert.deepEqual(await client.service('shop').order({ when }, undefined, true), first);
    assert.equal((await client.service('shop').order({ when }, null))[1], null);
  });
});

test('a node has hundreds of table service types, each with its own code', async () => {
  const files = Array.from({ length: 300 }, (_, i) => write(`numbered${i}.js`, `
    const { query, table } = require('raftcs');
    module.exports = class {
      static service = { id: 'org.test.numbered${i}' };
      rows = table('int', 'int');
      number = query({ result: 'int' }, () => ${i});
    };`));
  await withNode('numbered', files, async (client) => {
    for (const i of [0, 299]) assert.equal(await client.service(`numbered${i}`).number(), i);
  }, { 'server.auto_services': 'numbered0, numbered299' });
});

test('reload() reads the keys again', async () => {
  const cli = path.join(path.dirname(process.env.RAFTCS_LIBRARY), 'bin/raftcs');
  const key = (name) => path.join(folder, name);
  for (const name of ['node', 'ann']) {
    assert.equal(spawnSync(cli, ['keygen', key(name)]).status, 0);
  }
  const line = (name) =>
    `${fs.readFileSync(key(`${name}.pub`), 'utf8').trim()} ${name} peer,read,write\n`;
  const allow = write('allow', line('node'));
  await withNode('keys', [], async (_, node) => {
    fs.appendFileSync(allow, line('ann'));
    await node.reload();
    const ann = await Client.connect({ ...node.clientSettings(), 'security.key': key('ann.key') },
      { timeout: 60000 });
    await ann.close();
    fs.appendFileSync(allow, 'nonsense\n');
    await assert.rejects(node.reload(), /allow/);
  }, { 'security.key': key('node.key'), 'security.allow': allow });
});
