// SQL on a real server; cluster.py starts it. Each test has tables of its own.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const test = require('node:test');
const { sql } = require('../../../bindings/node');

async function withDatabase(use) {
  const db = sql.connect();
  try {
    await use(db);
  } finally {
    await db.close();
  }
}

/** A table `name(item, n)` with tea and milk, and what it holds. */
async function stockOf(db, name) {
  await db.run(`create table ${name}(item text primary key, n int check (n >= 0))`);
  await db.run(`insert into ${name} values ('tea', 5), ('milk', 7)`);
  return async () =>
    Object.fromEntries(await db.all(`select item, n from ${name}`, [], { arrays: true }));
}

const failureOf = (promise) =>
  promise.then(() => assert.fail('it did not fail'), (error) => error);

test('values are the same again', () => withDatabase(async (db) => {
  const values = [null, 0, -1, 2 ** 53 - 1, 2n ** 53n, -(2n ** 63n), 0.1, -1e300, Infinity, '',
    'nul\0', '茶'.repeat(100), 'x'.repeat(70000), Buffer.alloc(0), Buffer.alloc(70000, 7)];
  for (const value of values) {
    assert.deepStrictEqual(await db.get('select ? as value', [value]), { value });
  }
  const when = new Date('2024-02-29T12:34:56.789Z');
  const others = await db.get('select ? as t, ? as f, ? as u, ? as big, ? as nan, ? as date, ' +
    "strftime('%Y', ?) as year", [true, false, Uint8Array.of(1, 2), 5n, NaN, when, when]);
  assert.deepStrictEqual(others, { t: 1, f: 0, u: Buffer.of(1, 2), big: 5, nan: null,
    date: '2024-02-29T12:34:56.789Z', year: '2024' });
}));

test('parameters have numbers or names', () => withDatabase(async (db) => {
  assert.deepStrictEqual(await db.get('select ?2 as a, ?1 as b', [1, 'two']), { a: 'two', b: 1 });
  const named = { a: 1, '@b': 2, $c: 3, more: 4 };
  assert.deepStrictEqual(await db.get('select :a as a, @b as b, $c as c', named),
    { a: 1, b: 2, c: 3 });
  await assert.rejects(db.get('select ?', []), { name: 'SqlError', code: 'SQLITE_RANGE' });
}));

test('rows are objects, or arrays where names are not enough', () => withDatabase(async (db) => {
  const statement = 'select 1 as a, 2 as b, 3 as a';
  assert.deepStrictEqual(await db.all(statement), [{ a: 3, b: 2 }]);
  assert.deepStrictEqual(await db.all(statement, [], { arrays: true }), [[1, 2, 3]]);
  assert.deepStrictEqual(await db.get(statement, [], { arrays: true }), [1, 2, 3]);
  assert.deepStrictEqual(await db.all('select 1 as a where 0'), []);
  assert.strictEqual(await db.get('select 1 as a where 0'), undefined);
}));

test('run() says what it has done, an error what SQLite says', () => withDatabase(async (db) => {
  const stock = await stockOf(db, 'done');
  assert.deepStrictEqual(await db.run("insert into done values ('rice', 1)"),
    { changes: 1, lastId: 3 });
  assert.strictEqual((await db.run('update done set n = n + 1')).changes, 3);
  const error = await failureOf(db.run("insert into done values ('rice', 1)"));
  assert.ok(error instanceof sql.SqlError && !(error instanceof sql.Conflict));
  assert.deepStrictEqual([error.code, error.errno, error.mayHaveHappened, error.safeToRetry],
    ['SQLITE_CONSTRAINT_PRIMARYKEY', 1555, false, false]);
  assert.match(error.message, /UNIQUE constraint failed: done\.item/);
  assert.match(error.stack, /sql_cluster\.js/);
  assert.deepStrictEqual(await stock(), { tea: 6, milk: 8, rice: 2 });
}));

