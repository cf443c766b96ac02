// service.test.js: a snapshot preserves what code can observe, or refuses the state.
'use strict';

const assert = require('node:assert/strict');
const { test } = require('node:test');
const { helloOf } = require('../../../bindings/node/service_channel.js');
const { Replica } = require('../../../bindings/node/service_replica.js');
const { StateCodec } = require('../../../bindings/node/service_state.js');
const { definitionOf } = require('../../../bindings/node/service_types.js');
const { encode, parse } = require('../../../bindings/node/msgpack.js');
const { task } = require('../../../bindings/node/table_service.js');

const PENDING = Object.freeze({});
const STATUS = Object.freeze({ PAID: Object.freeze({}), SENT: { name: 'sent' } });

class Box {
  value = 0;

  isConstant() {
    return [PENDING, STATUS.PAID, STATUS.SENT].includes(this.value);
  }
}

/** A snapshot of an instance after `change`. */
function saved(Class, change) {
  const codec = new StateCodec(Class);
  const state = codec.create();
  change(state);
  return encode(codec.encode(state));
}

const restore = (Class, bytes) => new StateCodec(Class).decode(parse(bytes));
const boxed = (make) => saved(Box, (box) => { box.value = make(); });
const restored = (value) => restore(Box, boxed(() => value)).value;

test('types and order survive a restore', () => {
  const value = [new Map([[2, 1], ['2', undefined], [1, null]]), new Set([3, 1]), -0, NaN, 1e300,
    -129, 2 ** 53 - 1, 1n, 2n ** 70n, '\ud800', '\ufffd', Buffer.from('x'), { '\ud83d': 1 },
    JSON.parse('{"z": 1, "__proto__": []}'), new Date(-1), Object.create(null)];
  const copy = restored(value);
  assert.deepEqual(copy, value);
  assert.deepEqual([...copy[0].keys(), ...copy[1]], [2, '2', 1, 3, 1]);
});

test('a deterministic service with a task is refused', () => {
  class Timed {
    static service = { id: 'org.test.timed' };
    static commands = { poke: {} };
    prune = task({ everyMs: 1000 }, () => {});
  }
  assert.throws(() => helloOf([definitionOf(Timed)], '1'), /has no tasks: use ctx.after/);
  Timed.prototype.writeSnapshot = () => {};
  assert.throws(() => new Replica(definitionOf(Timed)), /has no tasks/);
});

/** Starts a replica whose private field has the result of `hide`. */
function replicaWith(hide) {
  class Seats {
    owners = new Map();
    shelf = { items: [] };
    bytes = Buffer.from('abc');
    #hidden = hide(this);
  }
  const warnings = [];
  return [warnings, new Replica({ Class: Seats }, () => 0, (text) => warnings.push(text))];
}

test('a hidden reference to a replaced object is reported', () => {
  class View {
    #of;
    constructor(of) { this.#of = of; }
  }
  for (const [field, hide] of [
    ['owners', ({ owners }) => owners.keys.bind(owners)],
    ['owners', ({ owners }) => () => owners.size],
    ['owners', ({ owners }) => ({ get size() { return owners.size; } })],
    ['shelf', ({ shelf }) => new View(new Proxy(shelf.items, {}))],
    ['bytes', ({ bytes }) => bytes.subarray(1)],
  ]) {
    assert.match(replicaWith(hide)[0].join(), new RegExp(`^'#hidden' refers .* field '${field}'`));
  }
});

test('a variable that the constructor points at the state is reported', () => {
  let latest;
  class Seats {
    owners = latest = new Map();
  }
  const warnings = [];
  const { state } = new Replica({ Class: Seats }, () => 0, (text) => warnings.push(text));
  assert.equal(state.owners, latest);
  assert.match(warnings.join(), /^'latest' refers/);
});

test('other hidden values are not reported', () => {
  const [warnings, replica] = replicaWith((seats) => [() => seats.owners.size, /a/, new WeakMap(),
    Promise.resolve(1n), new Map(seats.owners), Buffer.from('abc'), new Intl.Collator(), assert]);
  replica.state.owners.set('ann', 1);
  replica.handle('snapshot');
  assert.deepEqual(warnings, []);
});

test('a change of a shared initial value is reported once', () => {
  const shared = new Map();
  const [warnings, replica] = replicaWith((seats) => { seats.owners = shared; });
  replica.handle('snapshot');
  assert.deepEqual(warnings, []);
  replica.state.owners.set('ann', 1);
  replica.handle('snapshot');
  replica.handle('snapshot');
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /initial value of the field 'owners'/);
});

test('the stored format of dates, prototypes, locks and constants', () => {
  const bytes = Buffer.from('81a576616c756594' + '92d4000605' + '93d40007c080' +
    '94d400089101a47365616cc0' + '94d4000880a6667265657a65a750454e44494e47', 'hex');
  const value = [new Date(5), Object.create(null), Object.seal([1]), PENDING];
  assert.deepEqual([boxed(() => value), restore(Box, bytes).value], [bytes, value]);
});

