// service_module_hooks.js: the hooks by which service_modules.js records and replays import().
'use strict';

let port; // only while recording
let imports;
let modules;

function initialize(data) {
  ({ port, imports, modules } = data);
}

async function resolve(specifier, context, next) {
  const key = specifier.startsWith('file:') ? specifier : `${context.parentURL}\n${specifier}`;
  if (imports?.has(key)) return { ...imports.get(key), shortCircuit: true };
  const resolved = await next(specifier, context);
  port?.postMessage(['imports', key, { url: resolved.url, format: resolved.format }]);
  return resolved;
}

async function load(url, context, next) {
  if (modules?.has(url)) return { ...modules.get(url), shortCircuit: true };
  const loaded = await next(url, context);
  const { format, source } = loaded;
  if (source) port?.postMessage(['modules', url, { format, source }]);
  else if (format === 'commonjs') port?.postMessage(['modules', url]);
  return loaded;
}

module.exports = { initialize, load, resolve };
