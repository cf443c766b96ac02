// Types of table services. Those of rows, arguments and results follow from their declarations.

export type Json = null | boolean | number | bigint | string | Json[] | { [key: string]: Json };

/** What each scalar type is in a program. */
export interface Scalars {
  bool: boolean;
  str: string;
  bytes: Buffer;
  float: number;
  float32: number;
  /** Beyond 2^53 - 1, an `int` or `uint64` arrives as a bigint. Declare `bigint` for those. */
  int: number;
  int8: number;
  int16: number;
  int32: number;
  uint8: number;
  uint16: number;
  uint32: number;
  uint64: number;
  bigint: bigint;
  biguint: bigint;
  timestamp: Date;
  /** Such as "2026-01-31". */
  date: string;
  /** In nanoseconds. */
  duration: bigint;
  uuid: string;
  decimal: string;
  json: Json;
}

declare const declaration: unique symbol;

export interface Field<T = unknown, HasDefault = boolean> {
  readonly [declaration]: { type: T; hasDefault: HasDefault };
}

/** The fields of a record, or the arguments of a method. */
export interface Fields {
  readonly [name: string]: Type | Field;
}

// The two literals make tsc keep the values of an enumeration as literal types.
type Choice = '' | 0 | (string & {}) | (number & {});
type KeyElement = Exclude<keyof Scalars, 'bool' | 'float' | 'float32' | 'json'> |
  readonly ['enum', readonly Choice[]] | readonly ['bytes', number];

export type KeyType = KeyElement | readonly ['tuple', KeyElement, ...KeyElement[]];
export type Type = keyof Scalars | KeyElement | Fields | readonly ['list' | 'optional', Type] |
  readonly ['set', KeyType] | readonly ['map', KeyElement, Type] |
  readonly ['tuple', Type, ...Type[]];

/** What a program gets for a declared type: `type Account = Value<typeof Account>`. */
export type Value<T> = [Type] extends [T] ? unknown
  : T extends keyof Scalars ? Scalars[T]
  : T extends undefined ? null
  : T extends Field<infer U> ? Value<U>
  : T extends readonly ['optional', infer U] ? Value<U> | null
  : T extends readonly ['list', infer U] ? Value<U>[]
  : T extends readonly ['set', infer U] ? Set<Value<U>>
  : T extends readonly ['map', infer K, infer U] ? Map<Value<K>, Value<U>>
  : T extends readonly ['enum', readonly (infer U)[]] ? U
  : T extends readonly ['bytes', number] ? Buffer
  : T extends readonly ['tuple', ...infer U] ? { [I in keyof U]: Value<U[I]> }
  : { -readonly [K in keyof T]: Value<T[K]> };

type Omissible<T> = { [K in keyof T]: T[K] extends Field<unknown, true> |
  Field<readonly ['optional', unknown]> | readonly ['optional', unknown] ? K : never }[keyof T];

/** What a program may give: it can omit the fields that are optional or have a default. */
export type Input<T> = [Type] extends [T] ? unknown
  : T extends 'bytes' | readonly ['bytes', number] ? Uint8Array
  : T extends keyof Scalars | readonly ['enum', unknown] ? Value<T>
  : T extends undefined ? void | undefined
  : T extends Field<infer U> ? Input<U>
  : T extends readonly ['optional', infer U] ? Input<U> | null | undefined
  : T extends readonly ['list', infer U] ? readonly Input<U>[]
  : T extends readonly ['set', infer U] ? ReadonlySet<Input<U>>
  : T extends readonly ['map', infer K, infer U] ? ReadonlyMap<Input<K>, Input<U>>
  : T extends readonly ['tuple', ...infer U] ? Readonly<{ [I in keyof U]: Input<U[I]> }>
  : { [K in Exclude<keyof T, Omissible<T>>]: Input<T[K]> } & { [K in Omissible<T>]?: Input<T[K]> };

export interface FieldOptions {
  /** Former names, under which rows may have stored the field. */
  was?: string | readonly string[];
  doc?: string;
}

/**
 * A field or an argument with a default, former names or a doc comment. A function computes a
 * field's default for each record.
 */
export function field<T extends Type>(type: T,
  options: FieldOptions & { default: Input<NoInfer<T>> | (() => Input<NoInfer<T>>) }):
  Field<T, true>;
