// bank.js: the bank of test_bank.py in JavaScript. BANK_VERSION selects its version.
'use strict';

const { randomUUID } = require('node:crypto');
const { Refused, Server, command, field, query, serve, table } = require('raftcs');

const VERSION = Number(process.env.BANK_VERSION);
const OWNER = VERSION === 1 ? 'owner' : 'holder';
const Account = VERSION === 1 ? { cents: 'int', owner: 'str' } : {
  cents: 'int', holder: field('str', { was: 'owner' }), credits: field('int', { default: 0 }) };
const Transfer = { tag: 'str', id: 'str' };
const TransferArgs = { source: 'str', target: 'str', cents: 'int', tag: 'str',
  ...(VERSION === 2 && { credits: field('int', { default: 1 }) }) };

class Bank {
  static service = { id: 'org.test.bank' };

  accounts = table('str', Account);
  history = table(['tuple', 'str', 'int'], Transfer);

  open = command({ args: { name: 'str', cents: 'int' } }, (ctx, { name, cents }) => {
    this.accounts.set(name, { cents, [OWNER]: `owner of ${name}` });
  });

  transfer = command({ args: TransferArgs, result: 'str' }, (ctx, args) => {
    const { source, target, cents, tag } = args;
    this.accounts.at(source).cents -= cents;
    this.accounts.at(target).cents += cents;
    if (VERSION === 2) this.accounts.at(target).credits += args.credits;
    if (this.accounts.at(source).cents < 0) throw new Refused(1, 'no funds');
    const id = randomUUID();
    this.history.set([source, ctx.index], { tag, id });
    return id;
  });

  misbehave = command({ args: { how: 'str' } }, (ctx, { how }) => {
    this.accounts.set('counterfeit', { cents: 1000, [OWNER]: '' });
    if (how === 'segfault') process.kill(process.pid, 'SIGSEGV');
    while (how === 'loop');
    throw new Error(how);
  });

  remind = command({ args: { ms: 'int' }, subscription: true }, (ctx, { ms }) => {
    ctx.after(ms, String(ctx.session));
    ctx.at(new Date(), 'cancelled');
    ctx.cancel('cancelled');
  });

  onTimer(ctx, name) {
    ctx.push(BigInt(name), 'total', this.total(ctx));
  }

  total = query({ result: 'int' },
    () => [...this.accounts.values()].reduce((sum, { cents }) => sum + cents, 0));

  transfers = query({ args: { source: 'str' }, result: ['list', Transfer] },
    (ctx, { source }) => [...this.history.values({ prefix: source, reverse: true })]);

  account = query({ args: { name: 'str' }, result: Account },
    (ctx, { name }) => this.accounts.at(name));

  version = query({ result: 'int' }, () => VERSION);
}

async function embed(words) {
  const settings = Object.fromEntries(words.map((word) => word.split(/=(.*)/)));
  const node = await Server.start(settings, [__filename]);
  process.on('SIGTERM', () => node.close());
  console.log('ready language=node');
}

module.exports = Bank;
if (require.main === module) {
  if (process.argv[2].includes('=')) embed(process.argv.slice(2));
  else serve(Bank);
}
