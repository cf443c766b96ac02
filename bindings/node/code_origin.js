// code_origin.js: decides whether running code belongs to a service or to one of its dependencies.
//
// A dependency is an installed package that declares no method of a service. In a bundle, the
// inline source map names the package. Code of unknown origin counts as the service's own.
'use strict';

const fs = require('node:fs');
const path = require('node:path');
const { fileURLToPath } = require('node:url');
const { readSourceMap, sourceAt } = require('./source_map.js');

const FRAMES_MAX = 20;
const PACKAGE = /^(?:.*\/)?(?:node_modules|usr\/share\/nodejs)\/((?:@[^/]+\/)?[^/]+)/;
// For an old target, a compiler replaces its caller's await with a then() in one of these.
const COMPILER_HELPERS = /^(tslib|@swc\/helpers|@babel\/runtime(-corejs\d)?)$/;
// A package's thenable, or its wrapper of Promise.prototype.then, also acts for its caller.
const THEN = /(^|\.)(then|finally)$/;

const maps = new Map(); // by file
const ownPackages = new Set();

function pathOf(name) {
  try {
    return name.startsWith('file:') ? fileURLToPath(name) : name;
  } catch {
    return name; // node:vm accepts any name
  }
}

const fileOf = (site) => pathOf(site.getFileName() ?? '');
const packageOf = (file) => PACKAGE.exec(file)?.[1];

/** The package that a bundle has taken this code from, or else the package of its file. */
function packageAt(site) {
  const file = fileOf(site);
  const source = sourceAt(maps.get(file) ?? [], site.getLineNumber(), site.getColumnNumber());
  return packageOf(source ?? '') ?? packageOf(file);
}

/** False for the frames of V8, of Node.js and of this binding. */
function isOfProgram(site) {
  const file = fileOf(site);
  return site.getLineNumber() !== null && !file.startsWith('node:') &&
    path.dirname(file) !== __dirname;
}

/** The current stack, innermost first. Empty if the program has frozen Error. */
function callSites() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  if (!Reflect.set(Error, 'prepareStackTrace', (_, sites) => sites)) return [];
  Error.stackTraceLimit = FRAMES_MAX;
  const { stack } = new Error();
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return Array.isArray(stack) ? stack : [];
}

/** Records the text that was loaded for a path or URL. The file may have been replaced since. */
function recordSource(name, text) {
  maps.set(pathOf(name), readSourceMap(text));
}

/** Records that the code which has called the binding belongs to a service. */
function recordOwnCaller() {
  const site = callSites().find(isOfProgram);
  if (!site) return;
  const file = fileOf(site);
  try {
    if (!maps.has(file)) recordSource(file, fs.readFileSync(file, 'utf8'));
  } catch {
    // Code without a file, as from eval(), has no map.
  }
  ownPackages.add(packageOf(file)).add(packageAt(site));
}

/** In a promise hook: whether the await or then() that has triggered it is in a dependency. */
function isWaitInDependency() {
  let entry; // the outermost frame of the dependencies that the service has called
  for (const site of callSites()) {
    if (!isOfProgram(site)) continue;
    const name = packageAt(site);
    if (name === undefined || ownPackages.has(name)) break;
    if (!COMPILER_HELPERS.test(name)) entry = site;
  }
  return entry !== undefined && !THEN.test(entry.getFunctionName());
}

module.exports = { isWaitInDependency, recordOwnCaller, recordSource };