export function field<T extends Type>(type: T, options: FieldOptions): Field<T, false>;

/** A key; for a tuple key also its first element, or its leading elements. */
export type Bound<K> = K extends readonly ['tuple', infer First, ...unknown[]]
  ? Input<First> | Partial<Input<K>> : Input<K>;

export interface Range<K> {
  /** The lowest key, inclusive. */
  start?: Bound<K>;
  /** The highest key, exclusive. */
  stop?: Bound<K>;
  /** The beginning of a string key, or leading elements of a tuple key. */
  prefix?: Bound<K>;
  /** From the highest key down. `start` is still the lower bound. */
  reverse?: boolean;
}

/** The first rows of a scan. */
export interface Page<K, R> {
  rows: Value<R>[];
  /** It is undefined if there is no row. */
  lastKey: Value<K> | undefined;
}

/** An ordered Map whose rows the cluster stores. In a command, changing a row changes the table. */
export interface Table<K, R> extends Iterable<[Value<K>, Value<R>]> {
  readonly size: number;
  has(key: Input<K>): boolean;
  get(key: Input<K>): Value<R> | undefined;
  /** Like get(), but a missing row fails the call. */
  at(key: Input<K>): Value<R>;
  set(key: Input<K>, row: Input<R>): void;
  delete(key: Input<K>): boolean;
  clear(range?: Range<K>): void;
  /** Scans are lazy, and a command may write during one. */
  keys(range?: Range<K>): IterableIterator<Value<K>>;
  values(range?: Range<K>): IterableIterator<Value<R>>;
  entries(range?: Range<K>): IterableIterator<[Value<K>, Value<R>]>;
  page(count: number | bigint, range?: Range<K>): Page<K, R>;
}

/** Declares a table, as a public field of a service. */
export function table<K extends KeyType, R extends Type>(key: K, row: R, options?: {
  /** The former names of the table. */
  was?: string | readonly string[];
  /** Scans pass over rows that hold an enum value which this code lacks. */
  skipUnreadable?: boolean;
}): Table<K, R>;

type Bare<T> = T extends Field<infer U> ? Bare<U>
  : T extends readonly ['optional', infer U] ? U : T;
type Absent<T> = T extends readonly ['optional', unknown] | Field<readonly ['optional', unknown]>
  ? null : never;

/** The declarations in a record or a tuple, by name or position. */
type Parts<T> = Bare<T> extends readonly ['tuple', ...infer U] ? Omit<U, keyof unknown[]>
  : Bare<T> extends string | readonly unknown[] ? {} : Bare<T>;
type Paths<T> = string extends keyof Parts<T> ? string : {
  [N in keyof Parts<T> & string]: (Bare<Parts<T>[N]> extends KeyType | 'bool' ? N : never) |
    `${N}.${Paths<Parts<T>[N]>}`;
}[keyof Parts<T> & string];
type Roots<K, R> = Parts<R> & { $key: K; $row: R };
type InputAt<T, P> = Absent<T> | (P extends `${infer N}.${infer Rest}`
  ? InputAt<Parts<T>[N & keyof Parts<T>], Rest>
  : Bound<Bare<Parts<T>[P & keyof Parts<T>]>> | Absent<Parts<T>[P & keyof Parts<T>]>);
type IndexValues<K, R, F> = F extends readonly unknown[]
  ? { -readonly [I in keyof F]: InputAt<Roots<K, R>, F[I]> | Absent<R> } : IndexValues<K, R, [F]>;
type Leading<V> = V extends [...infer Rest, unknown] ? Readonly<V> | Leading<Rest> : never;

/** A field that an index can have, such as "due", "address.city" or "$key.1". */
export type IndexField<K, R> = Paths<Roots<K, R>>;

/** The first field, or an array of the leading fields. A row's key may follow all fields. */
export type IndexBound<K, V> = V extends unknown[]
  ? Exclude<V[0], readonly unknown[]> | Leading<[...V, Bound<K>]> : never;

export interface IndexRange<K, V> {
  /** The lowest value, inclusive. */
  start?: IndexBound<K, V>;
  /** The highest value, exclusive. */
  stop?: IndexBound<K, V>;
  /** Selects the rows with equal fields. `null` is an absent field; `undefined` is no prefix. */
  prefix?: IndexBound<K, V>;
  /** From the highest value down. `start` is still the lower bound. */
  reverse?: boolean;
}

