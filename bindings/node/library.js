// library.js: finds libraftcs.so and loads it, once, when the package is loaded.
//
// It tries the file named by RAFTCS_LIBRARY, the library bundled in the package, the build folders
// of the source tree if the package is used from there, and the system loader's search path.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const MAJOR = 0; // of include/raftcs.h
const MINOR = 10; // a service gets the library of its node
const NODE_MAJOR = 26; // an older one would load the addon, and then fail in the middle of a call

function addon() {
  if (parseInt(process.versions.node, 10) < NODE_MAJOR) {
    throw new Error(`raftcs needs Node.js ${NODE_MAJOR} or later, but ${process.execPath} is ` +
      process.version);
  }
  try {
    return require('./build/raftcs.node');
  } catch (error) {
    const builder = path.join(__dirname, 'build.js');
    throw new Error(`raftcs is not built for this Node.js; run: node ${builder}`, { cause: error });
  }
}

function find() {
  if (process.env.RAFTCS_LIBRARY) return process.env.RAFTCS_LIBRARY;
  const bundled = path.join(__dirname, 'native', 'lib', `libraftcs.so.${MAJOR}`);
  if (fs.existsSync(bundled)) return bundled;
  const root = path.join(__dirname, '..', '..');
  const builds = path.join(root, 'build');
  if (fs.existsSync(path.join(root, 'CMakeLists.txt')) && fs.existsSync(builds)) {
    for (const name of fs.readdirSync(builds).sort().reverse()) {
      const built = path.join(builds, name, 'libraftcs.so');
      if (name !== 'asan' && name !== 'tsan' && fs.existsSync(built)) return built;
    }
  }
  return `libraftcs.so.${MAJOR}`;
}

const native = addon();
const file = find();
let version;
try {
  version = native.load(file);
} catch (error) {
  throw new Error(`cannot load ${file}: ${error.message}; is raftcs installed, and ldconfig run? ` +
    'RAFTCS_LIBRARY may name the file');
}
if (version >>> 24 !== MAJOR || ((version >>> 16) & 255) < MINOR) {
  throw new Error(`${file} has version ${version >>> 24}.${(version >>> 16) & 255}; ` +
    `this package needs ${MAJOR}.${MINOR} or a later minor`);
}

native.minorVersion = (version >>> 16) & 255;
module.exports = native;
