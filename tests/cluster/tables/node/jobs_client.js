// jobs_client.js: the client of test_jobs.py in JavaScript.
'use strict';

const readline = require('node:readline');
const { Client, Refused } = require('raftcs');
const Jobs = require('./jobs.js');

const DONE = { state: 'done', due: 0, urgent: false };
const ERRORS = { TIMED_OUT: 'timeout', ALREADY_EXISTS: 'duplicate' };

async function main() {
  const client = await Client.connect(process.argv[2]);
  const jobs = client.service(Jobs);
  const nextUp = client.serviceSync(Jobs).next_up.watch({ count: 2 });
  const found = jobs.find.watch({ name: 'z' });
  const session = jobs.whoami.watch();
  const actions = {
    next: () => nextUp.next().value,
    quiet: () => nextUp.next({ timeout: 200 }).value,
    async: async () => (await found.next()).value,
    whoami: async () => (await session.next()).value,
    duplicate: () => jobs.put({ id: 90, name: 'a', ...DONE }),
    index: async () => {
      const { index } = await jobs.put.withIndex({ id: 91, name: 'own', ...DONE });
      return `${index} ${await client.service(Jobs, { minIndex: index }).find({ name: 'own' })}`;
    },
  };
  for await (const line of readline.createInterface({ input: process.stdin })) {
    try {
      console.log(String(await actions[line]()));
    } catch (error) {
      console.log(error instanceof Refused ? `refused ${error.code}` : ERRORS[error.code] ?? error);
    }
  }
  await client.close();
}

main();
