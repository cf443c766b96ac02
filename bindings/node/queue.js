// queue.js: the commands of the queue service, for producers and workers (plugins/queue/README.md).
//
// What must hold: no job begins that this worker does not hold any more, and one that runs is kept
// by extending it. A worker never has more jobs than its capacity, so each begins when it comes.
'use strict';

const { refused, RaftcsError } = require('./errors.js');
const { bytesOf, pack, unpack } = require('./msgpack.js');
const { onAbort } = require('./signals.js');

const NOT_HELD = 3;
const SESSION_EXPIRED = -302;
const SENTENCES = { 1: 'no such queue or job', 2: 'the queue exists with other settings',
  3: 'the job is not held by this worker', 4: 'unknown or malformed queue command',
  5: 'payload or reason is too large', 6: 'the queue is full', 7: 'the queue still has jobs' };

const isExpired = (error) => error instanceof RaftcsError && error.status === SESSION_EXPIRED;
const isNotHeld = (error) => isExpired(error) ||
  (error instanceof RaftcsError && error.appCode === NOT_HELD);

/** Settings of a client that is to be a worker: of these queues, with so many jobs at once. */
function workerSettings(queues = '*', capacity = 1) {
  const names = [queues].flat().join('+');
  return { 'client.capabilities': `queue.worker=${names},queue.capacity=${capacity}` };
}

/** The job that a server's request carries; undefined when it is of another service. */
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

  /** Makes a queue; again with the same settings changes nothing. */
  async create(name, { policy, visibilityMs, graceMs, attemptsMax, jobsMax, ...options } = {}) {
    await this.#run(['create', name, policy, visibilityMs, graceMs, attemptsMax, jobsMax], options);
  }

  /** The number of the new job. */
  async put(name, payload, { priority = 0, delayMs = 0, ...options } = {}) {
    return (await this.#run(['put', name, bytesOf(payload), priority, delayMs], options))[0];
  }

  async done(job, options) {
    await this.#run(['done', job.id, job.attempt], options);
  }

  /** Gives the job back; it is given out again after `retryMs`. */
  async fail(job, reason = '', { retryMs = 0, ...options } = {}) {
    const bytes = bytesOf(reason).subarray(0, 1024);
    await this.#run(['fail', job.id, job.attempt, bytes, retryMs], options);
  }

  /** The job is held for `ms` from now on, without it for the queue's visibility time. */
  async extend(job, ms = job.visibilityMs, options = undefined) {
    await this.#run(['extend', job.id, job.attempt, ms], options);
  }

  /** The jobs that come to this worker; each is to be ended by done() or fail(). */
  async* jobs(options) {
    for await (const request of this.client.requests(options)) {
      const job = readJob(request);
      if (job !== undefined) yield job;
    }
  }

  /**
   * Runs `handle(job)` for each job until the client is closed or `signal` aborts, as many at once
   * as the client's capacity. What it gives back is waited for: then the job is done, or given back
   * when it throws. After an expired session it goes on with a new one. The client must have
   * workerSettings().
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
    for (let ended = false; !ended;) {
      try {
        await take();
        ended = true;
      } catch (error) { // as after a long pause of the machine
        if (!isExpired(error)) throw error;
        this.client.reopen();
      }
    }
    await Promise.all(running);
    forget?.();
    if (broken) throw broken;
  }

  async #handle(handle, job, retryMs) {
    try {
      await this.extend(job); // it may have waited here for longer than it was held
      const keeper = setInterval(() => this.extend(job).catch(() => {}),
        Math.max(job.visibilityMs / 3, 20)); // whether it was enough done() tells
      let failure;
      try {
        await handle(job);
      } catch (error) {
        failure = error;
      } finally {
        clearInterval(keeper);
      }
      if (failure === undefined) await this.done(job);
      else await this.fail(job, String(failure), { retryMs });
    } catch (error) {
      if (!isNotHeld(error)) throw error; // else another worker has it
    }
  }
}

module.exports = { Queue, workerSettings };