test('a batch takes effect together, or not at all', () => withDatabase(async (db) => {
  const stock = await stockOf(db, 'batch');
  const insert = 'insert into batch values (?, ?)';
  const error = await failureOf(db.batch([[insert, ['rice', 1]], [insert, ['tea', 1]]]));
  assert.deepStrictEqual([error.code, error.statement], ['SQLITE_CONSTRAINT_PRIMARYKEY', 1]);
  assert.deepStrictEqual(await stock(), { tea: 5, milk: 7 });
  const done = await db.batch([[insert, ['rice', 1]], 'update batch set n = 0']);
  assert.deepStrictEqual(done.map(({ changes }) => changes), [1, 3]);
  assert.deepStrictEqual(await db.batch([]), []);
  await db.run('create table batch_a(x); create table batch_b(x)'); // a script
  await db.run('begin; insert into batch_a values (1); insert into batch_b values (2); commit');
  assert.deepStrictEqual(await db.get('select * from batch_a, batch_b', [], { arrays: true }),
    [1, 2]);
}));

test('a name is for what changes something outside a transaction', () =>
  withDatabase(async (db) => {
    const stock = await stockOf(db, 'named');
    const batch = [['update named set n = n + ?', [1]], ["delete from named where item = 'milk'"]];
    for (let i = 0; i < 2; i++) {
      const [{ changes }] = await db.batch(batch, { name: 'batch-1' });
      assert.strictEqual(changes, 2);
    }
    assert.deepStrictEqual(await stock(), { tea: 6 });
    const transaction = await db.begin();
    const refused = { code: 'SQLITE_MISUSE', message: /outside of a transaction/ };
    for (const [connection, text] of [[transaction, 'delete from named'], [db, 'select 1'],
      [db, 'begin']]) {
      await assert.rejects(connection.run(text, [], { name: 'batch-2' }), refused);
    }
    await transaction.run('delete from named');
    await transaction.commit();
    assert.deepStrictEqual(await stock(), {});
  }));

test('a large result comes in parts, and leaves the event loop free', () =>
  withDatabase(async (db) => {
    await db.run('create table big(i int, x text)');
    await db.run('with recursive c(i) as (select 1 union all select i + 1 from c where i < 100000)' +
      " insert into big select i, printf('%0100d', i) from c");
    let turns = 0;
    const timer = setInterval(() => { turns++; }, 0);
    const all = await db.all('select i, x from big');
    clearInterval(timer);
    assert.ok(turns >= 10, `only ${turns} turns`);
    assert.strictEqual(all.length, 100000);
    let sum = 0;
    for await (const { i } of db.iterate('select i, x from big')) sum += i;
    assert.strictEqual(sum, 5000050000);
    for (let i = 0; i < 100; i++) { // more than the library keeps open
      for await (const row of db.iterate('select i, x from big order by i desc limit 1')) {
        assert.strictEqual(row.i, 100000);
        break;
      }
    }
  }));

test('a transaction is by itself, until it ends', () => withDatabase(async (db) => {
  const stock = await stockOf(db, 'alone');
  const found = await db.transaction(async (transaction) => {
    await transaction.run("update alone set n = 0 where item = 'tea'");
    await db.run("update alone set n = n + 1 where item = 'milk'"); // not in it
    assert.deepStrictEqual(await stock(), { tea: 5, milk: 8 });
    return transaction.get("select n from alone where item = 'tea'");
  });
  assert.deepStrictEqual(found, { n: 0 });
  assert.deepStrictEqual(await stock(), { tea: 0, milk: 8 });
  let left;
  await assert.rejects(db.transaction(async (transaction) => {
    left = transaction;
    await transaction.run('delete from alone');
    throw new Error('no');
  }), { message: 'no' });
  assert.deepStrictEqual(await stock(), { tea: 0, milk: 8 });
  await assert.rejects(left.run('delete from alone'), /SQLITE_MISUSE: the transaction is over/);
  await left.rollback();
  const open = await db.begin();
  await open.run('update alone set n = 1');
  await open.commit();
  await assert.rejects(open.commit(), { code: 'SQLITE_MISUSE' });
  assert.deepStrictEqual(await stock(), { tea: 1, milk: 1 });
}));

