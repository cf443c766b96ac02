// service_modules.js: loads the modules of embedded services in a worker thread.
//
// A node starts workers for as long as it runs, and all must have the same code. So the first one
// records each file that it loads, and the others take the files from that record.
'use strict';

const { registerHooks } = require('node:module');
const { fileURLToPath, pathToFileURL } = require('node:url');
const { compileFunction } = require('node:vm');
const { recordSource } = require('./code_origin.js');

/** The conditions distinguish require() from import, for which a package may have other files. */
const keyOf = (specifier, { parentURL, conditions }) => `${conditions}\n${parentURL}\n${specifier}`;

/** As require() detects it. Without a format, later workers would obey a changed package.json. */
function formatOf(source) {
  try {
    compileFunction(source, ['exports', 'require', 'module', '__filename', '__dirname']);
    return 'commonjs';
  } catch {
    return 'module';
  }
}

/** A key has a list of results, because a hook does not see the `paths` of require.resolve(). */
const recordingHooks = ({ resolutions, modules }) => ({
  resolve(specifier, context, next) {
    const key = keyOf(specifier, context);
    const resolved = next(specifier, context);
    resolutions.getOrInsert(key, []).push(resolved.url);
    return resolved;
  },
  load(url, context, next) {
    const loaded = next(url, context);
    const { format, source } = loaded;
    if (source !== null && source !== undefined) {
      modules.set(url, { format: format ?? formatOf(String(source)), source });
    }
    return loaded;
  },
});

const replayingHooks = ({ resolutions, modules }) => ({
  resolve(specifier, context, next) {
    const own = specifier.startsWith('/') ? pathToFileURL(specifier).href : specifier;
    const urls = modules.has(own) ? [own] : resolutions.get(keyOf(specifier, context));
    if (!urls) return next(specifier, context);
    return { url: urls.length > 1 ? urls.shift() : urls[0], shortCircuit: true };
  },
  load: (url, context, next) =>
    (modules.has(url) ? { ...modules.get(url), shortCircuit: true } : next(url, context)),
});

/** tsc turns `export default` into a property of a CommonJS module. */
function classOf(exported, url) {
  const Class = [exported, exported?.default].find((each) => typeof each === 'function');
  if (Class) return Class;
  throw new TypeError(`${fileURLToPath(url)} must export a service class by default`);
}

const importClasses = (urls) =>
  Promise.all(urls.map(async (url) => classOf((await import(url)).default, url)));

/** Returns the classes that these modules export, and the record for reloadClasses(). */
async function loadClasses(urls) {
  const code = { urls, resolutions: new Map(), modules: new Map() };
  registerHooks(recordingHooks(code));
  return [await importClasses(urls), code];
}

function reloadClasses(code) {
  code.modules.forEach(({ source }, url) => recordSource(url, Buffer.from(source).toString()));
  registerHooks(replayingHooks(code));
  return importClasses(code.urls);
}

module.exports = { loadClasses, reloadClasses };
