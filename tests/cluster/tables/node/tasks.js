// tasks.js: the service of test_tasks.py in JavaScript.
'use strict';

const { command, query, serve, table, task } = require('raftcs');

class Seats {
  static service = { id: 'org.test.seats', timeoutMs: 30e3 };

  counts = table('str', 'int');

  release = task({ args: { seat: 'str', amount: 'int' } },
    (ctx, { seat, amount }) => this.#add(seat, amount));
  countHour = task({}, () => this.#add('tick', 1));
  tick = task({ everyMs: 3600e3 }, (ctx) => this.countHour(ctx, {}));

  hold = command({ args: { seat: 'str', ms: 'int' } },
    (ctx, { seat, ms }) => ctx.schedule(ms, this.release, { seat, amount: 1 }, { name: seat }));
  tip = command({ args: { seat: 'str', unix_ms: 'int' } }, (ctx, { seat, unix_ms: unixMs }) =>
    ctx.schedule(new Date(unixMs), this.release, { seat, amount: 10 }));
  keep = command({ args: { seat: 'str' } }, (ctx, { seat }) => ctx.cancel(seat));

  count = query({ args: { key: 'str' }, result: 'int' },
    (ctx, { key }) => this.counts.get(key) ?? 0);
  clock = query({ result: 'int' }, (ctx) => ctx.nowMs);

  onSessionStart({ capabilities }) {
    if (capabilities.has('zone')) this.#add(`zone:${capabilities.get('zone')}`, 1);
  }

  #add(key, amount) {
    this.counts.set(key, (this.counts.get(key) ?? 0) + amount);
  }
}

serve(Seats);
