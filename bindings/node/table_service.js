// table_service.js: declares a class with tables to the library, and runs the calls that it makes.
'use strict';

const { createHash } = require('node:crypto');
const path = require('node:path');
const { inspect, types: { isAsyncFunction, isGeneratorObject, isPromise } } = require('node:util');
const { txn } = require('./library.js');
const { recordOwnCaller } = require('./code_origin.js');
const { Refused, checkName, definitionOf, isSubscription } = require('./service_types.js');
const { STATE_DEPTH_MAX, parse } = require('./msgpack.js');
const { Call, TableContext, tableTypes } = require('./table.js');
const { Codec } = require('./table_codec.js');
const { ADVICE, findingsOf, guardConstants, isCache, protectConstants } =
  require('./table_constants.js');
const { runToCompletion } = require('./table_deferred.js');
const { addIndexLayouts, declareIndexes, indexesOf } = require('./table_index.js');
const { layoutOf, note } = require('./table_rows.js');
const { describe, describeFields, read, spell, spellDoc, spellFields, within } =
  require('./table_values.js');

const HOOKS = { onTimer: 'timer', onSessionStart: 'session_start', onSessionEnd: 'session_end' };
const REFUSAL_CODE_MAX = 999999;
const CAUSES_MAX = 8;
const NOT_SYNCHRONOUS = 'a method is a transaction, so it must be a synchronous function';

const declared = new WeakMap(); // what command(), query() and task() return -> its declaration
const definitions = new WeakMap(); // by class

function declare(kind, { args = {}, result, doc = '', subscription, ...unknown }, body) {
  if (Object.keys(unknown).length > 0 || typeof body !== 'function') {
    throw new TypeError(`write ${kind}({ args, result, doc }, (ctx, args) => { ... })`);
  }
  if (isAsyncFunction(body)) throw new TypeError(NOT_SYNCHRONOUS);
  const members = describeFields(args);
  const computed = members.find((member) => member.computed);
  if (computed) {
    throw new TypeError(`${computed.name}: only a field of a record can have a computed default. ` +
      'Make the argument optional, and compute it in the method');
  }
  recordOwnCaller();
  function method(...given) {
    return body.apply(this, given);
  }
  declared.set(method, { kind, body, arguments: members, doc, applies_defaults: true,
    keyword: isSubscription(kind, subscription) ? 'subscription' : kind,
    result: result === undefined ? 'nil' : within('result', () => describe(result)) });
  return method;
}

const command = (declaration, body) => declare('command', declaration, body);
const query = (declaration, body) => declare('query', declaration, body);

function task({ args, everyMs, doc, ...unknown }, body) {
  if (Object.keys(unknown).length > 0 || typeof body !== 'function') {
    throw new TypeError('write task({ args, everyMs, doc }, (ctx, args) => { ... })');
  }
  if (everyMs !== undefined && !Number.isSafeInteger(everyMs)) {
    throw new TypeError(`everyMs takes whole milliseconds, not ${inspect(everyMs)}`);
  }
  const made = declare('task', { args, doc }, body);
  declared.get(made).everyMs = everyMs;
  return made;
}

const isTask = ({ kind }) => kind === 'task';
const tablesOf = (instance) => Object.entries(instance).filter(([, x]) => tableTypes.has(x));
const methodsOf = (instance) => Object.entries(instance).filter(([, x]) => declared.has(x))
  .map(([name, method]) => ({ name: checkName(name), ...declared.get(method) }));

function hooksOf(instance) {
  return Object.keys(HOOKS).filter((name) => instance[name] !== undefined).map((name) => {
    if (typeof instance[name] === 'function' && !isAsyncFunction(instance[name])) return name;
    throw new TypeError(`${name}: ${NOT_SYNCHRONOUS}`);
  });
}

/** Whether the object belongs to a table service. */
const usesTables = (instance) => tablesOf(instance).length + methodsOf(instance).length > 0;

/** Checks the state of a deterministic service, whose periodic task would never run. */
function refuseTasks(instance) {
  if (Object.values(Object.getOwnPropertyDescriptors(instance))
    .some(({ value }) => declared.has(value) && isTask(declared.get(value)))) {
    throw new TypeError('a deterministic service has no tasks: use ctx.after() and onTimer, or ' +
      'make it a table service');
  }
  return instance;
}

