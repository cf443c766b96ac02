// Types of the package raftcs.

import { Method, MethodNames, TableCall, Value } from './tables';

export * from './tables';

/** Names of docs/operate/settings.md, such as "client.request.timeout_ms". */
export type Settings = Record<string, string | number | boolean | string[] | null | undefined>;

/** Text is taken as UTF-8. */
export type Bytes = string | Uint8Array;

export interface CallOptions {
  /** Milliseconds, or Infinity; without it the setting client.request.timeout_ms holds. */
  timeout?: number;
  /** Cancels the call. The error that follows says whether the command may have happened. */
  signal?: AbortSignal;
}

export interface CommandOptions extends CallOptions {
  /**
   * Such as "order-4711-pay". The command runs once under this name, whoever submits it again, from
   * any process: each gets the first reply, for a day. Another command with the name is MISUSE.
   */
  name?: string;
  /** What must be equal when the name comes again, if that is not the whole command. */
  same?: Bytes;
}

export interface QueryOptions extends CallOptions {
  /** Asks what the server that answers has applied by now. */
  stale?: boolean;
  /** The answer need not be linearizable, only no older than so many milliseconds. */
  maxAge?: number;
  /** Likewise: it sees all up to this index of a reply, or version of a key. */
  minIndex?: number;
}

export interface Reply {
  data: Buffer;
  /** The state machine's code, 0 is success. */
  appCode: number;
  /** Of the log, where the command was applied. */
  index: number;
}

/** Something that a server asks. */
export interface Request {
  id: number;
  data: Buffer;
}

export interface ClientInfo {
  state: 'disconnected' | 'connecting' | 'reconnecting' | 'connected';
  /** The number of the server that leads; 0: not known. */
  leader: number;
  outstanding: number;
  reconnects: number;
  /** Of commands, smoothed; -1: none yet. */
  latencyUs: number;
  sessionTimeoutMs: number;
  sessionsLost: number;
}

export interface SessionOptions {
  /** What exportSession() gave: the client goes on with that session. */
  session?: Uint8Array;
}

/** A durable session with a cluster. */
export class Client {
  /**
   * Starts to connect; calls made before wait. The addresses of servers, HOST:PORT, or settings with
   * client.endpoints. Without addresses those of RAFTCS_ENDPOINTS in the environment hold.
   */
  constructor(settings?: string | string[] | Settings, options?: SessionOptions);
  /** A client whose session is open; rejects with the reason when there is none in time. */
  static connect(settings?: string | string[] | Settings,
    options?: SessionOptions & { timeout?: number }): Promise<Client>;

  connected(timeout?: number): Promise<void>;
  /** Runs a command exactly once. */
  submit(service: string, command: Bytes, options?: CommandOptions): Promise<Reply>;
  /** Asks without changing anything; sees every command that ended before, unless `stale`. */
  query(service: string, query: Bytes, options?: QueryOptions): Promise<Reply>;
  /**
   * What the servers ask, in order, each to one reader; acknowledged when it is read. Ends at
   * close, or when `signal` aborts; throws once for each lost session, and can be read on.
   */
  requests(options?: { signal?: AbortSignal }): AsyncIterableIterator<Request>;
  /**
   * Acknowledges a request and those before it; only with client.push.ack = manual. After 1,024 that
   * are not acknowledged no more come.
   */
  ack(request: Request): void;

  /** Opens a new session after the old one was lost. */
  reopen(): void;
  /** The session as bytes, for another process. Secret: who has it has the session. */
  exportSession(): Buffer;
  info(): ClientInfo;
  /** Ends the session, unless it is kept, and what is under way. */
  close(options?: { keepSession?: boolean }): Promise<void>;
}

/** A call that failed. */
export class RaftcsError extends Error {
  protected constructor();
  /** The number and the name of the status: "TIMED_OUT". */
  readonly status: number;
  readonly code: string;
  /** What became of the command. */
  readonly outcome: 'none' | 'applied' | 'not_applied' | 'unknown';
  /** With BUSY a hint, else 0. */
  readonly retryAfterMs: number;
  /** With APPLY_REJECTED the state machine's code. */
  readonly appCode: number;
  /** May the command have happened, although the call failed? At most once, in any case. */
  readonly mayHaveHappened: boolean;
  /** The call had no effect and never will, and the same call again may succeed. */
  readonly safeToRetry: boolean;
}

