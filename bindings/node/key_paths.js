// key_paths.js: makes the paths of key files absolute, for companions that open after a chdir.
'use strict';

const fs = require('node:fs');

/** An item that is no file is a key. A list cannot hold a path with a comma. */
function absolute(item) {
  const name = item.trim();
  if (name.startsWith('/') || !fs.existsSync(name) || process.cwd().includes(',')) return item;
  return fs.existsSync(process.cwd()) ? `${process.cwd()}/${name}` : item;
}

function withAbsoluteKeyPaths(settings) {
  const copy = { ...settings };
  for (const name of ['security.key', 'security.server_keys']) {
    if (copy[name]) copy[name] = String(copy[name]).split(',').map(absolute).join(',');
  }
  return copy;
}

module.exports = { withAbsoluteKeyPaths };
