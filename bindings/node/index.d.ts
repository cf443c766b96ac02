// Types of the package raftcs.

import { IndexedCalls, IndexedResult, Method, MethodNames, QueryWatch, SyncQueries, TableCall,
  TableServiceClass, Task, Value, WatchOptions, Watches } from './tables';

export * from './tables';

/** Names of docs/operate/settings.md, such as "client.request.timeout_ms". */
export type Settings = Record<string, string | number | boolean | string[] | null | undefined>;

/** Text is taken as UTF-8. */
export type Bytes = string | Uint8Array;

export interface CallOptions {
  /** Milliseconds, or Infinity. The default is the setting client.request.timeout_ms. */
  timeout?: number;
  /** Cancels the call. The error that follows says whether the command may have happened. */
  signal?: AbortSignal;
}

export interface CommandOptions extends CallOptions {
  /**
   * An idempotency key, such as "order-4711-pay". For a day, a retry from any process gets the
   * first reply. A different command with the same key fails with MISUSE.
   */
  name?: string;
  /** The bytes that a retry under the same key must repeat, if not the whole command. */
  same?: Bytes;
}

export interface QueryOptions extends CallOptions {
  /** Reads the local state of any server, which may lag. */
  stale?: boolean;
  /** A stale read that includes all that this client's replies and pushes have shown. */
  ownWrites?: boolean;
  /** Allows a read that is not linearizable, if the state is at most this many ms old. */
  maxAge?: number;
  /** Allows a read that is not linearizable, if it includes this reply index or key version. */
  minIndex?: number;
}

export interface Reply {
  data: Buffer;
  /** The state machine's code, 0 is success. */
  appCode: number;
  /** The log index at which the command was applied. */
  index: number;
}

/** A push from a service to this client. */
export interface Request {
  id: number;
  data: Buffer;
}

export interface ClientInfo {
  state: 'disconnected' | 'connecting' | 'reconnecting' | 'connected';
  /** The leader's node id, or 0 if it is unknown. */
  leader: number;
  outstanding: number;
  reconnects: number;
  /** The smoothed latency of commands, or -1 before the first. */
  latencyUs: number;
  sessionTimeoutMs: number;
  sessionsLost: number;
}

export interface SessionOptions {
  /** A token from exportSession(). The client resumes that session. */
  session?: Uint8Array;
}

/** A durable session with a cluster. */
export class Client {
  /**
   * Starts to connect. Calls wait until the session is open. It takes the addresses of servers, as
   * HOST:PORT, or settings with client.endpoints. The default is RAFTCS_ENDPOINTS.
   */
  constructor(settings?: string | string[] | Settings, options?: SessionOptions);
  /** Resolves to a client with an open session, or rejects with the reason after the timeout. */
  static connect(settings?: string | string[] | Settings,
    options?: SessionOptions & { timeout?: number }): Promise<Client>;

  connected(timeout?: number): Promise<void>;
  /** Runs a command exactly once. */
  submit(service: string, command: Bytes, options?: CommandOptions): Promise<Reply>;
  /** Runs a read. Unless `stale`, it sees every command that completed before it began. */
  query(service: string, query: Bytes, options?: QueryOptions): Promise<Reply>;
  /**
   * Iterates over the pushes in order. Each goes to one reader, and is acknowledged when that
   * reader requests the next. Each `for await` loop is a reader, and all direct calls of next()
   * together are one. It ends at close or when `signal` aborts. It throws once for each lost
   * session, and reading may continue afterwards.
   */
  requests(options?: { signal?: AbortSignal }): AsyncIterableIterator<Request>;
  /**
   * Acknowledges a push and all earlier ones. It is needed only with client.push.ack = manual,
   * where delivery stops after 1,024 unacknowledged pushes.
   */
  ack(request: Request): void;

  /** Opens a new session after the old one was lost, unless client.expiry has renewed it. */
  reopen(): void;
  /** Returns a token for another process. Keep it secret, because it grants the session. */
  exportSession(): Buffer;
  info(): ClientInfo;
  /** Ends the operations in flight and, unless `keepSession`, the session. It is idempotent. */
  close(options?: { keepSession?: boolean }): Promise<void>;
}

