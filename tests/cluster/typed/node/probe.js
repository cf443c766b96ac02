// probe.js: the services of probe.hpp in JavaScript.
'use strict';

const fs = require('node:fs');
const { Refused, serve } = require('raftcs');

const GUEST = { name: 'str', age: ['optional', 'int'] };
const SAMPLE = { flag: 'bool', real: 'float', blob: 'bytes',
  rooms: ['map', 'int', ['list', GUEST]] };

class Probe {
  static service = { id: 'org.test.probe' };
  static commands = {
    add: { args: { n: 'int' }, result: 'int' },
    risky: { args: { path: 'str' }, result: 'int' },
    refuse: { args: { code: 'int' } },
    square: { args: { x: 'float' }, result: 'float', subscription: true },
    zeros: { args: { size: 'int' }, result: 'bytes', subscription: true },
    alarm: { args: { name: 'str', ms: ['optional', 'int'] } },
    relabel: { args: { text: 'str' }, since: 2 },
  };
  static queries = {
    echo: { args: { sample: SAMPLE }, result: SAMPLE },
    get: { result: 'int' },
    history: { result: ['list', 'str'] },
  };

  total = 0;
  events = [];
  label = 'none';

  add(ctx, n) {
    if (n < 0 || n > 1000000) throw new Refused(7, 'out of range');
    this.total += n;
    return this.total;
  }

  risky(ctx, path) {
    this.total += 1000;
    if (fs.existsSync(path)) throw new Error('half done');
    return this.total;
  }

  alarm(ctx, name, ms) {
    if (ms === null) ctx.cancel(name);
    else ctx.after(ms, name);
  }

  refuse(ctx, code) { throw new Refused(code, 'no'); }
  square(ctx, x) { return x * x; }
  zeros(ctx, size) { return Buffer.alloc(size); }
  relabel(ctx, text) { this.label = text; }
  echo(sample) { return sample; }
  get() { return this.total; }
  history() { return this.events; }
  onTimer(ctx, name) { ctx.push(3, 'rang', name, ctx.nowMs); }
  onSessionStart(ctx) { this.events.push(`${ctx.session}+`); }
  onSessionEnd(ctx) { this.events.push(`${ctx.session}-`); }
  onIndexJump(index) { this.total = index; }
}

class Tape {
  static service = { id: 'org.test.tape', snapshotVersion: 2, earlyReplies: true };
  static commands = { append: { args: { more: 'str' } } };

  text = '';

  append(ctx, more) { this.text += more; }
  readSnapshot(data) { this.text = data.toString('utf8', 8); }

  writeSnapshot(write) {
    const size = Buffer.alloc(8);
    size.writeUInt32LE(Buffer.byteLength(this.text));
    write(size);
    write(this.text);
  }
}

module.exports = Probe;
if (require.main === module) serve(Probe, Tape);
