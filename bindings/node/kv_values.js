// kv_values.js: key ranges and watch events, for kv.js.
'use strict';

const { bytesOf, unpack } = require('./msgpack.js');

/** Decodes the change in a push. Returns undefined for another kind of push. */
function readChange(request) {
  const [event, key, value, version] = unpack(request.data);
  if (event === 'lost') return { event, key, prefix: value };
  return event === 'put' || event === 'del' ? { event, key, value, version } : undefined;
}

/** The end of the range of all keys with this prefix; null: unbounded. */
function endOf(prefix) {
  const bytes = Buffer.from(bytesOf(prefix));
  const at = bytes.findLastIndex((byte) => byte !== 255);
  if (at < 0) return null;
  bytes[at]++;
  return bytes.subarray(0, at + 1);
}

module.exports = { endOf, readChange };
