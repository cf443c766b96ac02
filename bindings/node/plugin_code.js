// plugin_code.js: finds the files that a plugin program's code comes from.
'use strict';

const { createHash } = require('node:crypto');
const fs = require('node:fs');
const { createRequire } = require('node:module');
const path = require('node:path');
const { recordSource } = require('./code_origin.js');

const PLUGIN_DESCRIPTOR = 3; // the node passes the plugin's file
const IMPORT = /\b(?:from|import|require)[\s(]*['"`]([^'"`\s]+)['"`]/g;
const OWN_PATH =
  /\b(__(dir|file)name|import\.meta\.(url|(dir|file)name)|argv\[1]|(main|module)\.(filename|path)\b)/;
// Comments, and the usual ways to get require() and to test for the main module, read nothing.
const HARMLESS = /^\s*(\/\/|\/?\*+ ).*|createRequire\([\w.]+|^(?=.*argv\[1])(?=.*==).{0,200}$/;

/** Empty if no node has started this program. Workers share the descriptor's position. */
function readPluginFile() {
  try {
    const bytes = Buffer.alloc(fs.fstatSync(PLUGIN_DESCRIPTOR).size);
    return bytes.subarray(0, fs.readSync(PLUGIN_DESCRIPTOR, bytes, 0, bytes.length, 0));
  } catch {
    return Buffer.alloc(0);
  }
}

/** Only the source shows ES modules, and the modules that methods will load when they run. */
function importedFiles(source, main) {
  const { resolve } = createRequire(main);
  return [...new Set([...source.matchAll(IMPORT)].map(([, name]) => name))].flatMap((name) => {
    try {
      return resolve(name);
    } catch {
      return []; // an optional module, or words in a comment
    }
  });
}

const isOwn = (file) => path.isAbsolute(file) && !file.startsWith(`${__dirname}/`) &&
  !file.includes('/node_modules/') && !file.startsWith('/usr/share/nodejs/') && fs.existsSync(file);

/** Whether the user's code asks for its own path. esbuild puts a module's path before its code. */
function readsBesideItself(source) {
  return source.split(/^(?=\/\/ \S+\.[cm]?[jt]sx?$)/m)
    .filter((module) => !/^\/\/ \S*node_modules\//.test(module))
    .flatMap((module) => module.split('\n'))
    .map((line) => line.replace(HARMLESS, ''))
    .some((line) => OWN_PATH.test(line));
}

function mainFile() {
  const named = path.resolve(process.argv[1] ?? '');
  return fs.existsSync(named) ? fs.realpathSync(named) : named;
}

/** A node may run its own copy of a replaced file. A script that starts Node.js has no class. */
function recordPluginSource(classes) {
  const source = readPluginFile().toString();
  if (classes.some((Class) => source.includes(String(Class)))) recordSource(mainFile(), source);
}

/** A hash of the user's own code, and whether any of that is outside the plugin's file. */
function inspectPlugin(classes) {
  const bytes = readPluginFile();
  const source = bytes.toString();
  const main = mainFile();
  const files = new Set([...Object.keys(require.cache), ...importedFiles(source, main)]);
  const outside = [
    ...classes.map(String).filter((text) => !source.includes(text)),
    ...[...files].filter((file) => file !== main && isOwn(file))
      .map((file) => fs.readFileSync(file, 'latin1')),
  ];
  const hash = createHash('sha256').update(bytes).update(outside.sort().join(''));
  return { version: hash.digest('hex').slice(0, 12),
    loadsFiles: outside.length > 0 || readsBesideItself(source) };
}

module.exports = { inspectPlugin, recordPluginSource };