// ---- the kv service

export interface Entry {
  key: Buffer;
  value: Buffer;
  version: number;
}

/** A change of a watched key. "lost": some changes of this key (or prefix) were not told. */
export type WatchedChange =
  | ({ event: 'put' } & Entry)
  | { event: 'del'; key: Buffer; value: null; version: number }
  | { event: 'lost'; key: Buffer; prefix: boolean };

/** The same as a request of the servers. After "lost" the watch has ended: watch again. */
export type Change = { request: Request } & WatchedChange;

/**
 * The changes of a key or prefix. After "lost" forget what you have: what is there comes next. A
 * `break` out of the iteration ends it, and its session.
 */
export interface Watcher extends AsyncIterableIterator<WatchedChange> {
  close(): Promise<void>;
}

/** ["value", key, value or null], ["version", key, version], ["lock" or "election", name, fence] */
export type Comparison =
  | ['value', Bytes, Bytes | null]
  | ['version' | 'lock' | 'election', Bytes, number];

/** Who has a lock, or leads. */
export interface Holder {
  /** The number of the grant. */
  fence: number;
  /** Of an election. */
  value: Buffer;
  /** How many wait for their turn. */
  waiting: number;
}

/** The appCode of an error of Kv. */
export const kvCode: Readonly<{
  NOT_FOUND: 1; COMPARE_FAILED: 2; NOT_A_NUMBER: 3; MALFORMED: 4; TOO_LARGE: 5; NOT_HELD: 6;
  ELECTION: 7; FORGOTTEN: 8;
}>;

