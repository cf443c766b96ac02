// types.ts: what `tsc --strict` infers, and what it rejects. This file is not run.
import { Client, Context, Harness, IndexedResult, Json, Methods, ServiceProxy, SyncQueries,
  TableContext, Value, command, field, index, query, serve, startServing, table,
  task } from '../../../../bindings/node';

type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function is<Expected>(): <Actual>(value: Actual, ...ok: Same<Expected, Actual> extends true
  ? [] : [never]) => void;

const Account = { owner: 'str', cents: field('int', { default: 0 }), note: ['optional', 'str'],
  state: field(['enum', ['open', 'shut']], { default: 'open' }) } as const;
type Account = Value<typeof Account>;
field('timestamp', { default: () => new Date() });
// @ts-expect-error: it computes another type
field('timestamp', { default: Date.now });
enum Colour { Red = 'red', Blue = 'blue' }

class Bank {
  static service = { id: 'org.test.bank', timeoutMs: 100 };
  accounts = table('str', Account);
  history = table(['tuple', 'str', 'timestamp'], { tags: ['set', 'uuid'], size: ['enum', [1, 2]],
    pair: ['tuple', 'bigint', 'json'], colours: ['map', 'date', ['enum', Object.values(Colour)]] });

  open = command({ args: { name: 'str', cents: field('int', { default: 0 }) }, result: Account },
    (ctx, { name, cents }) => {
      is<number>()(cents);
      this.accounts.set(name, { owner: name });
      // @ts-expect-error: a field is missing
      this.accounts.set(name, { cents });
      // @ts-expect-error: not a value of the enumeration
      this.accounts.at(name).state = 'lost';
      // @ts-expect-error: the key is a string
      this.accounts.get(1);
      for (const [key, row] of this.history.entries({ prefix: name, start: [name] })) {
        is<[string, Date]>()(key);
        is<Set<string>>()(row.tags);
        const size: 1 | 2 = row.size;
        is<[bigint, Json]>()(row.pair);
        const colours: Map<string, Colour> = row.colours;
      }
      ctx.after(this.total(ctx, {}), name);
      return this.accounts.at(name);
    });

  total = query({ result: 'int' }, () => this.accounts.size);
  reset = command({}, () => { this.accounts.clear(); });
  onTimer(ctx: TableContext, name: string) { ctx.push(1, name); }
}

// @ts-expect-error: no such type
table('strng', 'int');
// @ts-expect-error: no such type
table('str', { names: ['list', 'strng'] });
// @ts-expect-error: a float has no order
table('float', 'int');
// @ts-expect-error: no such type
command({ args: { name: 'strng' } }, () => {});
// @ts-expect-error: the result is of another type
query({ result: 'int' }, () => 'one');
// @ts-expect-error: the result is not declared
query({}, () => 1);
// @ts-expect-error: a method is synchronous
command({}, async () => {});
command({ subscription: true }, () => {});
// @ts-expect-error: a query is no subscription
query({ subscription: true }, () => {});
// @ts-expect-error: a query sets no timers
query({}, (ctx) => ctx.after(1, 'x'));
// @ts-expect-error: the default is of another type
field('int', { default: 'none' });

declare const client: Client;
const bank = client.service(Bank);
is<Promise<Account>>()(bank.open({ name: 'ann' }));
is<Promise<number>>()(bank.total());
// @ts-expect-error: the argument is of another type
bank.open({ name: 1 });
// @ts-expect-error: an argument is missing
bank.open();
// @ts-expect-error: a hook is no method
bank.onTimer('x');
const reader = client.serviceSync(Bank, { stale: true });
is<number>()(reader.total());
// @ts-expect-error: a command cannot block
reader.reset();
// @ts-expect-error: nothing could abort it
client.serviceSync(Bank, { signal: new AbortController().signal });
is<string | null>()(new Harness(Bank).service.open({ name: 'ann', cents: 1 }).note);

async function watches() {
  for await (const total of bank.total.watch()) is<number>()(total);
  for (const total of reader.total.watch()) is<number>()(total);
  is<number | undefined>()(new Harness(Bank).service.total.watch().next().value);
  is<unknown>()((await client.service('bank').total.watch().next({ timeout: 1 })).value);
  client.service(Bank, { repeat: true }).total.watch();
  client.serviceSync(Bank, { repeat: true }).total.watch();
  for (const x of new Harness(Bank).serviceWith({ repeat: true }).total.watch()) is<number>()(x);
  const totals: AsyncIterable<number> = bank.total.watch();
  // @ts-expect-error: a command cannot be watched
  bank.reset.watch();
  is<IndexedResult<Account>>()(await bank.open.withIndex({ name: 'ann' }));
  is<IndexedResult<number>>()(reader.total.withIndex());
  is<IndexedResult<number>>()(await client.service(Seats).hold.withIndex('A1'));
  // Test doubles of release 0.5 are plain functions.
  const proxies: Pick<ServiceProxy<Bank>, 'total'>[] = [bank, { total: async () => 1 }];
  const readers: SyncQueries<Bank>[] = [reader, { total: () => 1 }];
}