/** The keys and rows of a table, ordered by fields whose values are the tuple V. */
export interface Index<K, R, V> extends Iterable<[Value<K>, Value<R>]> {
  keys(range?: IndexRange<K, V>): IterableIterator<Value<K>>;
  values(range?: IndexRange<K, V>): IterableIterator<Value<R>>;
  entries(range?: IndexRange<K, V>): IterableIterator<[Value<K>, Value<R>]>;
  page(count: number | bigint, range?: IndexRange<K, V>): Page<K, R>;
}

export interface UniqueIndex<K, R, V> extends Index<K, R, V> {
  /** Takes the only field, or an array of all fields. */
  get(value: Readonly<V> | (V extends [infer Only] ? Exclude<Only, readonly unknown[]> : never)):
    [key: Value<K>, row: Value<R>] | undefined;
}

type OneOrMore<T> = T | readonly [T, ...T[]];

/** Declares an index, as a public field of a service after its table. */
export function index<K, R, F extends OneOrMore<IndexField<K, R> & string>>(table: Table<K, R>,
  fields: F, options: { unique: true }): UniqueIndex<K, R, IndexValues<K, R, F>>;
export function index<K, R, F extends OneOrMore<IndexField<K, R> & string>>(table: Table<K, R>,
  fields: F, options?: { unique?: boolean }): Index<K, R, IndexValues<K, R, F>>;

export interface QueryContext {
  /** The name of the caller's key; empty without keys, and in a timer. */
  readonly caller: string;
  /** The user for whom a gateway vouches; otherwise the caller. */
  readonly user: string;
  /** Once a command has read this, the caller's client does not replace the session silently. */
  readonly session: number;
  /** Rises with each transaction, also across restores; 0 in a query. */
  readonly index: number;
  /** Cluster time, not the time of day. */
  readonly nowMs: number;
}

export interface Task<A = unknown> {
  readonly [declaration]: { taskArgs: A };
}

export interface ScheduleOptions {
  /** Replaces the earlier timer of this name. cancel() takes it. */
  name?: string;
}

type Scheduled<A> = {} extends Input<A> ? [args?: Input<A>, options?: ScheduleOptions]
  : [args: Input<A>, options?: ScheduleOptions];

/** Valid during one command, task or hook. */
export interface TableContext extends QueryContext {
  /** The setting client.capabilities of the session. It throws outside onSessionStart. */
  readonly capabilities: ReadonlyMap<string, string>;
  /** Runs a task once: after a delay in milliseconds, or at a Date by the leader's clock. */
  schedule<A>(when: number | bigint | Date, task: Task<A>, ...rest: Scheduled<NoInfer<A>>): void;
  /** Sets or replaces a timer, which calls onTimer once. */
  after(delayMs: number | bigint, name: string): void;
  /** The same for a time of day, by the leader's clock. A number is as from Date.now(). */
  at(when: Date | number, name: string): void;
  cancel(name: string): void;
  /** False if the session has too many unacknowledged pushes. */
  push(session: number, name: string, ...values: unknown[]): boolean;
}

export interface Method<A = unknown, R = unknown> {
  readonly [declaration]: { args: A; result: R };
}
export type MethodNames<S> = { [K in keyof S]-?: S[K] extends Method ? K : never }[keyof S];

type Body<C, A, R> = (ctx: C, args: Value<A>) => Input<R>;

/** Declares a command, as a public field of a service. The role `read` may send a subscription. */
export function command<A extends Fields = {}, R extends Type | undefined = undefined>(
  declared: { args?: A; result?: R; doc?: string; subscription?: boolean },
  body: Body<TableContext, NoInfer<A>, NoInfer<R>>): Method<A, R> & Body<TableContext, A, R>;
/** Declares a query, as a public field of a service. */
export function query<A extends Fields = {}, R extends Type | undefined = undefined>(
  declared: { args?: A; result?: R; doc?: string },
  body: Body<QueryContext, NoInfer<A>, NoInfer<R>>):
  Method<A, R> & Body<QueryContext, A, R>;
