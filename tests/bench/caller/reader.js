// Reads accounts as objects, from a raftcs endpoint or a PostgreSQL URL.
// The input is as in reader.h, with the kinds `row` and `page`.
'use strict';

const assert = require('node:assert/strict');
const readline = require('node:readline');

const [KEYS, KEY_STEP, PAGE_ROWS] = [10000, 7919, 100];

function openRaftcs(endpoint) {
  const raftcs = require('../../../bindings/node');
  return new raftcs.Client({ 'client.endpoints': endpoint }).service('accounts');
}

async function openPostgres(url) {
  const pg = require('pg');
  pg.types.setTypeParser(pg.types.builtins.INT8, Number); // pg would leave these as strings
  const client = new pg.Client(url);
  await client.connect();
  const row = 'select * from accounts where id = $1';
  const page = 'select * from accounts where id >= $1 order by id limit $2';
  return {
    row: async (...values) => (await client.query({ name: 'row', text: row, values })).rows[0],
    page: async (...values) => (await client.query({ name: 'page', text: page, values })).rows,
  };
}

async function main(address) {
  const service = await (address.startsWith('postgresql:') ? openPostgres : openRaftcs)(address);
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [kind, count] = line.split(' ');
    for (let n = 0; n < Number(count); n += 1) {
      const id = n * KEY_STEP % KEYS;
      if (kind === 'row') assert.equal((await service.row(id)).id, id);
      else assert.equal((await service.page(id, PAGE_ROWS)).at(-1).id, id + PAGE_ROWS - 1);
    }
    console.log(`calls=${count}`);
  }
  process.exit();
}

main(process.argv[2]);