/** "No such key" and "another value is there" are results; other refusals are errors. */
export class Kv {
  constructor(client: Client, service?: string);
  /**
   * The version that the key has now. It goes with this client's session if `bound`, and after
   * `ttlMs` milliseconds.
   */
  put(key: Bytes, value: Bytes,
    options?: CommandOptions & { bound?: boolean; ttlMs?: number }): Promise<number>;
  get(key: Bytes, options?: QueryOptions): Promise<Buffer | undefined>;
  /** The value and its version. */
  getEntry(key: Bytes, options?: QueryOptions):
    Promise<{ value: Buffer; version: number } | undefined>;
  /** Was the key there? */
  delete(key: Bytes, options?: CommandOptions): Promise<boolean>;
  /** Deletes all keys that begin so; how many there were. */
  deletePrefix(prefix: Bytes, options?: CommandOptions): Promise<number>;
  /** Makes all changes (null: no such key) if all comparisons hold; else none: false. */
  transact(comparisons: Comparison[],
    changes: Record<string, Bytes | null> | Iterable<[Bytes, Bytes | null]>,
    options?: CommandOptions): Promise<boolean>;
  /** Sets the key to `value` if it holds `expected`; null is "no such key" in both. */
  cas(key: Bytes, expected: Bytes | null, value: Bytes | null,
    options?: CommandOptions): Promise<boolean>;
  /** The new number; a bigint when a number could not hold it. */
  incr(key: Bytes, delta?: number | bigint, options?: CommandOptions): Promise<number | bigint>;
  /** The version that the key has now. */
  append(key: Bytes, value: Bytes, options?: CommandOptions): Promise<number>;
  /** The keys from `first` to before `end` (null: to the last) in order, at most `limit`. */
  range(first: Bytes, end?: Bytes | null, options?: QueryOptions & { limit?: number }):
    Promise<Entry[]>;
  /**
   * All keys from `first` to before `end` (null: to the last), however many: they are asked for as
   * they are read. `prefix`: instead all that begin with `first`.
   */
  scan(first?: Bytes, end?: Bytes | null, options?: QueryOptions & { prefix?: boolean }):
    AsyncGenerator<Entry, void>;
  /**
   * The changes of a key as a stream of their own, its present value first; `prefix`: of all keys
   * that begin so. `from`: instead of what is there each change that has this version or a later
   * one. `signal` ends the stream. Since version 3 of the service.
   */
  watcher(key: Bytes, options?: CallOptions & { prefix?: boolean; from?: number }):
    Promise<Watcher>;
  /**
   * From now on changes() gives the present value and each change; `prefix`: of all such keys.
   * `from`: instead of the present value each change that has this version or a later one. When they
   * are not remembered any more, an error with the appCode 8. Since version 3 of the service.
   */
  watch(key: Bytes, options?: CallOptions & { prefix?: boolean, from?: number }): Promise<void>;
  /** The service's latest. Keys that are read after this are at least as new: watch from it. */
  version(options?: QueryOptions): Promise<number>;
  unwatch(key: Bytes, options?: CallOptions & { prefix?: boolean }): Promise<void>;
  /**
   * Waits for its turn; the fencing number of this grant, higher than all before it. Each call is
   * one holder: those of one client exclude each other too. `timeout` is for the whole attempt, also
   * when no server answers; 0 does not wait for others. The lock ends with the client at the latest.
   */
  lock(name: Bytes, options?: CallOptions): Promise<number>;
  /** Fails with the appCode 6 when this grant is over already. */
  unlock(name: Bytes, fence: number, options?: CallOptions): Promise<void>;
  /**
   * Waits until this one leads; the number of this grant. Meanwhile the key `name` has the value:
   * others read it with get() and follow it with watch(). The options are those of lock().
   */
  campaign(name: Bytes, value: Bytes, options?: CallOptions): Promise<number>;
  /** Another value, while this one leads; else it fails with the appCode 6. */
  proclaim(name: Bytes, fence: number, value: Bytes, options?: CallOptions): Promise<void>;
  /** Ends the leadership; fails with the appCode 6 when it is over already. */
  resign(name: Bytes, fence: number, options?: CallOptions): Promise<void>;
  /**
   * Is this grant, of lock() or campaign(), still held? As far as is known here: after a pause it
   * may be wrong for a moment. What must not happen twice needs the number.
   */
  isHeld(fence: number): boolean;
  /** Who has a lock; undefined: nobody. */
  holder(name: Bytes, options?: QueryOptions): Promise<Holder | undefined>;
  /** Who leads an election; undefined: nobody. */
  leader(name: Bytes, options?: QueryOptions): Promise<Holder | undefined>;
  /** The changes of all that this client watches; it reads the client's requests(). */
  changes(options?: { signal?: AbortSignal }): AsyncGenerator<Change, void>;
}

// ---- the queue service

export interface Job {
  queue: string;
  id: number;
  /** How often it was given out. */
  attempt: number;
  payload: Buffer;
  /** How long it is held without extend(). */
  visibilityMs: number;
}

export interface QueueSettings {
  policy?: 'round_robin' | 'least_loaded';
  visibilityMs?: number;
  graceMs?: number;
  attemptsMax?: number;
  jobsMax?: number;
}

/** Settings of a client that is to be a worker: of these queues, with so many jobs at once. */
export function workerSettings(queues?: string | string[], capacity?: number): Settings;

export class Queue {
  constructor(client: Client, service?: string);
  /** Makes a queue; again with the same settings changes nothing. */
  create(name: string, options?: QueueSettings & CallOptions): Promise<void>;
  /** The number of the new job. */
  put(name: string, payload: Bytes,
    options?: CommandOptions & { priority?: number; delayMs?: number }): Promise<number>;
  done(job: Job, options?: CallOptions): Promise<void>;
  /** Gives the job back; it is given out again after `retryMs`. */
  fail(job: Job, reason?: Bytes, options?: CallOptions & { retryMs?: number }): Promise<void>;
  /** The job is held for `ms` from now on, without it for the queue's visibility time. */
  extend(job: Job, ms?: number, options?: CallOptions): Promise<void>;
  /** The jobs that come to this worker; each is to be ended by done() or fail(). */
  jobs(options?: { signal?: AbortSignal }): AsyncGenerator<Job, void>;
  /**
   * Runs `handle` for each job until the client is closed or `signal` aborts. When what it gives is
   * fulfilled the job is done; when it throws the job is given back.
   */
  work(handle: (job: Job) => unknown,
    options?: { signal?: AbortSignal; retryMs?: number }): Promise<void>;
}