/** Equal in two threads if they have the same class. Positive. */
function codeIdOf(Class, declarations) {
  const hash = createHash('sha256').update(JSON.stringify(declarations));
  for (let each = Class; each; each = Object.getPrototypeOf(each)) hash.update(String(each));
  return 1 + hash.digest().readUIntBE(0, 6);
}

function declareTable([name, table]) {
  const { key, row, was, skipUnreadable } = tableTypes.get(table);
  const names = [name, ...was].map(checkName).join(' was ');
  return `${names}: ${spell(key)} -> ${spell(row)}${skipUnreadable ? ' skip_unreadable' : ''}`;
}

function declareMethod({ keyword, name, arguments: members, result, everyMs, doc }) {
  const period = everyMs === undefined ? '' : ` every ${everyMs}`;
  return `${keyword} ${name}(${spellFields(members)}) -> ${spell(result)}${period}${spellDoc(doc)}`;
}

/** A task with several names has one schedule. The first alias, a former name, keeps it. */
function tasksOf(instance) {
  return methodsOf(instance).filter(isTask).map((each, _, all) => {
    const [own, alias = own] = all.filter(({ name }) => instance[name] === instance[each.name]);
    return each === alias ? each : { ...each, everyMs: undefined };
  });
}

function tableDefinitionOf(Class, instance) {
  const { id, timeoutMs = 0, doc = '', strictFields = true, ...unknown } = Class.service;
  if (Object.keys(unknown).length > 0 || timeoutMs !== timeoutMs >>> 0 ||
      typeof strictFields !== 'boolean') {
    throw new TypeError(`${id}: a table service takes static service = { id, timeoutMs, doc, ` +
      'strictFields }, with a whole number of milliseconds and a boolean for strictFields');
  }
  const methods = methodsOf(instance).filter((each) => !isTask(each));
  const tasks = tasksOf(instance);
  const methodTexts = [...methods, ...tasks].map(declareMethod);
  for (const each of methods) {
    const sent = spellFields(each.arguments);
    each.declaration =
      Buffer.from(`${each.keyword} ${each.name}(${sent}) -> ${spell(each.result)}\0`);
  }
  const declarations = [id, timeoutMs, String(doc),
    [...tablesOf(instance).map(declareTable), ...declareIndexes(instance)],
    [...methodTexts, ...hooksOf(instance).map((name) => HOOKS[name])]];
  const codeId = codeIdOf(Class, declarations);
  const findings = findingsOf(instance);
  // It is no error, because an upgrade must not refuse the code that is running.
  if (!strictFields) findings.push('strictFields is false, but rows are always strict. Remove it');
  return { methods: new Map(methods.map((method) => [method.name, method])), tasks, codeId,
    findings, declarations: [...declarations, codeId] };
}

/** The definition of either kind of service. Only a table service has `declarations`. */
function serviceOf(Class) {
  const plain = definitionOf(Class);
  if (plain.methods.size > 0) return plain;
  if (!definitions.has(Class)) {
    const instance = new Class();
    definitions.set(Class,
      usesTables(instance) ? { ...plain, ...tableDefinitionOf(Class, instance) } : plain);
  }
  return definitions.get(Class);
}

function refuseAssignment(name) {
  throw new TypeError(`cannot assign to '${String(name)}': it is not replicated, so the value ` +
    `would be lost at the next deployment or failover. ${ADVICE}`);
}

/** Afterwards, only caches can be assigned, added or deleted. */
function lock(instance) {
  const constants = protectConstants(instance);
  const indexes = new Map(indexesOf(instance));
  for (const name of [...Object.keys(instance), ...Object.getOwnPropertySymbols(instance)]) {
    const [value, constant] = [instance[name], constants.get(name)];
    const isDeclared = tableTypes.has(value) || declared.has(value) || indexes.has(name);
    if (isCache({ name }) && !isDeclared) continue;
    const get = () => {
      constant?.noteRead();
      return value;
    };
    Object.defineProperty(instance, name,
      { get, set: () => refuseAssignment(name), configurable: false });
  }
  const above = Object.create(Object.getPrototypeOf(instance));
  const set = (_, name, ...rest) =>
    (isCache({ name }) ? Reflect.set(above, name, ...rest) : refuseAssignment(name));
  return Object.setPrototypeOf(instance, new Proxy(above, { set }));
}