test('a transaction runs again after each conflict, and says so when it gives up', () =>
  withDatabase(async (db) => {
    const stock = await stockOf(db, 'again');
    const add = (transaction) => transaction.get("select n from again where item = 'tea'")
      .then(({ n }) => transaction.run("update again set n = ? where item = 'tea'", [n + 1]));
    await Promise.all(Array.from({ length: 5 }, () => db.transaction(add, { attempts: 1000 })));
    assert.strictEqual((await stock()).tea, 10);

    const leftovers = [];
    let runs = 0;
    const disturbed = async (transaction) => {
      runs++;
      const { n } = await transaction.get("select n from again where item = 'tea'");
      await db.run("update again set n = n + 1 where item = 'tea'");
      leftovers.push(transaction);
      await transaction.run("update again set n = ? where item = 'tea'", [n])
        .catch(() => { throw new Error('hidden by the program'); });
    };
    await assert.rejects(db.transaction(disturbed, { attempts: 3 }), /hidden by the program/);
    assert.strictEqual(runs, 3);
    assert.strictEqual((await stock()).tea, 13);
    const [first] = leftovers;
    await assert.rejects(db.transaction(async (transaction) => { // of an attempt before
      await transaction.run('delete from again');
      await first.run('delete from again');
    }), /is over/);

    const open = await db.begin();
    await open.all('select * from again');
    await open.run("insert into again values ('rice', 1)");
    await db.run("insert into again values ('salt', 1)");
    const conflict = await failureOf(open.commit());
    assert.ok(conflict instanceof sql.Conflict);
    assert.deepStrictEqual([conflict.code, conflict.errno, conflict.safeToRetry],
      ['SQLITE_BUSY_SNAPSHOT', 517, true]);
    assert.deepStrictEqual(await stock(), { tea: 13, milk: 7, salt: 1 });
  }));

test('only what the program has looked at can be a conflict', () => withDatabase(async (db) => {
  const looks = {
    nothing: [true, (transaction) => transaction.run("update looks set n = 1 where item > 'm'")],
    changes: [false, async (transaction) => {
      const { changes } = await transaction.run("update looks set n = 1 where item > 'm'");
      assert.strictEqual(changes, 2);
    }],
    first: [true, (transaction) => transaction.get('select item from looks order by item')],
    end: [false, (transaction) => transaction.all('select item from looks')],
    some: [true, async (transaction) => {
      const rows = transaction.iterate('select item from looks order by item');
      for await (const { item } of rows) if (item === 'tea') break;
    }],
  };
  for (const [name, [isFree, look]] of Object.entries(looks)) {
    await stockOf(db, 'looks');
    const transaction = await db.begin();
    await look(transaction);
    await transaction.run("update looks set n = n + 1 where item = 'tea'");
    await db.run("insert into looks values ('zucchini', 1)");
    const outcome = await transaction.commit().then(() => true, (error) => {
      assert.ok(error instanceof sql.Conflict, error);
      return false;
    });
    assert.strictEqual(outcome, isFree, name);
    await db.run('drop table looks');
  }
}));

test('a program may end a transaction by itself, and learns when SQLite has', () =>
  withDatabase(async (db) => {
    const stock = await stockOf(db, 'ends');
    assert.strictEqual(await db.transaction(async (transaction) => {
      await transaction.run('delete from ends');
      await transaction.rollback();
      return 'nothing';
    }), 'nothing');
    await db.transaction(async (transaction) => {
      await transaction.run("update ends set n = 1 where item = 'tea'");
      await transaction.run('commit');
    });
    assert.deepStrictEqual(await stock(), { tea: 1, milk: 7 });
    await assert.rejects(db.transaction(async (transaction) => {
      await transaction.run('update ends set n = 2');
      await failureOf(transaction.run("insert or rollback into ends values ('tea', 1)"));
    }), /the transaction is over/);
    assert.deepStrictEqual(await stock(), { tea: 1, milk: 7 });
  }));

