// queue.js: the commands of the queue service, for producers and workers (plugins/queue/README.md).
//
// Invariant: a job starts only while this worker holds it, and is extended while it runs. A worker
// never gets more jobs than its capacity, so each job starts when it arrives.
'use strict';

const { inspect } = require('node:util');
const { refused, RaftcsError } = require('./errors.js');
const { bytesOf, pack, unpack } = require('./msgpack.js');
const { onAbort } = require('./signals.js');

const NOT_HELD = 3;
const SESSION_EXPIRED = -302;
const SESSION_ENDS = new Set(['SESSION_EXPIRED', 'SESSION_TAKEN', 'CLOSED']);
const SENTENCES = { 1: 'no such queue or job', 2: 'the queue exists with other settings',
  3: 'the job is not held by this worker', 4: 'unknown or malformed queue command',
  5: 'payload or reason is too large', 6: 'the queue is full', 7: 'the queue still has jobs' };

const isExpired = (error) => error instanceof RaftcsError && error.status === SESSION_EXPIRED;
const isLoss = (error) => error instanceof RaftcsError &&
  (error.appCode === NOT_HELD || SESSION_ENDS.has(error.code));
// String() throws for some values, such as an object without a prototype.
const reasonOf = (thrown) =>
  (thrown instanceof Error || typeof thrown === 'string' ? String(thrown) : inspect(thrown));

/** Returns the settings of a worker that runs up to `capacity` jobs at once from `queues`. */
function workerSettings(queues = '*', capacity = 1) {
  const names = [queues].flat().join('+');
  return { 'client.capabilities': `queue.worker=${names},queue.capacity=${capacity}` };
}

/** Decodes the job in a push. Returns undefined for another kind of push. */
function readJob({ data }) {
  const [kind, queue, id, attempt, payload, visibilityMs] = unpack(data);
  if (kind !== 'job') return undefined;
  return { queue: String(queue), id, attempt, payload, visibilityMs };
}

class Queue {
  constructor(client, service = 'queue') {
    this.client = client;
    this.service = service;
  }

  async #run(items, options) {
    const reply = await this.client.submit(this.service, pack(items), options);
    if (reply.appCode !== 0) throw refused(reply, SENTENCES);
    return reply.data.length > 0 ? unpack(reply.data) : [];
  }

  /** Creates a queue. Repeating it with the same settings changes nothing. */
  async create(name, { policy, visibilityMs, graceMs, attemptsMax, jobsMax, ...options } = {}) {
    await this.#run(['create', name, policy, visibilityMs, graceMs, attemptsMax, jobsMax], options);
  }

  /** Adds a job and returns its id. */
  async put(name, payload, { priority = 0, delayMs = 0, ...options } = {}) {
    return (await this.#run(['put', name, bytesOf(payload), priority, delayMs], options))[0];
  }

  async done(job, options) {
    await this.#run(['done', job.id, job.attempt], options);
  }

  /** Returns the job to its queue, which delivers it again after `retryMs`. */
  async fail(job, reason = '', { retryMs = 0, ...options } = {}) {
    const bytes = bytesOf(reason).subarray(0, 1024);
    await this.#run(['fail', job.id, job.attempt, bytes, retryMs], options);
  }

  /** Holds the job for `ms` from now, by default for the queue's visibility timeout. */
  async extend(job, ms = job.visibilityMs, options = undefined) {
    await this.#run(['extend', job.id, job.attempt, ms], options);
  }

  /** The jobs delivered to this worker. End each one with done() or fail(). */
  async* jobs(options) {
    for await (const request of this.client.requests(options)) {
      const job = readJob(request);
      if (job !== undefined) yield job;
    }
  }

  /**
   * Runs `handle(job, { signal })` for each job, up to the client's capacity at once, until the
   * client is closed or `signal` aborts. It awaits the result and completes the job, or returns the
   * job to the queue if `handle` throws. The handler's own signal aborts when the worker loses the
   * job. After an expired session it opens a new one. The client must have workerSettings().
   */
  async work(handle, { signal, retryMs = 1000 } = {}) {
    const running = new Set();
    let broken;
    const stop = new AbortController();
    const end = () => stop.abort();
    const forget = signal && onAbort(signal, end);
    if (signal?.aborted) end();
    const take = async () => {
      for await (const job of this.jobs({ signal: stop.signal })) {
        const run = this.#handle(handle, job, retryMs)
          .catch((error) => { broken ??= error; end(); })
          .finally(() => running.delete(run));
        running.add(run);
      }
    };
    try {
      for (let ended = false; !ended;) {
        try {
          await take();
          ended = true;
        } catch (error) { // as after a long pause of the machine
          if (!isExpired(error)) throw error;
          this.client.reopen();
        }
      }
    } finally {
      await Promise.all(running);
      forget?.();
    }
    if (broken) throw broken;
  }

  async #handle(handle, job, retryMs) {
    try {
      await this.extend(job); // the job may have timed out while it waited here
      const lost = new AbortController();
      const keep = () => this.extend(job).catch((error) => isLoss(error) && lost.abort(error));
      const keeper = setInterval(keep, Math.max(job.visibilityMs / 3, 20));
      const [result] = await Promise.allSettled(
        [(async () => handle(job, { signal: lost.signal }))()]);
      clearInterval(keeper);
      if (result.status === 'fulfilled') await this.done(job);
      else await this.fail(job, reasonOf(result.reason), { retryMs });
    } catch (error) {
      // Another worker has the job, or gets it after the visibility timeout.
      if (!(error instanceof RaftcsError)) throw error;
    }
  }
}

module.exports = { Queue, workerSettings };