/** A call that failed. */
export class RaftcsError extends Error {
  protected constructor();
  /** The number and the name of the status: "TIMED_OUT". */
  readonly status: number;
  readonly code: string;
  /** Whether the command was applied. */
  readonly outcome: 'none' | 'applied' | 'not_applied' | 'unknown';
  /** With BUSY, a suggested delay before a retry; otherwise zero. */
  readonly retryAfterMs: number;
  /** With APPLY_REJECTED the state machine's code. */
  readonly appCode: number;
  /** Whether the command may have been applied, at most once, although the call failed. */
  readonly mayHaveHappened: boolean;
  /** The call had no effect and never will, and the same call again may succeed. */
  readonly safeToRetry: boolean;
  /** From a Harness: the traceback and causes that a node would log. */
  readonly details?: string;
}

// ---- the kv service

export interface Entry {
  key: Buffer;
  value: Buffer;
  version: number;
}

/** A change of a watched key. "lost" means that some changes of this key or prefix were missed. */
export type WatchedChange =
  | ({ event: 'put' } & Entry)
  | { event: 'del'; key: Buffer; value: null; version: number }
  | { event: 'lost'; key: Buffer; prefix: boolean };

/** A change together with its push. After "lost" the watch has ended: watch again. */
export type Change = { request: Request } & WatchedChange;

/**
 * The changes of a key or prefix. After "lost", discard what you know: the current values follow. A
 * `break` out of the iteration ends the watcher and its session.
 */
export interface Watcher extends AsyncIterableIterator<WatchedChange> {
  close(): Promise<void>;
}

/** ["value", key, value or null], ["version", key, version], ["lock" or "election", name, fence] */
export type Comparison =
  | ['value', Bytes, Bytes | null]
  | ['version' | 'lock' | 'election', Bytes, number];

/** The holder of a lock or the leader of an election. */
export interface Holder {
  /** The fencing token. */
  fence: number;
  /** The leader's value. A lock has none. */
  value: Buffer;
  /** The number of waiters. */
  waiting: number;
}

/** The appCode of an error of Kv. */
export const kvCode: Readonly<{
  NOT_FOUND: 1; COMPARE_FAILED: 2; NOT_A_NUMBER: 3; MALFORMED: 4; TOO_LARGE: 5; NOT_HELD: 6;
  ELECTION: 7; FORGOTTEN: 8;
}>;

