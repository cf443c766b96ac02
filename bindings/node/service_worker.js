// service_worker.js: the worker threads of an embedded server. One accepts channels and starts
// another for each, so services keep running while the program's own event loop is busy.
'use strict';

const { Console } = require('node:console');
const fs = require('node:fs');
const { Writable } = require('node:stream');
const { Worker, workerData } = require('node:worker_threads');
const { server: native } = require('./library.js');
const { loadDefinitions, serveChannel } = require('./service_channel.js');

const { urls, program, channel } = workerData;

const instances = new Set();

function accept() {
  const accepted = native.accept(program);
  if (Array.isArray(accepted)) { // the server has stopped, but a method may hang
    for (const worker of instances) worker.terminate();
    return;
  }
  if (accepted) {
    const worker = new Worker(__filename, { workerData: { urls, channel: accepted } });
    instances.add(worker);
    worker.on('error', (error) => { if (error?.code !== 'CLOSED') console.error(error); });
    worker.on('exit', () => {
      instances.delete(worker);
      native.destroyChannel(accepted);
    });
  }
  setImmediate(accept);
}

/** A worker's own console needs its event loop, which never turns while it serves. */
function unbuffered(fd) {
  return new Writable({
    write(data, encoding, done) {
      try {
        fs.writeFileSync(fd, data);
      } catch {
        // Lost output must not fail a command on one replica.
      }
      done();
    },
  });
}

globalThis.console = new Console(unbuffered(1), unbuffered(2));
if (program) accept();
else loadDefinitions(urls).then((definitions) => serveChannel(channel, definitions));