// ---- SQL services

/** An SQLite database on a cluster: a service of the type org.raftcs.sql. */
export namespace sql {
  /** Whole numbers above 2^53 are a bigint, all others a number. */
  type Value = null | number | bigint | string | Buffer;
  /** A Date is written as ISO text, true and false are 1 and 0. */
  type Parameter = null | boolean | number | bigint | string | Uint8Array | Date;
  /** An array for `?`; an object for `:name`, `@name` and `$name`, with or without that sign. */
  type Parameters = readonly Parameter[] | { readonly [name: string]: Parameter };
  /** Of two columns with one name it has the second one; `arrays` gives both. */
  type Row = { [column: string]: Value };
  /** A statement, or one with its parameters. */
  type Statement = string | readonly [sql: string, parameters?: Parameters];

  interface NameOptions extends CallOptions {
    /**
     * Such as "order-4711-pay". For what changes something outside a transaction: it runs once under
     * this name, whoever runs it again, from any process, and each gets the first result, for a day.
     */
    name?: string;
  }
  interface Options extends NameOptions {
    /** Any member answers what only reads outside a transaction, and may be behind. */
    stale?: boolean;
  }
  type ObjectOptions = Options & { arrays?: false };
  type ArrayOptions = Options & { arrays: true };

  /** What a statement has done. */
  interface Done {
    /** How many rows it has inserted, updated or deleted. */
    readonly changes: number;
    /** The number of the row that an INSERT has added last. */
    readonly lastId: number | bigint;
  }

  /**
   * What a database and a transaction can both do. Calls of one connection run one after the other.
   */
  interface Connection {
    /** Runs a statement, or several without parameters, for what they change. */
    run(sql: string, parameters?: Parameters, options?: NameOptions): Promise<Done>;
    /** Runs statements that take effect together, or not at all. */
    batch(statements: readonly Statement[], options?: NameOptions): Promise<Done[]>;
    /** The first row; undefined if there is none. */
    get<T = Row>(sql: string, parameters?: Parameters, options?: ObjectOptions):
      Promise<T | undefined>;
    get<T = Value[]>(sql: string, parameters: Parameters, options: ArrayOptions):
      Promise<T | undefined>;
    /** All rows. */
    all<T = Row>(sql: string, parameters?: Parameters, options?: ObjectOptions): Promise<T[]>;
    all<T = Value[]>(sql: string, parameters: Parameters, options: ArrayOptions): Promise<T[]>;
    /**
     * The rows one by one. Those of a large result come in parts as they are read. They are of one
     * moment, or it ends with a Conflict, if others change the database while it is read slowly.
     */
    iterate<T = Row>(sql: string, parameters?: Parameters, options?: ObjectOptions):
      AsyncGenerator<T, void>;
    iterate<T = Value[]>(sql: string, parameters: Parameters, options: ArrayOptions):
      AsyncGenerator<T, void>;
  }

  /** A transaction that is open. It locks nothing. */
  interface Transaction extends Connection {
    /**
     * Makes all of it take effect or, if this fails, nothing: with a Conflict if others have
     * changed what it has looked at. It is over in any case.
     */
    commit(options?: CallOptions): Promise<{ lastId: number | bigint }>;
    /** Forgets it. Harmless when it is over. */
    rollback(): Promise<void>;
  }

  interface TransactionOptions {
    /**
     * Waits for its turn among all who ask for that, and fails with SQLITE_BUSY after
     * `lockTimeout`. Who has it may have it for ten seconds. Others may write meanwhile.
     */
    immediate?: boolean;
  }

  /** A committed change of a row. */
  interface Change {
    /**
     * "lost": some changes are not told, as you were away for too long, much has changed at once, or
     * a table was altered. Read the tables again now. What follows comes after that.
     */
    kind: 'insert' | 'update' | 'delete' | 'lost';
    table: string;
    /** All columns as they are now; of a deleted row its key. */
    row: Row;
    /** Store it with what you have done, to go on after it later: `{ since: version }`. */
    version: number;
    /** The version of the last change of the same transaction. */
    last: number;
  }

