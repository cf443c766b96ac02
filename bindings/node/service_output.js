// service_output.js: stdout and stderr for a thread that serves, and so blocks its event loop.
//
// Node.js queues output once a pipe is full, and only the event loop would empty that queue.
'use strict';

const fs = require('node:fs');

const PATIENCE_MS = 1000;

function sleep(ms) {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

/** Output is dropped while its reader stalls, because that must not stop or fail a command. */
function writerOf(fd) {
  let waitedMs = 0; // since the last successful write
  return (data, ...options) => {
    const encoding = options.find((each) => typeof each === 'string');
    const bytes = typeof data === 'string' ? Buffer.from(data, encoding) : data;
    for (let at = 0; at < bytes.length;) {
      try {
        at += fs.writeSync(fd, bytes, at);
        waitedMs = 0;
      } catch (error) {
        if (error.code !== 'EAGAIN' || waitedMs >= PATIENCE_MS) break;
        waitedMs++;
        sleep(1);
      }
    }
    options.find((each) => typeof each === 'function')?.(null);
    return true;
  };
}

function writeOutputDirectly() {
  process.stdout.write = writerOf(1);
  process.stderr.write = writerOf(2);
}

module.exports = { sleep, writeOutputDirectly };
