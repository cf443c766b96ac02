// rollout.js ENDPOINTS MEMBER: calls the service of rollout.py by name, and reads from that member.
'use strict';

const { Client } = require('raftcs');

async function main([endpoints, member]) {
  const client = await Client.connect(
    { 'client.endpoints': endpoints, 'client.reads_from': member });
  const rolled = client.service('rolled');
  for (const method of ['stamp', 'q_stamp', 'stamp']) {
    const [[name, value]] = Object.entries(await rolled[method]());
    console.log(name, value instanceof Date);
  }
  await client.close();
}

main(process.argv.slice(2));