/** Declares a command that only timers run, as a public field. `everyMs` makes it periodic. */
export function task<A extends Fields = {}>(declared: { args?: A; everyMs?: number; doc?: string },
  body: Body<TableContext, NoInfer<A>, undefined>): Task<A> & Body<TableContext, A, undefined>;

/** A method as a client calls it. */
export type TableCall<A, Result> =
  {} extends Input<A> ? (args?: Input<A>) => Result : (args: Input<A>) => Result;

/** The queries of a table service. Only the body of a command needs more than a QueryContext. */
export type SyncQueries<S> = {
  [K in MethodNames<S> as S[K] extends (ctx: QueryContext, args: never) => unknown ? K : never]:
    S[K] extends Method<infer A, infer R> ? TableCall<A, Value<R>> : never;
};

export interface IndexedResult<T> {
  result: T;
  /** The log index of the call. Pass it as `minIndex` to read this state or a later one. */
  index: number;
}

export interface WatchOptions {
  /** A watch also delivers an equal result, after a write to what its query has read. */
  repeat?: boolean;
}

/** The current result of a query, and then each different one. It can continue after an error. */
export interface QueryWatch<T> {
  /** The log index of the last result. */
  readonly index: number;
  /** Rejects with TIMED_OUT or CANCELLED if an option ends the wait. No result is lost then. */
  next(options?: { timeout?: number; signal?: AbortSignal }): Promise<IteratorResult<T, undefined>>;
  /** Ends the iteration, also while it waits. So does a `break`. */
  close(): void;
  return(): Promise<IteratorResult<T, undefined>>;
  [Symbol.asyncIterator](): this;
}

/** A watch that blocks its thread. In a harness, it throws TIMED_OUT instead of waiting. */
export interface SyncQueryWatch<T> {
  /** The log index of the last result; 0 in a harness. */
  readonly index: number;
  next(options?: { timeout?: number }): IteratorResult<T, undefined>;
  close(): void;
  return(): IteratorResult<T, undefined>;
  [Symbol.iterator](): this;
}

/** Adds `watch` to each query of a table service. */
export type Watches<S, IsSync = false> = {
  [K in keyof SyncQueries<S>]: S[K & keyof S] extends Method<infer A, infer R>
    ? { watch: TableCall<A, IsSync extends true ? SyncQueryWatch<Value<R>> : QueryWatch<Value<R>>> }
    : never;
};

/** Adds `withIndex` to each function of a proxy. */
export type IndexedCalls<P> = {
  [K in keyof P]: P[K] extends (...args: infer A) => infer R ? { withIndex(...args: A):
    [R] extends [Promise<infer T>] ? Promise<IndexedResult<T>> : IndexedResult<R> } : never;
};

export interface TableServiceClass<S> {
  new (): S;
  service: {
    id: string;
    timeoutMs?: number;
    doc?: string;
    /** It has no effect: rows are always strict. */
    strictFields?: boolean;
  };
}

/** Runs a table service on this thread, without a cluster. A failed call throws a RaftcsError. */
export class Harness<S> {
  /** Its clock starts at Date.now(), and only advance() moves it. */
  constructor(type: TableServiceClass<S>);
  /** The commands and queries. They return their results at once. */
  readonly service: {
    [K in MethodNames<S>]: S[K] extends Method<infer A, infer R> ? TableCall<A, Value<R>> : never;
  } & Watches<S, true>;
  /** Like `service`, with options for its watches. */
  serviceWith(options?: WatchOptions): Harness<S>['service'];
  /** Replaces the code, and keeps the tables and timers. Returns this harness. */
  deploy<Next>(type: TableServiceClass<Next>): Harness<Next>;
  /** Sets the session and the caller of the calls that follow. At first they are 1 and "". */
  useSession(session: number, caller?: string): void;
  /** Sets the user, as a gateway does, until the next useSession(). */
  useUser(user: string): void;
  /** Gives the current session capabilities before it starts, such as "gpu=a100,zone=eu". */
  useCapabilities(capabilities: string): void;
  endSession(session: number): void;
  /** Moves the clock, and runs the timers that become due. */
  advance(ms: number): void;
  /** Takes the pushes that were committed since the last call of this method. */
  pushes(): { session: number; name: string; values: unknown[] }[];
  close(): void;
}

export {};