test('a setting holds in the transactions that begin later', () => withDatabase(async (db) => {
  await db.run('create table kind(id integer primary key)');
  await db.run('create table thing(kind int references kind)');
  const add = (tx) => tx.run('insert into thing values (1)');
  await assert.rejects(db.transaction(add), { code: 'SQLITE_CONSTRAINT_FOREIGNKEY' });
  await db.run('pragma foreign_keys = off');
  await db.transaction(add);
}));

test('who begins immediately waits for a turn', () => withDatabase(async (db) => {
  const stock = await stockOf(db, 'turns');
  let runs = 0;
  await Promise.all(Array.from({ length: 5 }, () => db.transaction(async (transaction) => {
    runs++;
    const { n } = await transaction.get("select n from turns where item = 'tea'");
    await transaction.run("update turns set n = ? where item = 'tea'", [n + 1]);
  }, { immediate: true })));
  assert.deepStrictEqual([await stock(), runs], [{ tea: 10, milk: 7 }, 5]);
}));

test('closing frees the write lock in a shared session', () => withDatabase(async (db) => {
  const holder = sql.connect();
  await holder.begin({ immediate: true });
  await holder.close();
  await db.run('pragma busy_timeout = 0');
  await db.run('create table unlocked(a)');
}));

test('the examples of the README work as they stand there', () => withDatabase(async (db) => {
  const page = fs.readFileSync(path.join(__dirname, '../../../bindings/node/README.md'), 'utf8');
  const [, section] = page.match(/^## SQL$(.*?)^## /ms);
  const blocks = Array.from(section.matchAll(/^```js$(.*?)^```$/gms), ([, block]) => block);
  assert.strictEqual(blocks.length, 4);
  const program = blocks.join('').replace(/^import .*$/m, '')
    .replace("sql.connect('127.0.0.1:7001', 'shop')", 'sql.connect()');
  const said = [];
  const AsyncFunction = (async () => {}).constructor;
  await new AsyncFunction('sql', 'console', `${program}; await db.close();`)(sql,
    { log: (...words) => said.push(words) });
  assert.deepStrictEqual(said, [[1, [{ item: 'tea', n: 2 }], undefined], ['tea', 2], ['milk', 20],
    ['sold'], ['update', 'stock', { item: 'tea', n: 2 }], ['SQLITE_CONSTRAINT_PRIMARYKEY']]);
  assert.deepStrictEqual(await db.get('select n from stock'), { n: 2 });
}));

test('a follower ends by a break, its signal or close(), and another goes on from there', () =>
  withDatabase(async (db) => {
    await db.run('create table followed(id integer primary key, x)');
    const first = await db.follow('followed');
    const { version } = first;
    await db.run('insert into followed(x) values (1), (?)', [Buffer.of(0, 255)]);
    for await (const { row, last } of first) {
      assert.deepStrictEqual([row, last], [{ id: 1, x: 1 }, first.version + 1]);
      break;
    }
    assert.deepStrictEqual(await first.next(), { value: undefined, done: true });
    const stop = new AbortController();
    const second = await db.follow(['followed'], { since: version, signal: stop.signal });
    assert.strictEqual((await second.next()).value.row.x, 1);
    assert.deepStrictEqual((await second.next()).value.row.x, Buffer.of(0, 255));
    const waiting = second.next();
    stop.abort();
    assert.strictEqual((await waiting).done, true);
    const third = await db.follow([], { since: first.version });
    assert.strictEqual((await third.next()).value.kind, 'lost'); // others were not followed before
    await third.close();
    assert.strictEqual((await third.next()).done, true);
  }));
