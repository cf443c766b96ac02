// The Node.js client of ../breadth.py.
'use strict';

const readline = require('node:readline');
const raftcs = require('../../../bindings/node');

async function main() {
  const client = new raftcs.Client(
    { 'client.endpoints': process.env.RAFTCS_ENDPOINTS, 'client.request.timeout_ms': 60000 });
  const [service, kv, value] = [client.service('breadth'), new raftcs.Kv(client), 'v'.repeat(256)];
  const calls = { kv_put: () => kv.put('key', value).then(() => 1) };
  for (const kind of ['one', 'scalars', 'records', 'bytes']) {
    const [get, put] = [service[`get_${kind}`], service[`put_${kind}`]];
    const sent = await get();
    Object.assign(calls, { [`get_${kind}`]: get, [`put_${kind}`]: () => put(sent) });
  }
  for await (const line of readline.createInterface(process.stdin)) {
    const [name, inFlight, count] = line.split(' ');
    let items = 0;
    await Promise.all(Array.from({ length: inFlight }, async () => {
      for (let left = count / inFlight; left > 0; left--) {
        const result = await calls[name]();
        items += result.length ?? result;
      }
    }));
    console.log(String(items));
  }
  await client.close();
}

main();