class Indexed {
  accounts = table('str', Account);
  visits = table(['tuple', 'str', 'timestamp'],
    { home: ['optional', { city: 'str' }], pair: ['tuple', 'int', 'str'], share: 'float' });
  byOwner = index(this.accounts, 'owner', { unique: true });
  byState = index(this.accounts, ['state', 'note']);
  byCity = index(this.visits, ['home.city', '$key.1', 'pair'], { unique: true });
  // @ts-expect-error: no such field
  byTown = index(this.visits, 'home.town');
  // @ts-expect-error: a float has no order
  byShare = index(this.visits, ['share']);

  read() {
    is<Account | undefined>()(this.byOwner.get('ann')?.[1]);
    is<string[]>()([...this.byState.keys({ prefix: 'open', start: ['open', null, 'ann'] })]);
    this.byCity.get(['Oslo', new Date(), [1, 'a']]);
    this.byCity.values({ prefix: null });
    index(table('int', 'str'), '$row').keys({ prefix: 'a' });
    // @ts-expect-error: it is not unique
    this.byState.get(['open', null]);
    // @ts-expect-error: not a value of the enumeration
    this.byState.keys({ prefix: 'lost' });
    // @ts-expect-error: the field is not optional
    this.byOwner.keys({ prefix: null });
    // @ts-expect-error: fields are missing
    this.byCity.get('Oslo');
  }
}

class Timed {
  static service = { id: 'org.test.timed' };
  prune = task({ everyMs: 1000 }, (ctx) => ctx.schedule(1, this.step, { left: 2 }));
  step = task({ args: { left: 'int' } }, (ctx, { left }) => {
    is<number>()(left);
    if (left === 0) return;
    ctx.schedule(new Date(), this.step, { left: left - 1 }, { name: 'step' });
    ctx.schedule(1, this.prune);
    // @ts-expect-error: the argument is of another type
    ctx.schedule(1, this.step, { left: 'one' });
    // @ts-expect-error: an argument is missing
    ctx.schedule(1, this.step);
    // @ts-expect-error: a command is no task
    ctx.schedule(1, new Bank().reset);
  });
  onSessionStart(ctx: TableContext) { is<string | undefined>()(ctx.capabilities.get('zone')); }
}
is<never>()(client.service(Timed).step);
// @ts-expect-error: clients cannot call a task
new Harness(Timed).service.prune();
// @ts-expect-error: a task is synchronous
task({}, async () => {});

// The manual's form of a mock, with the members of release 0.6.
const mockContext = (members: Partial<TableContext>) => members as TableContext;
class MockContext implements Partial<TableContext> {
  caller = ''; user = ''; session = 1; index = 1; nowMs = 0;
  after() {}
  at() {}
  cancel() {}
  push() { return true; }
}
new Timed().onSessionStart(mockContext(new MockContext()));
mockContext({ cancel: (name) => is<string>()(name) });
// @ts-expect-error: the members are still checked
mockContext({ session: 'one' });

// A deterministic service as in release 0.4, and with checked declarations.
class Seats {
  static service = { id: 'org.test.seats' };
  static commands = { hold: { args: { seat: 'str' }, result: ['optional', 'int'] } };
  static queries: Methods = { all: { result: ['map', 'str', ['list', { who: 'str' }]] } };
  hold(ctx: Context, seat: string) { return seat.length; }
}
is<Promise<number>>()(client.service(Seats).hold('A1'));
client.service<Seats>(Seats);
// @ts-expect-error: no such type
const annotated: Methods = { hold: { args: { seat: 'strng' } } };
class Constant {
  static service = { id: 'org.test.constant' };
  static commands = { hold: { args: { seat: ['list', 'str'] }, since: 2 },
    watch: { subscription: true } } as const;
}
class Misspelt {
  static service = { id: 'org.test.misspelt' };
  static commands = { hold: { args: { seat: ['list', 'strng'] } } } as const;
}
// @ts-expect-error: no such type
client.service(Misspelt);
// @ts-expect-error: no such type
export const misspelt = () => serve(Seats, Misspelt);
// @ts-expect-error: no such type
startServing(Seats, Misspelt);
is<void>()(startServing(Bank, Seats, Constant));
serve(Bank, Seats, Constant);