  interface FollowOptions extends CallOptions {
    /** Instead of from now on, each change after the one with this version. */
    since?: number;
  }

  /** A `break` out of the iteration ends it, and its session. */
  interface Follower extends AsyncIterableIterator<Change> {
    /** Where to go on later, with `since`. */
    readonly version: number | undefined;
    close(): Promise<void>;
  }

  interface Database extends Connection {
    /**
     * The committed changes of a table, of several or without names of all, each once and in order.
     * It has a session of its own, and misses nothing from the moment when the promise is fulfilled.
     * `signal` ends it; `timeout` is for its beginning. Since version 2 of the service.
     */
    follow(tables?: string | readonly string[], options?: FollowOptions): Promise<Follower>;
    /**
     * Runs `use` and commits, again after each Conflict; gives what `use` gave. When `use` fails
     * nothing has happened in the database. `attempts` is 30 without it; from the fourth one on it
     * waits for its turn, as with `immediate`.
     */
    transaction<T>(use: (transaction: Transaction) => T | Promise<T>,
      options?: TransactionOptions & { attempts?: number }): Promise<T>;
    /** A transaction that you end. Calls of the database are not in it. */
    begin(options?: TransactionOptions): Promise<Transaction>;
    /** Waits for the calls before it. Transactions that are open are forgotten. */
    close(): Promise<void>;
  }

  interface ConnectOptions {
    /** Of each message, in milliseconds, or Infinity. */
    timeout?: number;
    /** How long `immediate` waits for its turn; 5,000 milliseconds without it. */
    lockTimeout?: number;
    stale?: boolean;
  }

  /**
   * The database of a service, which is "sql" without a name. `config` has the addresses of servers
   * or the settings of a client, or is a client of your own. Connections with the same settings
   * share a session.
   */
  function connect(config?: string | string[] | Settings | Client, service?: string,
    options?: ConnectOptions): Database;

  /** SQLite has refused a statement. Nothing of it has happened. */
  class SqlError extends RaftcsError {
    /** The name of SQLite's extended result code: "SQLITE_CONSTRAINT_UNIQUE". */
    readonly code: string;
    /** The extended result code itself: 2067. */
    readonly errno: number;
    /** Which one of batch() it is, from 0. */
    readonly statement: number;
  }

  /**
   * Others have changed what the transaction has looked at, and nothing of it has happened: run it
   * again from its beginning, or let Database.transaction() do that.
   */
  class Conflict extends SqlError {}
}

type IntegerType = 'int' | `${'int' | 'uint'}${8 | 16 | 32}` | 'uint64';
type ScalarType = IntegerType | 'bool' | 'float' | 'str' | 'bytes';

/** A type of a deterministic service's argument or result. An object of types is a record. */
export type ValueType = ScalarType | readonly ['list' | 'optional', ValueType] |
  readonly ['map', 'str' | IntegerType, ValueType] | { readonly [field: string]: ValueType };

export interface MethodDeclaration {
  args?: Record<string, ValueType>;
  result?: ValueType;
  /** The behaviour version that added the method. */
  since?: number;
  /** Whether a key with the role `read` may send the command. */
  subscription?: boolean;
}

/** The type of `static commands` and `static queries`. With it, tsc checks the declarations. */
export type Methods = Record<string, MethodDeclaration>;

// Without an annotation or `as const`, tsc knows only that a declared type is some string.
type WidenedType = string | readonly WidenedType[] | { readonly [field: string]: WidenedType };
type WidenedMethods = Record<string, { args?: Record<string, WidenedType>; result?: WidenedType;
  since?: number; subscription?: boolean }>;
type Misspelt<T> = [WidenedType] extends [T] ? never : T extends ValueType ? never
  : T extends string
    ? (string extends T ? never : Exclude<T, 'list' | 'optional' | 'map'>)
    : T extends readonly unknown[] ? Misspelt<T[number]>
      : T extends object ? Misspelt<T[keyof T]> : never;
type MisspeltIn<C> = Misspelt<C[keyof C & ('commands' | 'queries')]>;
type Checked<C> = [MisspeltIn<C>] extends [never] ? unknown : { unknownType: MisspeltIn<C> };

