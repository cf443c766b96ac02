// build.js: compiles addon/*.c for the Node.js that runs this. npm runs it when it packs the
// package, because npm 12 skips the script of an installation unless the user has approved it.
//
// Not node-gyp, which would fetch headers from elsewhere: they are where Node.js is installed.
// With --check this only says what is missing. With --with-library it also builds libraftcs if none
// is found and its source is there.
'use strict';

const { spawnSync } = require('node:child_process');
const fs = require('node:fs');
const path = require('node:path');
const { engines } = require('../../package.json');

function fail(sentence) {
  console.error(`raftcs: ${sentence}`);
  process.exit(1);
}

// npm only warns about `engines`.
const needed = Number(engines.node.replace('>=', ''));
if (parseInt(process.versions.node, 10) < needed) {
  fail(`Node.js ${needed} or later is needed, but ${process.execPath} is ${process.version}.`);
}

const prefix = path.dirname(path.dirname(fs.realpathSync(process.execPath)));
const headers = process.env.RAFTCS_NODE_HEADERS || path.join(prefix, 'include', 'node');
if (!fs.existsSync(path.join(headers, 'node_api.h'))) {
  fail(`${headers} has no node_api.h. Install the headers of this Node.js, or set ` +
    'RAFTCS_NODE_HEADERS to their folder.');
}
if (process.argv[2] === '--check') process.exit(0);

const out = path.join(__dirname, 'build');
const made = path.join(out, `raftcs.${process.pid}.tmp`);
const compiler = process.env.CC || 'cc';
const flags = ['-std=gnu23', '-O2', '-Wall', '-Wextra', '-fPIC', '-shared', '-DNAPI_VERSION=10',
  '-fvisibility=hidden', `-I${headers}`, `-I${path.join(__dirname, '..', '..', 'include')}`];
// A Node.js that links a shared libuv, as conda-forge's does, has uv.h beside its own folder.
if (!fs.existsSync(path.join(headers, 'uv.h'))) flags.push(`-I${path.join(headers, '..')}`);
fs.mkdirSync(out, { recursive: true });
const folder = path.join(__dirname, 'addon');
const sources = fs.readdirSync(folder).filter((name) => name.endsWith('.c')).sort()
  .map((name) => path.join(folder, name));
const { status, error } = spawnSync(compiler,
  [...flags, ...sources, '-o', made, '-pthread', '-ldl'], { stdio: 'inherit' });
if (status !== 0) {
  const reason = error ? `: ${error.message}` : '';
  fail(`${compiler} failed${reason}. A C23 compiler is needed; CC names it.`);
}
fs.renameSync(made, path.join(out, 'raftcs.node')); // a process that has the old one keeps it

// For a git URL, npm runs this in the clone first, and then packs the result.
const builder = path.join(__dirname, '..', '..', 'packaging', 'build-library.sh');
if (process.argv[2] === '--with-library' && fs.existsSync(builder) && !process.env.RAFTCS_LIBRARY &&
    spawnSync(process.execPath, [path.join(__dirname, 'library.js')]).status !== 0) {
  const built = spawnSync('bash', [builder, path.join(__dirname, 'native')], { stdio: 'inherit' });
  if (built.status !== 0) fail('libraftcs is not installed, and building it failed; see above.');
}