test('an assignment to the key __proto__ survives', () => {
  for (const item of [{ age: 3 }, [1], new Map([[1, 2]])]) {
    const users = { ann: 1 };
    users[['__proto__']] = item;
    const copy = restored(users);
    assert.deepEqual([Object.entries(copy), Object.getPrototypeOf(copy)], [[['ann', 1]], item]);
  }
});

test('shared objects stay shared, and separate ones separate', () => {
  class Two {
    a = [];
    b = this.a;
  }
  const copy = restore(Two, saved(Two, (two) => { two.b = { list: two.a }; two.b.self = two.b; }));
  assert.equal(copy.b.self.list, copy.a);
  const separate = restore(Two, saved(Two, (two) => { two.b = []; }));
  assert.notEqual(separate.a, separate.b);
});

test('constants keep their identity, and frozen data stays frozen', () => {
  const constants = [PENDING, STATUS.PAID, STATUS.SENT, STATUS.PAID];
  restored(constants).forEach((copy, i) => assert.equal(copy, constants[i]));
  assert.notEqual(restored({ name: 'sent' }), STATUS.SENT);
  const copy = restore(Box, boxed(() => Object.freeze({ id: 1 })));
  assert.deepEqual([copy.value, Object.isFrozen(copy.value)], [{ id: 1 }, true]);
});

test('a shared default keeps its changes', () => {
  const build = (limits) => class { limits = limits; };
  const bytes = saved(build(new Map()), ({ limits }) => limits.set('a', 1));
  assert.deepEqual(restore(build(new Map()), bytes).limits, new Map([['a', 1]]));
});

test('a changed default keeps the stored value', () => {
  const bytes = saved(class { prices = { currency: 'EUR' }; mode = PENDING; }, () => {});
  const copy = restore(class { prices = { currency: 'USD' }; mode = STATUS.PAID; }, bytes);
  assert.deepEqual(copy.prices, { currency: 'EUR' });
  assert.equal(copy.mode, PENDING);
});

test('hidden fields are refused by name once they change', () => {
  const _Compiled_last = new WeakMap(); // as tsc writes #last for ES2021
  const key = Symbol('last');
  class Native {
    #last = 0;
    next() { this.#last++; }
  }
  class Compiled {
    constructor() { _Compiled_last.set(this, 0); }
    next() { _Compiled_last.set(this, _Compiled_last.get(this) + 1); }
  }
  class Nested {
    #ids = new Native();
    next() { this.#ids.next(); }
  }
  class Keyed {
    [key] = [];
    next() { this[key].push(1); }
  }
  for (const [Base, name] of [[Native, '#last'], [Compiled, '_Compiled_last'], [Nested, '#ids'],
    [Keyed, 'Symbol(last)']]) {
    class Ids extends Base { count = 0; }
    assert.equal(restore(Ids, saved(Ids, (ids) => { ids.count = 1; })).count, 1);
    assert.throws(() => saved(Ids, (ids) => ids.next()),
      ({ message }) => message.includes(`field '${name}'`));
  }
});

test('other values are refused by name', () => {
  const bytes = Buffer.alloc(4);
  const unknownConstant = require('node:os').constants.signals;
  for (const value of [/x/, () => 1, Symbol('x'), new Array(2), new (class {})(), unknownConstant,
    { [Symbol('x')]: 1 }, { get x() { return 1; } }, Object.assign(new Map(), { x: 1 }),
    new (class extends Map {})(), new Proxy({}, {}), [bytes, bytes.subarray(1)],
    Object.defineProperty({}, 'x', { value: 1, writable: true })]) {
    assert.throws(() => restored(value), /field 'value': a snapshot cannot hold/);
  }
});

test('a change of Object.prototype is refused', (t) => {
  t.after(() => { delete Object.prototype.visits; });
  const visit = (box) => { box.value = {}; (box.value[['__proto__']] ??= {}).visits = 1; };
  assert.throws(() => saved(Box, visit), /field '__proto__'/);
});

test('mistakes in a class are refused at the start', () => {
  class Base {
    static service = { id: 'org.test.bad' };
    static commands = { run: {} };
  }
  const refuses = (Class, text) => assert.throws(() => helloOf([definitionOf(Class)]), text);
  refuses(class extends Base { async run() {} }, /synchronous method run/);
  refuses(class extends Base { #count = 0; run() { this.#count++; } }, /private fields/);
  refuses(class extends Base { static commands = { run: { seat: 'str' } }; }, /args, result/);
});

test('fields that commands add or delete survive, in their order', () => {
  const bytes = Buffer.from('82a17a01a7236669656c6473' + '9291a17a91a576616c7565', 'hex');
  assert.deepEqual(saved(Box, (box) => { box.z = 1; delete box.value; }), bytes);
  assert.deepEqual(Object.entries(restore(Box, bytes)), [['z', 1]]);
  const later = saved(Box, (box) => { box.z = 1; box.a = undefined; });
  assert.deepEqual(Object.entries(restore(Box, later)), [['value', 0], ['z', 1], ['a', undefined]]);
  const changed = saved(Box, (box) => { box.z = box.value = 1; });
  assert.throws(() => restore(class {}, changed), /no field 'value'/);
});