/** A table service, or a deterministic one whose commands take a Context first. */
export interface ServiceClass<S = object> {
  new (): S;
  service: { id: string; version?: number; snapshotVersion?: number; compare?: boolean;
    earlyReplies?: boolean; timeoutMs?: number; doc?: string };
  commands?: WidenedMethods;
  queries?: WidenedMethods;
}

/** Valid during one command or hook. */
export interface Context {
  readonly index: number;
  readonly session: number;
  /** Cluster time, not the time of day. */
  readonly nowMs: number;
  /** The behaviour version in force. */
  readonly version: number;
  /** Sets or replaces a timer, which calls onTimer once. */
  after(delayMs: number | bigint, name: string): void;
  cancel(name: string): void;
  /** False if the session's window is full or the push exceeds 16 MiB. */
  push(session: number, name: string, ...values: unknown[]): boolean;
}

export type ServiceProxy<S> = {
  [K in keyof S]: S[K] extends Method<infer Args, infer Result>
    ? TableCall<Args, Promise<Value<Result>>>
    : [MethodNames<S>] extends [never]
      ? S[K] extends (...args: infer A) => infer R
        ? (...args: A extends [Context, ...infer Rest] ? Rest : A) => Promise<R> : never
      : never;
};

export interface ServiceOptions extends CommandOptions, QueryOptions {
  /** The default is the last part of the type id. */
  service?: string;
}

export interface Client {
  /** The methods of a typed service, from its class or from its own description. */
  service<S, C = unknown>(type: ServiceClass<S> & C & Checked<C>, options?: ServiceOptions):
    ServiceProxy<S>;
  service(name: string, options?: ServiceOptions):
    Record<string, (...args: unknown[]) => Promise<unknown>>;
}

/** Thrown by a method to refuse a call, and to its caller. Only tables are rolled back. */
export class Refused extends Error {
  static readonly NO_SUCH_METHOD: number;
  static readonly WRONG_ARGUMENTS: number;
  /** Not a refusal: the `appCode` of a RaftcsError MALFORMED. A command was applied. */
  static readonly BAD_RESULT: number;
  /** A method's own codes are 1 to 999,999. */
  constructor(code: number, message: string);
  readonly code: number;
}

/** A push of a typed service. */
export function readPush(request: Request): [name: string, ...values: unknown[]];

/** Runs this program as the plugin NAME.run. */
export function serve<C extends ServiceClass[]>(...classes: C & { [I in keyof C]: Checked<C[I]> }):
  never;

export interface ServerOptions {
  /** By default, warnings and errors go to console.error. */
  log?(level: 'debug' | 'info' | 'warning' | 'error', line: string): void;
  /** `signal` aborts when the node stops leading. Not a lock: fence with the term. */
  onLeader?(server: Server, term: number, signal: AbortSignal): void;
}

/** A cluster node inside this process. Its services run in worker threads. */
export class Server {
  private constructor();
  /** Each module exports a service class by default. */
  static start(settings: Settings, modules?: (string | URL)[], options?: ServerOptions):
    Promise<Server>;
  /** This node's replica answers its queries. close() closes it. */
  client(): Client;
  /** For further clients like client(). */
  clientSettings(): Settings;
  /** Makes this node a member of the cluster that server.join names. Safe to repeat. */
  join(options?: { learner?: boolean; timeout?: number }): Promise<void>;
  /** Reads the files of the security.* settings again. After a failure the old keys stay. */
  reload(): Promise<void>;
  /** Runs a verb of docs/extend/administration.md. */
  admin(verb: string, args?: object): Promise<unknown>;
  /** In the Prometheus text format. */
  metrics(): Promise<string>;
  close(): Promise<void>;
}

/** Nodes on free loopback ports, with their data in a temporary directory. */
export class TestCluster {
  private constructor();
  static start(size: number, modules?: (string | URL)[],
    options?: ServerOptions & { settings?: Settings }): Promise<TestCluster>;
  readonly nodes: (Server | undefined)[];
  /** For later starts. */
  modules: (string | URL)[];
  start(i: number): Promise<void>;
  stop(i: number): Promise<void>;
  close(): Promise<void>;
}
