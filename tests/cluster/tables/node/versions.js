// versions.js: the clients of test_versions.py in JavaScript.
'use strict';

const { createInterface } = require('node:readline');
const { Client, Refused, command, field, query } = require('raftcs');

const OlderItem = { owner: ['optional', 'str'] };
const NewerItem = {
  holder: field(['optional', 'str'], { was: 'owner' }), level: field('int', { default: 7 }) };
const Nested = ['map', 'str', ['tuple', 'int', ['optional', NewerItem]]];

class Older {
  static service = { id: 'org.test.shelf' };
  put = command({ args: { item: OlderItem }, result: ['list', OlderItem] }, () => {});
  take = command({ result: OlderItem }, () => {});
}

class Newer {
  static service = { id: 'org.test.shelf' };
  put = command({ args: { item: NewerItem, count: field('int', { default: 1 }) },
    result: ['list', NewerItem] }, () => {});
  echo = query({ args: { items: Nested }, result: Nested }, () => {});
}

class ZeroCount {
  static service = { id: 'org.test.shelf' };
  put = command({ args: { item: NewerItem, count: field('int', { default: 0 }) },
    result: ['list', NewerItem] }, () => {});
}

async function answer(client, named, line) {
  const older = client.service(Older);
  if (line === 'older') return (await older.put({ item: { owner: 'ann' } }))[0].owner;
  if (line === 'take') return (await older.take()).owner;
  if (line === 'by name') {
    const [item] = await named.put({ owner: 'cy' });
    return `${Object.keys(item)} ${item.owner}`;
  }
  const item = { holder: 'bob', level: line === 'level' ? 2 : 7 };
  if (line === 'zero count') {
    return (await client.service(ZeroCount).put({ item, count: 0 }))[0].holder;
  }
  if (line === 'sync') {
    const [, echoed] = client.serviceSync(Newer).echo({ items: { a: [1, item] } }).get('a');
    return `${echoed.holder} ${echoed.level}`;
  }
  const items = await client.service(Newer).put(
    { item, count: { count: 2, 'passed default': 1 }[line] });
  return `${items[0].holder} ${items[0].level} ${items.length}`;
}

function describeError(error) {
  if (error instanceof Refused) return String(error.code);
  return `${error.code} ${error.outcome}`.toLowerCase();
}

async function main() {
  const [endpoints, member] = process.argv.slice(2);
  const client = await Client.connect(
    { 'client.endpoints': endpoints, ...(member && { 'client.reads_from': member }) });
  const named = client.service('shelf');
  for await (const line of createInterface({ input: process.stdin })) {
    console.log(await answer(client, named, line).catch(describeError));
  }
  await client.close();
}

main();
