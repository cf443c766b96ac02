// service_worker.js: the worker threads of an embedded server.
//
// Workers start the workers that run methods, so services keep running while the program's own
// event loop is busy.
'use strict';

const { once } = require('node:events');
const { Worker, parentPort, workerData } = require('node:worker_threads');
const { server: native, tables } = require('./library.js');
const { helloOf, serveChannel, servicesOf, versionOf } = require('./service_channel.js');
const { loadClasses, reloadClasses } = require('./service_modules.js');
const { writeOutputDirectly } = require('./service_output.js');
const { surviveLateErrors } = require('./table_late.js');
const { runnerOf } = require('./table_service.js');

const RUNNERS_MIN = 2; // a command and a query run at the same time
const RETRY_MS = 1000;

const { role, urls, code, program, channel, pool } = workerData;
const children = new Set();

function spawn(data) {
  const worker = new Worker(__filename, { workerData: { code, ...data } });
  children.add(worker);
  worker.on('error', (error) => { if (error?.code !== 'CLOSED') console.error(error); });
  return worker.on('exit', () => children.delete(worker));
}

/** The server has stopped, but a method may hang. */
function terminateChildren() {
  for (const worker of children) worker.terminate();
}

const roles = {
  /** Tells the server what to register. */
  async inspect() {
    const [classes, recorded] = await loadClasses(urls);
    const { deterministic, tabled } = servicesOf(classes);
    parentPort.postMessage({ code: recorded, version: versionOf(tabled),
      hello: deterministic.length > 0 && Uint8Array.from(helloOf(deterministic)),
      declarations: tabled.map((each) => each.declarations) });
  },

  /** Starts a worker for each instance of a deterministic service. */
  accept() {
    const accepted = native.accept(program);
    if (Array.isArray(accepted)) return terminateChildren();
    if (accepted) {
      spawn({ role: 'instance', channel: accepted })
        .on('exit', () => native.destroyChannel(accepted));
    }
    return setImmediate(roles.accept);
  },

  async instance() {
    serveChannel(channel, servicesOf(await reloadClasses(code)).deterministic);
  },

  /** Keeps a runner in reserve, so that no call's deadline includes the start of a thread. */
  async supervise() {
    let count = 0;
    const add = () => {
      count++;
      return spawn({ role: 'runner', pool })
        .on('error', () => { count++; setTimeout(() => count--, RETRY_MS).unref(); })
        .on('exit', () => count--);
    };
    await Promise.all(Array.from({ length: RUNNERS_MIN }, () => once(add(), 'message')));
    parentPort.postMessage('ready');
    for (let load; (load = tables.load(pool, count)) >= 0;) {
      if (load >= count || count < RUNNERS_MIN) add();
      await new Promise(setImmediate);
    }
    terminateChildren();
  },

  /** Runs the calls of table services, one at a time. The event loop turns in between. */
  async runner() {
    const run = runnerOf(servicesOf(await reloadClasses(code)).tabled);
    parentPort.postMessage('ready');
    surviveLateErrors();
    const step = () => tables.runNext(pool, run) && setImmediate(step);
    step();
  },
};

writeOutputDirectly();
roles[role]();
