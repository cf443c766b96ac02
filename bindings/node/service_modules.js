// service_modules.js: loads the modules of embedded services in a worker thread.
//
// A node starts workers for as long as it runs, and all must have the same code. So the first one
// records each file that it loads, and the others take the files from that record.
'use strict';

const fs = require('node:fs');
const Module = require('node:module');
const { fileURLToPath, pathToFileURL } = require('node:url');
const { MessageChannel, receiveMessageOnPort } = require('node:worker_threads');
const { recordSource } = require('./code_origin.js');

const HOOKS = pathToFileURL(require.resolve('./service_module_hooks.js'));

/** CommonJS has no public hooks in Node.js 18. */
function interceptRequire({ paths, sources }, isRecording) {
  const resolve = Module._resolveFilename;
  Module._resolveFilename = (request, parent, isMain, options) => {
    const key = `${parent?.path}\n${request}`;
    const known = sources.has(request) ? request : !options?.paths && paths.get(key);
    const file = known || resolve.call(Module, request, parent, isMain, options);
    if (isRecording && !options?.paths) paths.set(key, file);
    return file;
  };
  for (const extension of ['.js', '.json']) {
    const load = Module._extensions[extension];
    Module._extensions[extension] = (module, file) => {
      if (isRecording) sources.set(file, fs.readFileSync(file, 'utf8').replace(/^\ufeff/, ''));
      if (isRecording || !sources.has(file)) load(module, file);
      else if (extension === '.json') module.exports = JSON.parse(sources.get(file));
      else module._compile(sources.get(file), file);
    };
  }
}

/** An ES module that stands for a CommonJS one, because import() would read the file again. */
async function facadeOf(url) {
  const names = Object.keys(await import(url)).filter((name) => name !== 'default')
    .map((name) => JSON.stringify(name));
  const lines = names.map((name, i) => `const v${i} = all[${name}]; export { v${i} as ${name} };`);
  return { format: 'module', source: `import { createRequire } from 'node:module';
    const all = createRequire(import.meta.url)(${JSON.stringify(fileURLToPath(url))});
    export default all;
    ${lines.join('')}` };
}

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
  const code = { urls, paths: new Map(), sources: new Map(), imports: new Map(),
    modules: new Map(), needsImport: !Module.register };
  const { port1, port2: port } = new MessageChannel();
  interceptRequire(code, true);
  Module.register?.(HOOKS, { data: { port }, transferList: [port] }); // since Node.js 18.19
  const classes = await importClasses(urls);
  for (let received; (received = receiveMessageOnPort(port1));) {
    const [table, key, value] = received.message;
    if (table === 'modules' && value) code.needsImport = true;
    code[table].set(key, value ?? await facadeOf(key));
  }
  return [classes, code];
}

async function reloadClasses(code) {
  interceptRequire(code, false);
  const { urls, imports, modules, needsImport } = code;
  modules.forEach(({ source }, url) => recordSource(url, Buffer.from(source).toString()));
  code.sources.forEach((source, file) => recordSource(file, source)); // replaces any facade
  if (!needsImport) { // saves the thread that hooks need
    return urls.map((url) => classOf(require(fileURLToPath(imports.get(url).url)), url));
  }
  Module.register?.(HOOKS, { data: { imports, modules } });
  return importClasses(urls);
}

module.exports = { loadClasses, reloadClasses };
