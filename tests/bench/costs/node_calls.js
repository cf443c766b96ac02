// Counts the JavaScript function calls of the Node.js client in one query, for caller_costs.py.
// Node.js's own functions differ between its versions, so they do not count.
'use strict';

const inspector = require('node:inspector');
const { pathToFileURL } = require('node:url');
const { promisify } = require('node:util');

const SAMPLES = 20;
const session = new inspector.Session();
const post = promisify(session.post).bind(session);

async function takeCallCount() {
  const { result } = await post('Profiler.takePreciseCoverage');
  return result
    .filter(({ url }) => !url.startsWith('node:') && url !== pathToFileURL(__filename).href)
    .flatMap(({ functions }) => functions)
    .reduce((sum, { ranges }) => sum + ranges[0].count, 0);
}

async function costOf(query) {
  const counts = [];
  while (counts.length < SAMPLES) {
    await query();
    counts.push(await takeCallCount());
  }
  return Math.min(...counts);
}

async function main(endpoint) {
  session.connect();
  await post('Profiler.enable');
  await post('Profiler.startPreciseCoverage', { callCount: true });
  const raftcs = require('../../../bindings/node'); // V8 counts only in code that it compiles from now
  const client = new raftcs.Client({ 'client.endpoints': endpoint });
  const accounts = client.service('accounts', { timeout: 90000 });
  const row = await costOf(() => accounts.row(7));
  const page = await costOf(() => accounts.page(0, 100));
  console.log(JSON.stringify({ row, page }));
  await client.close();
}

main(process.argv[2]);
