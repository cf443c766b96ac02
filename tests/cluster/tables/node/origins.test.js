// origins.test.js: an await or then() fails a command unless it is in a dependency.
'use strict';

const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const { test } = require('node:test');
const { Harness, TestCluster } = require('raftcs');

const ESBUILD = process.argv[2] ?? 'esbuild';
const COMMITS = ['logger.awaits()', 'logger.chains()', 'logger.reads()', 'logger.compiled()'];
const FAILS = ['(async () => { await 0; })()', 'helper()', 'logger.awaits().then(() => {})',
  'logger.awaits().finally(() => {})', 'logger.span(async () => { await 0; })',
  'logger.thenable.then(() => {})', 'logger.lazy.then(() => {})', 'awaiter(() => {})',
  'logger.span(new Function("Promise.resolve().then(() => {})"))',
  'require("fs").promises.stat(".")', 'logger.span(() => this.t.at("absent"))'];
const FILES = {
  'node_modules/tslib/index.js': 'exports.awaiter = (rest) => Promise.resolve().then(rest);',
  'node_modules/@test/logger/index.js': `
    exports.awaits = async () => { await 0; };
    exports.chains = () => Promise.race([0]).then(() => {}).finally(() => {});
    exports.reads = () => require('fs').promises.stat('.');
    exports.compiled = () => require('tslib').awaiter(() => {});
    exports.span = async (work) => { await work(); };
    const schedule = (rest) => Promise.resolve().then(rest);
    exports.lazy = { then(rest) { return schedule(rest); } };
    exports.thenable = { then(rest) { return Promise.resolve().then(rest); } };`,
  'node_modules/@test/shop/helper.js': 'module.exports = async () => { await 0; };',
  'node_modules/@test/shop/index.js': `
    const { command, query, table } = require('raftcs');
    const { awaiter } = require('tslib');
    const logger = require('@test/logger');
    const helper = require('./helper.js');
    module.exports = class {
      static service = { id: 'org.test.shop', timeoutMs: 60000 };
      t = table('str', 'int');
      all = query({ result: ['set', 'str'] }, () => [...this.t.keys()]);
      run = command({ args: { code: 'str' } }, (ctx, { code }) => {
        this.t.set(code, 1);
        ${[...COMMITS, ...FAILS].map((code) => `if (code === '${code}') ${code};`).join('\n')}
      });
    };`,
};

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'raftcs origins '));
process.on('exit', () => fs.rmSync(folder, { recursive: true }));
const at = (name) => path.join(folder, name);
for (const [name, text] of Object.entries(FILES)) {
  for (const file of [name, name.replace('node_modules/@test/shop', 'src')].map(at)) {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    fs.writeFileSync(file, text);
  }
}
fs.symlinkSync(path.join(__dirname, '../../../..'), at('node_modules/raftcs'));

function bundle(entry, name, ...options) {
  execFileSync(ESBUILD, [at(`${entry}/index.js`), '--bundle', '--platform=node',
    '--external:raftcs', '--log-level=error', `--outfile=${at(name)}`, ...options]);
  return at(name);
}

async function check(service) {
  for (const code of COMMITS) await service.run({ code });
  for (const code of FAILS) {
    await assert.rejects(async () => service.run({ code }),
      { code: 'PLUGIN_FAILED', message: /must be synchronous/ }, code);
  }
  assert.deepEqual(await service.all(), new Set(COMMITS));
}

const MAP = '--sourcemap=inline';
const asModule = () => bundle('src', 'module.mjs', MAP, '--format=esm',
  '--banner:js=import M from "module"; const require = M.createRequire(import.meta.url);');

for (const [name, build] of Object.entries({
  'separate files': () => at('src/index.js'),
  'a bundle': () => bundle('src', 'plain.js', MAP),
  'a minified bundle': () => bundle('src', 'minified.js', MAP, '--minify'),
  'a bundled ES module': asModule,
  'a bundle of an installed service': () => bundle('node_modules/@test/shop', 'shop.js', MAP),
  'an installed service': () => at('node_modules/@test/shop/index.js'),
  'an installed bundle': () => {
    fs.cpSync(bundle('src', 'app.js', MAP), at('node_modules/app/index.js'));
    return at('node_modules/app/index.js');
  },
})) {
  test(name, async () => check(new Harness((await import(build())).default).service));
}

test('an embedded node agrees with the harness', async () => {
  const file = asModule();
  const cluster = await TestCluster.start(1, [file]);
  try {
    await check(cluster.nodes[0].client().service((await import(file)).default));
  } finally {
    await cluster.close();
  }
});

test('code of unknown origin fails, and the error says how to keep the origin', () => {
  const corrupt = '--footer:js=//# sourceMappingURL=data:application/json;base64,e30=';
  for (const file of [bundle('src', 'bare.js'), bundle('src', 'corrupt.js', corrupt),
    bundle('src', 'compiled.js', MAP, '--target=es2016')]) {
    const { service } = new Harness(require(file));
    for (const code of ['logger.awaits()', 'helper()']) {
      assert.throws(() => service.run({ code }), /--sourcemap=inline.*setImmediate/);
    }
  }
});