/** A missing key and a failed comparison are results; other refusals are errors. */
export class Kv {
  constructor(client: Client, service?: string);
  /**
   * Sets a key and returns its new version. The service deletes the key when this client's session
   * ends if `bound` is set, and after `ttlMs` milliseconds.
   */
  put(key: Bytes, value: Bytes,
    options?: CommandOptions & { bound?: boolean; ttlMs?: number }): Promise<number>;
  get(key: Bytes, options?: QueryOptions): Promise<Buffer | undefined>;
  /** The value and its version. */
  getEntry(key: Bytes, options?: QueryOptions):
    Promise<{ value: Buffer; version: number } | undefined>;
  /** Deletes a key, and returns whether it existed. */
  delete(key: Bytes, options?: CommandOptions): Promise<boolean>;
  /** Deletes all keys with a prefix and returns their number, in commands of 10,000 keys. */
  deletePrefix(prefix: Bytes, options?: CommandOptions): Promise<number>;
  /** Applies all changes (null deletes) if all comparisons hold. Otherwise it returns false. */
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
  /** Returns in order up to `limit` keys in [first, end). A null `end` is unbounded. */
  range(first: Bytes, end?: Bytes | null, options?: QueryOptions & { limit?: number }):
    Promise<Entry[]>;
  /**
   * Iterates over the keys in [first, end), fetching pages on demand. A null `end` is unbounded.
   * With `prefix`, it selects all keys that begin with `first`.
   */
  scan(first?: Bytes, end?: Bytes | null, options?: QueryOptions & { prefix?: boolean }):
    AsyncGenerator<Entry, void>;
  /**
   * Returns a dedicated stream of a key's current value and changes. `prefix` selects all keys with
   * that prefix. `from` starts with the changes at or after that version instead. "lost" means that
   * the service no longer retains some changes; the current values follow. `signal` ends the
   * stream. It needs version 3 of the service.
   */
  watcher(key: Bytes, options?: CallOptions & { prefix?: boolean; from?: number }):
    Promise<Watcher>;
  /**
   * Makes changes() deliver a key's current value and each later change. `prefix` selects all keys
   * with that prefix. `from` needs version 3 of the service, and starts with the changes at or
   * after that version instead; it fails with the appCode 8 if they are no longer retained.
   */
  watch(key: Bytes, options?: CallOptions & { prefix?: boolean, from?: number }): Promise<void>;
  /**
   * Returns the service's latest version. Later reads are at least as new, so a watch can start
   * from it.
   */
  version(options?: QueryOptions): Promise<number>;
  unwatch(key: Bytes, options?: CallOptions & { prefix?: boolean }): Promise<void>;
  /**
   * Waits for the lock and returns its fencing token, which is higher than all earlier ones. Each
   * call is a separate holder, even within one client. `timeout` covers the whole attempt, also
   * when no server is reachable; 0 does not wait for other holders. The lock ends with the client
   * at the latest.
   */
  lock(name: Bytes, options?: CallOptions): Promise<number>;
  /** Releases a lock. It fails with the appCode 6 if this grant has already ended. */
  unlock(name: Bytes, fence: number, options?: CallOptions): Promise<void>;
  /**
   * Waits until the caller is elected, and returns the fencing token. The key `name` holds the
   * leader's value, which others read with get() and watch(). The options are those of lock().
   */
  campaign(name: Bytes, value: Bytes, options?: CallOptions): Promise<number>;
  /** Changes the election's value. It fails with the appCode 6 unless the caller leads. */
  proclaim(name: Bytes, fence: number, value: Bytes, options?: CallOptions): Promise<void>;
  /** Ends the leadership; fails with the appCode 6 when it is over already. */
  resign(name: Bytes, fence: number, options?: CallOptions): Promise<void>;
  /**
   * Whether this grant of a lock or election is still held, as far as this process knows. After a
   * pause it may briefly be wrong, so protect external effects with the fencing token.
   */
  isHeld(fence: number): boolean;
  /** Returns the holder of a lock, or undefined if the lock is free. */
  holder(name: Bytes, options?: QueryOptions): Promise<Holder | undefined>;
  /** Returns the leader of an election, or undefined if there is none. */
  leader(name: Bytes, options?: QueryOptions): Promise<Holder | undefined>;
  /** The changes of all this client's watches. It consumes the client's requests(). */
  changes(options?: { signal?: AbortSignal }): AsyncGenerator<Change, void>;
}

// ---- the queue service

