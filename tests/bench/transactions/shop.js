#!/usr/bin/env node
// shop.js: the benchmark's service as a Node.js plugin. See shop.cpp.
'use strict';

const { Refused, command, query, serve, table } = require('raftcs');

const DIST = Array.from({ length: 10 }, (_, d) => `dist${d}`);

const fields = (names, value) => Object.fromEntries(names.map((name) => [name, value]));
const ints = (names) => fields(names.split(' '), 'int');
const record = (integers, texts) => ({ ...ints(integers), ...fields(texts.split(' '), 'str') });
const pad = (number, length) => String(number).padStart(length, 'x');
const nowSeconds = () => Math.floor(Date.now() / 1000);

function sum(items, valueOf) {
  let total = 0;
  for (const item of items) total += valueOf(item);
  return total;
}

const Account = record('id branch opened cents', 'owner email');
const Transfer = ints('source target cents made');
const Site = record('tax ytd next_order', 'name street city state zip');
const Customer = record('discount since credit_limit balance ytd payments deliveries',
  'first last street city state zip phone credit data');
const Item = record('price image', 'name data');
const Stock = record('quantity ytd orders remote', `${DIST.join(' ')} data`);
const Order = ints('customer made carrier lines');
const Line = record('item supplier delivered quantity amount', 'dist');
const Integers = ['list', 'int'];

class Shop {
  static service = { id: 'org.example.shop', timeoutMs: 60000 };

  accounts = table('int', Account);
  history = table('int', Transfer);
  warehouses = table('int', Site);
  districts = table(['tuple', 'int', 'int'], Site);
  customers = table(['tuple', 'int', 'int', 'int'], Customer);
  items = table('int', Item);
  stock = table(['tuple', 'int', 'int'], Stock);
  orders = table(['tuple', 'int', 'int', 'int'], Order);
  undelivered = table(['tuple', 'int', 'int', 'int'], 'bool');
  lines = table(['tuple', 'int', 'int', 'int', 'int'], Line);

  transfer = command({ args: ints('id source target cents') }, (ctx, args) => {
    const { id, source, target, cents } = args;
    const payer = this.accounts.at(source);
    if (payer.cents < cents) throw new Refused(1, 'no funds');
    payer.cents -= cents;
    this.accounts.at(target).cents += cents;
    this.history.set(id, { source, target, cents, made: nowSeconds() });
  });

  new_order = command({
    args: { ...ints('w d c'), wanted: Integers, quantities: Integers }, result: 'int',
  }, (ctx, { w, d, c, wanted, quantities }) => {
    const district = this.districts.at([w, d]);
    const order = district.next_order++;
    const tax = this.warehouses.at(w).tax + district.tax;
    const { discount } = this.customers.at([w, d, c]);
    this.orders.set([w, d, order],
      { customer: c, made: nowSeconds(), carrier: 0, lines: wanted.length });
    this.undelivered.set([w, d, order], true);
    let total = 0;
    wanted.forEach((item, n) => {
      const quantity = quantities[n];
      const amount = quantity * this.items.at(item).price;
      const held = this.stock.at([w, item]);
      held.quantity += held.quantity >= quantity + 10 ? -quantity : 91 - quantity;
      held.ytd += quantity;
      held.orders++;
      this.lines.set([w, d, order, n],
        { item, supplier: w, delivered: 0, quantity, amount, dist: held[DIST[d]] });
      total += amount;
    });
    return Math.floor(total * (100 - discount) * (100 + tax) / 10000);
  });

  balance = query({ args: ints('id'), result: 'int' }, (ctx, { id }) => this.accounts.at(id).cents);

  page = query({ args: ints('first'), result: ['list', Account] },
    (ctx, { first }) => this.accounts.page(100, { start: first }).rows);

  filtered_page = query({ args: ints('first'), result: ['list', Account] }, (ctx, { first }) => {
    const rows = [];
    for (const account of this.accounts.values({ start: first })) {
      if (account.cents > 0 && rows.push(account) === 100) break;
    }
    return rows;
  });

  total = query({ result: 'int' }, () => sum(this.accounts.values(), (row) => row.cents));

  fill_accounts = command({ args: ints('first end') }, (ctx, { first, end }) => {
    for (let n = first; n < end; n++) {
      this.accounts.set(n, { id: n, branch: n % 100, opened: 1700000000, cents: 1000000,
        owner: pad(n, 16), email: pad(n, 24) });
    }
  });

  fill_stock = command({ args: ints('w d') }, (ctx, { w, d }) => {
    for (let n = d * 1000; n < (d + 1) * 1000; n++) {
      this.stock.set([w, n], { quantity: 50, ytd: 0, orders: 0, remote: 0,
        ...fields(DIST, pad(n, 24)), data: pad(n, 40) });
    }
  });

  fill_district = command({ args: ints('w d') }, (ctx, { w, d }) => {
    const address = (n) => ({ street: pad(n, 30), city: pad(n, 15), state: 'xx', zip: pad(n, 9) });
    const site = (n) => ({ tax: n, ytd: 0, next_order: 0, name: pad(n, 10), ...address(n) });
    if (d === 0) this.warehouses.set(w, site(w));
    this.districts.set([w, d], site(d));
    for (let n = 0; n < 100; n++) {
      this.customers.set([w, d, n], { discount: n % 50, since: 1700000000, credit_limit: 5000000,
        balance: 0, ytd: 0, payments: 0, deliveries: 0, first: pad(n, 12), last: pad(n, 16),
        ...address(n), phone: pad(n, 16), credit: 'GC', data: pad(n, 400) });
    }
    if (w !== 0) return;
    for (let n = d * 1000; n < (d + 1) * 1000; n++) {
      this.items.set(n, { price: 100 + n, image: n, name: pad(n, 20), data: pad(n, 40) });
    }
  });

  audit_bank = query({ args: ints('first end'), result: Integers }, (ctx, { first, end }) => {
    const accounts = [...this.accounts.values({ start: first, stop: end })];
    const moved = [...this.history.values({ start: first, stop: end })];
    return [sum(accounts, (row) => row.cents),
      accounts.reduce((total, row) => total + BigInt(row.id) * BigInt(row.cents), 0n),
      moved.length,
      sum(moved, (row) => (row.target - row.source) * row.cents)];
  });

  audit_district = query({ args: ints('w d'), result: Integers }, (ctx, { w, d }) => {
    const stock = [...this.stock.entries({ start: [w, d * 1000], stop: [w, (d + 1) * 1000] })];
    const district = { prefix: [w, d] };
    return [this.districts.at([w, d]).next_order,
      sum(this.orders.values(district), (row) => row.lines),
      sum(this.undelivered.keys(district), () => 1),
      sum(this.lines.values(district), (row) => row.amount),
      sum(stock, ([key, row]) => row.ytd * (100 + key[1])),
      sum(stock, ([, row]) => row.orders)];
  });
}

module.exports = Shop;
if (require.main === module) serve(Shop);
