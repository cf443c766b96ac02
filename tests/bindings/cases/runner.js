// The runner of the shared cases for Node.js; runner.py lists the verbs.
'use strict';

const { once } = require('node:events');
const { writeSync } = require('node:fs');
const readline = require('node:readline');
const { setTimeout } = require('node:timers/promises');
const raftcs = require('../../../bindings/node');

const WINDOW = 1000;
const APPLY_REJECTED = 'APPLY_REJECTED';

/** Encodes bytes, or undefined, as a word of the runner's protocol. */
function word(value) {
  if (value === undefined || value === null) return '-';
  const text = Array.from(value, (byte) => {
    const letter = String.fromCharCode(byte);
    if (/[\w.~/:]/.test(letter)) return letter;
    return `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }).join('');
  return text || '%';
}

function valueOf(text) {
  if (text === '-') return null;
  const latin = text === '%' ? '' :
    text.replace(/%(..)/g, (_, digits) => String.fromCharCode(parseInt(digits, 16)));
  return Buffer.from(latin, 'latin1');
}

const settingsOf = (pairs) => Object.fromEntries(pairs.map((pair) => {
  const at = pair.indexOf('=');
  return [pair.slice(0, at), pair.slice(at + 1)];
}));
const options = (ms) => (ms === undefined ? undefined : { timeout: Number(ms) });
const answerOf = ({ appCode, data }) => `${appCode} ${word(data)}`;
const yes = (is) => (is ? 'yes' : 'no');

let client;
let kv;
let queue;
let request;
let job;
const locks = {}; // by caller: the lock's release function and fencing token
const turns = {};
const watchers = {};
const databases = {};
const followers = {}; // the change feeds, by database
const transactions = {}; // the open transactions
const on = (name) => transactions[name] ?? databases[name];

/** i:5, r:1.5, t:text, b:bytes, - */
function sqlValue(text) {
  if (text === '-') return null;
  const bytes = valueOf(text.slice(2));
  if (text[0] === 'b') return bytes;
  return { i: BigInt, r: Number, t: String }[text[0]](String(bytes));
}

function sqlWord(value) {
  if (value === null) return '-';
  if (typeof value === 'string') return `t:${word(Buffer.from(value))}`;
  if (typeof value === 'object') return `b:${word(value)}`;
  return typeof value === 'bigint' || Number.isInteger(value) ? `i:${value}` : `r:${value}`;
}

const sqlRows = (rows) => rows.map((row) => row.map(sqlWord).join(',')).join(' ') || 'none';
const sqlText = (words) => String(valueOf(words.join(' ')));

/** Returns the parameters as an array, or as an object if they are named. */
function sqlValues(words) {
  if (!words.some((each) => each.includes('='))) return words.map(sqlValue);
  return Object.fromEntries(words.map((each) => {
    const [name, value] = each.split('=');
    return [name, sqlValue(value)];
  }));
}

function textOf({ event, key, value }) {
  return [event, word(key), ...(event === 'put' ? [word(value)] : [])].join(' ');
}

/** Checks that the keys are sorted, and returns their number and the first and last key. */
function summary(keys) {
  const isSorted = keys.every((key, i) => i === 0 || Buffer.compare(keys[i - 1], key) < 0);
  if (!isSorted) return 'not in order';
  return [keys.length, ...(keys.length > 0 ? [keys[0], keys.at(-1)].map(word) : [])].join(' ');
}

function standing(found) {
  return found ? `${found.fence} ${word(found.value)} ${found.waiting}` : '-';
}

async function transact(...words) {
  const at = words.indexOf('do');
  const comparisons = [];
  const changes = [];
  for (let i = 0; i < at; i += 3) {
    const [what, name, wanted] = words.slice(i, i + 3);
    comparisons.push([what, valueOf(name), what === 'value' ? valueOf(wanted) : Number(wanted)]);
  }
  for (let i = at + 1; i < words.length; i += 2) {
    changes.push([valueOf(words[i]), valueOf(words[i + 1])]);
  }
  return yes(await kv.transact(comparisons, changes));
}

async function fill(prefix, count) {
  for (let begin = 0; begin < Number(count); begin += 1000) {
    const names = Array.from({ length: 1000 }, (_, i) => String(begin + i).padStart(5, '0'));
    await kv.transact([], Object.fromEntries(names.map((name) => [prefix + name, 'x'])));
  }
}

async function follow(name, key, watched) {
  watchers[name] = await kv.watcher(valueOf(key), watched);
}

async function open(settings, session) {
  await client?.close();
  client = new raftcs.Client(settings, { session }); // RAFTCS_ENDPOINTS names the servers
  kv = new raftcs.Kv(client);
  queue = new raftcs.Queue(client);
}

async function next(iterator) {
  return (await iterator.next()).value;
}

async function many(key, count) {
  const seen = new Set();
  let left = count;
  const work = async () => {
    while (left-- > 0) {
      seen.add(await kv.incr(key, 1, { timeout: 60000 }));
      if (seen.size === Math.floor(count / 2)) console.log('half');
    }
  };
  await Promise.all(Array.from({ length: WINDOW }, work));
  return `${seen.size} ${Math.max(...seen)}`;
}

async function collect(key, count) {
  const none = client.exportSession().length;
  let left = count;
  const wrong = [];
  await Promise.all(Array.from({ length: count }, async () => {
    await kv.incr(key, 1);
    const named = Math.floor((client.exportSession().length - none) / 9);
    if (named !== --left) wrong.push(`${named} named, ${left} left`);
  }));
  return wrong[0] ?? 'ok';
}

const lastIds = {}; // the last rowid of an ended transaction, until the next statement

async function sqlEnd(name, how) {
  const transaction = transactions[name];
  delete transactions[name];
  const ended = await transaction[how]();
  if (ended !== undefined) lastIds[name] = ended.lastId;
}

async function sqlRun(name, words, options) {
  delete lastIds[name];
  const at = words.indexOf(';');
  const text = sqlText(at < 0 ? words : words.slice(0, at));
  const values = at < 0 ? [] : sqlValues(words.slice(at + 1));
  if (/^select|returning/.test(text)) {
    return sqlRows(await on(name).all(text, values, { ...options, arrays: true }));
  }
  return `changes ${(await on(name).run(text, values, options)).changes}`;
}

const verbs = {
  open: (...pairs) => open(settingsOf(pairs)),
  at: (address) => open(address),
  worker: (name, capacity) => open(raftcs.workerSettings(name, Number(capacity))),
  resume: (token, ...pairs) => open(settingsOf(pairs), Buffer.from(token, 'hex')),
  connected: (ms) => client.connected(Number(ms)),
  leader: () => String(client.info().leader),
  export: () => client.exportSession().toString('hex'),
  reopen: () => client.reopen(),
  ack: () => client.ack(request),
  close: () => client.close(),
  leave: () => client.close({ keepSession: true }),

  submit: async (service, bytes, ms) =>
    answerOf(await client.submit(service, valueOf(bytes), options(ms))),
  query: async (service, bytes, ms) =>
    answerOf(await client.query(service, valueOf(bytes), options(ms))),
  named: async (name, verb, first, second) => {
    const commands = {
      submit: async () => answerOf(await client.submit(first, valueOf(second), { name })),
      incr: () => kv.incr(valueOf(first), BigInt(second), { name }),
      delprefix: () => kv.deletePrefix(valueOf(first), { name }),
      qput: () => queue.put(first, valueOf(second), { name }),
    };
    return String(await commands[verb]());
  },
  request: async () => {
    request = await next(client.requests());
    return `${request.id} ${word(request.data)}`;
  },
  many: (key, count) => many(valueOf(key), Number(count)),
  collect: (key, count) => collect(valueOf(key), Number(count)),

  put: async (key, value) => { await kv.put(valueOf(key), valueOf(value)); },
  putversion: async (key, value) => String(await kv.put(valueOf(key), valueOf(value))),
  version: async () => String(await kv.version()),
  watchfrom: (key, version) => kv.watch(valueOf(key), { from: Number(version) }),
  watchprefixfrom: (key, version) =>
    kv.watch(valueOf(key), { prefix: true, from: Number(version) }),
  get: async (key) => word(await kv.get(valueOf(key))),
  getwithin: async (key, ms, index) =>
    word(await kv.get(valueOf(key), { maxAge: Number(ms), minIndex: Number(index) })),
  getown: async (key) => word(await kv.get(valueOf(key), { ownWrites: true })),
  del: async (key) => yes(await kv.delete(valueOf(key))),
  cas: async (key, expected, value) =>
    yes(await kv.cas(valueOf(key), valueOf(expected), valueOf(value))),
  incr: async (key, delta) => String(await kv.incr(valueOf(key), BigInt(delta))),
  append: async (key, value) => { await kv.append(valueOf(key), valueOf(value)); },
  range: async (first, end, limit) => {
    const found = await kv.range(valueOf(first), valueOf(end), { limit: Number(limit) });
    return found.map(({ key, value }) => `${word(key)}=${word(value)}`).join(' ');
  },
  watch: (key) => kv.watch(valueOf(key)),
  unwatch: (key) => kv.unwatch(valueOf(key)),
  watchprefix: (key) => kv.watch(valueOf(key), { prefix: true }),
  unwatchprefix: (key) => kv.unwatch(valueOf(key), { prefix: true }),
  change: async () => {
    const change = await next(kv.changes());
    request = change.request;
    return textOf(change);
  },
  crash: async (key) => {
    await kv.put(key, '1');
    for await (const change of kv.changes()) {
      await kv.put(key, '2');
      writeSync(1, `${textOf(change)}\n`);
      process.exit(0);
    }
  },
  putpassing: async (key, value, bound, ms) => {
    const ttlMs = Number(ms) || undefined;
    await kv.put(valueOf(key), valueOf(value), { bound: bound === 'yes', ttlMs });
  },
  delprefix: async (prefix) => String(await kv.deletePrefix(valueOf(prefix))),
  transact,
  fill,
  scan: async (prefix) => {
    const keys = [];
    for await (const { key } of kv.scan(prefix, null, { prefix: true })) keys.push(key);
    return summary(keys);
  },
  holder: async (name) => standing(await kv.holder(valueOf(name))),
  leads: async (name) => standing(await kv.leader(valueOf(name))),
  follow: (name, key, version) => follow(name, key, { from: version && Number(version) }),
  followall: (name, key) => follow(name, key, { prefix: true }),
  unfollow: (name) => watchers[name].close(),
  told: async (name) => textOf(await next(watchers[name])),
  toldall: async (name, count) => {
    const keys = [];
    while (keys.length < Number(count)) keys.push((await next(watchers[name])).key);
    return summary(keys);
  },

  qcreate: (name) => queue.create(name),
  qput: async (name, payload) => { await queue.put(name, valueOf(payload)); },
  job: async () => {
    job = await next(queue.jobs());
    return `${job.queue} ${word(job.payload)}`;
  },
  work: async (count) => {
    const seen = [];
    const stop = new AbortController();
    await queue.work(async (running, handling) => {
      const { payload, attempt } = running;
      if (seen.push(word(payload)) === Number(count)) stop.abort();
      if (String(payload) === 'bad' && attempt === 1) throw new Error('bad');
      if (String(payload) === 'bare' && attempt === 1) await Promise.reject();
      if (String(payload) === 'lost')
        await Promise.all([once(handling.signal, 'abort'), queue.done(running)]);
    }, { signal: stop.signal });
    return seen.sort().join(' ');
  },
  lock: async (caller, name, ms) => {
    const fence = await kv.lock(valueOf(name), options(ms));
    locks[caller] = { name: valueOf(name), fence, end: 'unlock' };
    return String(fence);
  },
  lead: async (caller, name, value, ms) => {
    const fence = await kv.campaign(valueOf(name), valueOf(value), options(ms));
    locks[caller] = { name: valueOf(name), fence, end: 'resign' };
    return String(fence);
  },
  ask: (caller, name) => { turns[caller] = verbs.lock(caller, name); },
  turn: (caller) => turns[caller],
  held: (caller) => yes(kv.isHeld(locks[caller].fence)),
  lost: async (caller) => {
    while (kv.isHeld(locks[caller].fence)) await setTimeout(10);
  },
  proclaim: (caller, value) =>
    kv.proclaim(locks[caller].name, locks[caller].fence, valueOf(value)),
  unlock: async (caller) => {
    const { name, fence, end } = locks[caller];
    await kv[end](name, fence);
  },
  resign: (caller) => verbs.unlock(caller),

  sqlopen: (name, service) => { databases[name] = raftcs.sql.connect(client, service); },
  sql: (name, ...words) => sqlRun(name, words, {}),
  sqlnamed: (command, name, ...words) => sqlRun(name, words, { name: command }),
  sqlfirst: async (name, ...words) =>
    sqlRows([Object.values(await on(name).get(sqlText(words)))]),
  sqlcount: async (name, ...words) => {
    let count = 0;
    let sum = 0;
    for await (const [first] of on(name).iterate(sqlText(words), [], { arrays: true })) {
      count++;
      sum += first;
    }
    return `${count} ${sum}`;
  },
  sqlid: async (name) =>
    String(lastIds[name] ?? (await on(name).get('select last_insert_rowid() as id')).id),
  sqltogether: async (name, ...words) => { await on(name).batch(sqlText(words).split('|')); },
  sqlbegin: async (name) => { transactions[name] = await databases[name].begin(); },
  sqlcommit: (name) => sqlEnd(name, 'commit'),
  sqlrollback: (name) => sqlEnd(name, 'rollback'),
  sqladd: async (name, count) => {
    for (let i = 0; i < Number(count); i++) {
      await databases[name].transaction(async (transaction) => {
        const { n } = await transaction.get('select n from counter');
        await transaction.run('update counter set n = ?', [n + 1]);
      }, { attempts: 1000 });
    }
  },
  sqlfollow: async (name, version, ...tables) => {
    const since = version === '-' ? undefined : Number(version);
    followers[name] = await databases[name].follow(tables, { since });
  },
  sqltold: async (name) => {
    const { kind, table, row, version, last } = await next(followers[name]);
    if (kind === 'lost') return kind;
    const values = Object.entries(row).map(([column, value]) => `${column}=${sqlWord(value)}`);
    return [kind, table, values.join(','), version, version === last ? 'end' : 'more'].join(' ');
  },
  sqltoldall: async (name, count) => {
    const numbers = [];
    while (numbers.length < Number(count)) numbers.push((await next(followers[name])).row.n);
    const isRight = numbers.every((n, i) => n === numbers[0] + i);
    return isRight ? `${numbers[0]} ${numbers.at(-1)}` : `not in order: ${numbers}`;
  },
  sqlunfollow: (name) => followers[name].close(),

  done: () => queue.done(job),
  fail: (reason) => queue.fail(job, valueOf(reason)),
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [verb, ...words] = line.split(' ');
    try {
      console.log(await verbs[verb](...words) ?? 'ok');
    } catch (error) {
      if (!(error instanceof raftcs.RaftcsError)) throw error;
      const isRefused = error.code === APPLY_REJECTED || error instanceof raftcs.sql.SqlError;
      console.log(isRefused ? `refused ${error.appCode}` :
        `error ${error.code} ${error.outcome}`);
    }
  }
  await client?.close();
}

main();