export interface Job {
  queue: string;
  id: number;
  /** How often the job was delivered. */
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

/** Returns the settings of a worker that runs up to `capacity` jobs at once from `queues`. */
export function workerSettings(queues?: string | string[], capacity?: number): Settings;

export class Queue {
  constructor(client: Client, service?: string);
  /** Creates a queue. Repeating it with the same settings changes nothing. */
  create(name: string, options?: QueueSettings & CallOptions): Promise<void>;
  /** Adds a job and returns its id. */
  put(name: string, payload: Bytes,
    options?: CommandOptions & { priority?: number; delayMs?: number }): Promise<number>;
  done(job: Job, options?: CallOptions): Promise<void>;
  /** Returns the job to its queue, which delivers it again after `retryMs`. */
  fail(job: Job, reason?: Bytes, options?: CallOptions & { retryMs?: number }): Promise<void>;
  /** Holds the job for `ms` from now, by default for the queue's visibility timeout. */
  extend(job: Job, ms?: number, options?: CallOptions): Promise<void>;
  /** The jobs delivered to this worker. End each one with done() or fail(). */
  jobs(options?: { signal?: AbortSignal }): AsyncGenerator<Job, void>;
  /**
   * Runs `handle` for each job until the client is closed or `signal` aborts. If its result is
   * fulfilled, the job is done; if it throws, the job returns to the queue. The handler's own
   * signal aborts when the worker loses the job.
   */
  work(handle: (job: Job, options: { signal: AbortSignal }) => unknown,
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
  /** If two columns have the same name, the second wins; `arrays` returns both. */
  type Row = { [column: string]: Value };
  /** A statement, or one with its parameters. */
  type Statement = string | readonly [sql: string, parameters?: Parameters];

  interface NameOptions extends CallOptions {
    /**
     * An idempotency key, such as "order-4711-pay", for a write outside a transaction. For a day, a
     * retry from any process gets the first result.
     */
    name?: string;
  }
  interface Options extends NameOptions {
    /** Lets any member answer reads outside a transaction from its state, which may lag. */
    stale?: boolean;
  }
  type ObjectOptions = Options & { arrays?: false };
  type ArrayOptions = Options & { arrays: true };

  /** What a statement has done. */
  interface Done {
    /** How many rows it has inserted, updated or deleted. */
    readonly changes: number;
    /** The rowid of the last inserted row. */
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
     * Iterates over the rows, fetching a large result in parts. The rows are a consistent snapshot.
     * If others change the database during a slow read, it may end with a Conflict.
     */
    iterate<T = Row>(sql: string, parameters?: Parameters, options?: ObjectOptions):
      AsyncGenerator<T, void>;
    iterate<T = Value[]>(sql: string, parameters: Parameters, options: ArrayOptions):
      AsyncGenerator<T, void>;
  }

  /** A transaction that is open. It locks nothing. */
  interface Transaction extends Connection {
    /**
     * Commits atomically. It fails with a Conflict, and has no effect, if others have changed what
     * the transaction read. The transaction ends in any case.
     */
    commit(options?: CallOptions): Promise<{ lastId: number | bigint }>;
    /** Discards the transaction. It does nothing if the transaction has ended. */
    rollback(): Promise<void>;
  }

  interface TransactionOptions {
    /**
     * Waits for the lock that all immediate transactions share, and fails with SQLITE_BUSY after
     * `lockTimeout`. The holder may keep it for ten seconds. Others may write meanwhile.
     */
    immediate?: boolean;
  }

  /** A committed change of a row. */
  interface Change {
    /**
     * "lost" means that some changes were missed, because the subscriber was disconnected for too
     * long, much changed at once, or a table was altered. Read the tables again; the changes that
     * follow are later ones.
     */
    kind: 'insert' | 'update' | 'delete' | 'lost';
    table: string;
    /** All columns after the change, or the key of a deleted row. */
    row: Row;
    /** Store it with your results, to resume after it later with `{ since: version }`. */
    version: number;
    /** The version of the last change of the same transaction. */
    last: number;
  }

  interface FollowOptions extends CallOptions {
    /** Starts after the change with this version, instead of now. */
    since?: number;
  }

  /** A `break` out of the iteration ends it, and its session. */
  interface Follower extends AsyncIterableIterator<Change> {
    /** The version to resume from later, with `since`. */
    readonly version: number | undefined;
    close(): Promise<void>;
  }

  interface Database extends Connection {
    /**
     * Opens a change feed of the named tables, or of all. It delivers each committed change once
     * and in order, has its own session, and misses nothing after the promise is fulfilled.
     * `signal` ends it; `timeout` applies to its start. It needs version 2 of the service.
     */
    follow(tables?: string | readonly string[], options?: FollowOptions): Promise<Follower>;
    /**
     * Runs `use` and commits, retrying after each Conflict, and returns the result of `use`. If
     * `use` fails, the database is unchanged. `attempts` defaults to 30; from the fourth attempt it
     * takes the lock, as with `immediate`.
     */
    transaction<T>(use: (transaction: Transaction) => T | Promise<T>,
      options?: TransactionOptions & { attempts?: number }): Promise<T>;
    /** Starts a transaction that the caller must end. Calls on the database run outside it. */
    begin(options?: TransactionOptions): Promise<Transaction>;
    /** Waits for earlier calls, and discards open transactions. */
    close(): Promise<void>;
  }

  interface ConnectOptions {
    /** The timeout of each message, in milliseconds, or Infinity. */
    timeout?: number;
    /** How long `immediate` waits for the lock; 5,000 milliseconds by default. */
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

  /** SQLite refused a statement, which had no effect. */
  class SqlError extends RaftcsError {
    /** The name of SQLite's extended result code: "SQLITE_CONSTRAINT_UNIQUE". */
    readonly code: string;
    /** The extended result code itself: 2067. */
    readonly errno: number;
    /** The index of the failed statement in batch(), from 0. */
    readonly statement: number;
  }

  /**
   * Others have changed what the transaction read, and it had no effect. Run it again from the
   * start, or let Database.transaction() do that.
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
    earlyReplies?: boolean; timeoutMs?: number; doc?: string; strictFields?: boolean };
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
    : S[K] extends Task ? never
    : [MethodNames<S>] extends [never]
      ? S[K] extends (...args: infer A) => infer R
        ? (...args: A extends [Context, ...infer Rest] ? Rest : A) => Promise<R> : never
      : never;
};

/** A ServiceProxy with `withIndex` and, for the queries of a table service, `watch`. */
export type ServiceClient<S> = ServiceProxy<S> & IndexedCalls<ServiceProxy<S>> & Watches<S>;
export type SyncServiceClient<S> = SyncQueries<S> & IndexedCalls<SyncQueries<S>> & Watches<S, true>;

/** A method of a service that describes itself. */
export interface DescribedMethod {
  (...args: unknown[]): Promise<unknown>;
  withIndex(...args: unknown[]): Promise<IndexedResult<unknown>>;
  watch(...args: unknown[]): QueryWatch<unknown>;
}

export interface ServiceOptions extends CommandOptions, QueryOptions, WatchOptions {
  /** The default is the last part of the type id. */
  service?: string;
}

export interface Client {
  /** The methods of a typed service, from its class or from its own description. */
  service<S, C = unknown>(type: ServiceClass<S> & C & Checked<C>, options?: ServiceOptions):
    ServiceClient<S>;
  service(name: string, options?: ServiceOptions): Record<string, DescribedMethod>;
  /** The queries of a class, which block this thread. On an embedded node they also run on it. */
  serviceSync<S>(type: TableServiceClass<S>, options?: Omit<QueryOptions, 'signal'> &
    Pick<ServiceOptions, 'service' | 'repeat'>): SyncServiceClient<S>;
}

/** Thrown by a method to refuse a call, and to its caller. Only tables are rolled back. */
export class Refused extends Error {
  static readonly NO_SUCH_METHOD: number;
  static readonly WRONG_ARGUMENTS: number;
  /** Not a refusal: the `appCode` of a RaftcsError MALFORMED. A command was applied. */
  static readonly BAD_RESULT: number;
  /** Not a refusal: the `appCode` of a RaftcsError PLUGIN_FAILED at the memory quota. */
  static readonly OVER_QUOTA: number;
  /** A method's own codes are 1 to 999,999. */
  constructor(code: number, message: string);
  readonly code: number;
}

/** A push of a typed service. */
export function readPush(request: Request): [name: string, ...values: unknown[]];

/**
 * Runs this program as the plugin NAME.run, and returns. The event loop then runs the calls of a
 * table service; a deterministic service blocks the loop. Call it once, with all classes.
 */
export function startServing<C extends ServiceClass[]>(
  ...classes: C & { [I in keyof C]: Checked<C[I]> }): void;

/** Another name for startServing(). */
export const serve: typeof startServing;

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
