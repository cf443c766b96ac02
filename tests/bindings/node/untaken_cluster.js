// An exported session lists each command until the program has its reply. cluster.py starts the
// server.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { Client, Kv } = require('../../../bindings/node');

const ENTRY = 9; // token bytes for each listed command, if their ids are consecutive

test('each caller has its answer when it runs, and the others have not', async () => {
  const client = await Client.connect(process.env.RAFTCS_ENDPOINTS);
  try {
    const none = client.exportSession().length;
    const kv = new Kv(client);
    const many = 300; // more than one batch
    let had = 0;
    await Promise.all(Array.from({ length: many }, async () => {
      await kv.incr('c');
      had++;
      const named = Math.floor((client.exportSession().length - none) / ENTRY);
      assert.strictEqual(named, many - had);
    }));
  } finally {
    await client.close();
  }
});