/** Names the innermost line of the user's own code, not one of a package that it called. */
function reasonOf(error) {
  if (!Error.isError(error)) return `it threw ${inspect(error)}`;
  const frames = [...String(error.stack).matchAll(/^ +at (?:.*?\()?(?:file:\/\/)?(\/.+:\d+):\d+/gm)]
    .map(([, place]) => place).filter((place) => path.dirname(place) !== __dirname);
  const place = frames.find((each) => !each.includes('/node_modules/')) ?? frames[0];
  return place ? `${error} (${path.basename(place)})` : String(error);
}

function checkSynchronous(result) {
  if (isPromise(result)) result.catch(() => {}); // it fails when it next uses a table
  if (isPromise(result) || isGeneratorObject(result)) throw new TypeError(NOT_SYNCHRONOUS);
  return result;
}

/**
 * False only for an arrow function that never names its first parameter. Most methods are such, and
 * they are spared the cost of observing their context.
 */
function mayUseContext(method) {
  const source = Function.prototype.toString.call(declared.get(method)?.body ?? method);
  const [, name] = /^\(([\w$]*)[,)]/.exec(source) ?? [];
  if (name === undefined || /\beval\b|\\u/.test(source)) return true;
  return source.match(/[\w$]+/g)?.filter((word) => word === name).length > 1;
}

/** One instance of a table service. */
class Runner {
  #instance;
  #layouts;
  #tasks; // by what task() has returned
  #methods; // in the order of the declarations

  constructor({ Class, methods, tasks }) {
    this.#instance = lock(new Class());
    this.#layouts = new Map(tablesOf(this.#instance).map(([name, table], number) =>
      [table, layoutOf(name, number, tableTypes.get(table))]));
    addIndexLayouts(this.#instance, this.#layouts, tablesOf(this.#instance).length);
    this.#tasks = new Map(tasks.map((each) => [this.#instance[each.name], each]));
    this.#methods = [...methods.values(), ...tasks]
      .map((method) => ({ ...method, codec: new Codec(method.result, 'its result'),
        isObserved: method.kind !== 'task' && mayUseContext(this.#instance[method.name]) }))
      .concat(hooksOf(this.#instance).map((name) => ({ name })));
  }

  #invoke(call, { name, arguments: members, codec, isObserved }, raw, circumstances) {
    const values = parse(raw, STATE_DEPTH_MAX);
    const args = members ? [Object.fromEntries(members.map((member, i) =>
      [member.name, read(member.type, values[i], { computes: true })]))] : values;
    const ctx = new TableContext(call, isObserved, ...circumstances);
    const method = () => checkSynchronous(this.#instance[name](ctx, ...args));
    call.run(call.isQuery ? method : () => runToCompletion(method), (result) => {
      if (codec) txn.reply(codec.encode(result).take());
    });
  }

  /** Takes the arguments of run_here() in addon/table_method.c. Returns what the method threw. */
  run(number, raw, ...circumstances) {
    const method = this.#methods[number];
    const call = new Call(this.#layouts, this.#tasks, method.kind === 'query');
    try {
      guardConstants(() => this.#invoke(call, method, raw, circumstances));
      return undefined;
    } catch (error) {
      if (error instanceof Refused) {
        const isValid = Number.isInteger(error.code) && Math.abs(error.code) <= REFUSAL_CODE_MAX;
        txn.refuse(isValid ? error.code : 0, Buffer.from(String(error.message)));
      } else {
        txn.fail(Buffer.from(reasonOf(error)));
        note(inspect(error, { depth: CAUSES_MAX }));
      }
      return error;
    } finally {
      if (call.isQuery && !call.hasSeenCaller) txn.ignoreCaller();
      if (call.isQuery && !call.hasSeenTime) txn.ignoreTime();
      if (!call.isQuery && call.hasSeenSession) txn.relyOnSession();
    }
  }
}

/** The function that the addon calls for these table services. */
function runnerOf(services) {
  const runners = services.map((definition) => new Runner(definition));
  return (number, ...call) => runners[number].run(...call);
}

module.exports = { Runner, command, query, refuseTasks, runnerOf, serviceOf, task, usesTables };
