// key_paths.test.js: the settings that a client keeps for its companions survive a chdir.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { settingsOf } = require('../../../bindings/node/client.js');

test('key files become absolute, and literal keys stay', () => {
  process.chdir(__dirname);
  const file = 'key_paths.test.js';
  const kept = settingsOf({ 'security.key': file, 'security.server_keys': ['literal', file] });
  assert.strictEqual(kept['security.key'], __filename);
  assert.strictEqual(kept['security.server_keys'], `literal,${__filename}`);
});
