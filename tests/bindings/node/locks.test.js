// Tests locks with scripted sessions, for orders of events that are rare on a real cluster.
'use strict';

const assert = require('node:assert');
const test = require('node:test');
const { Client, Kv } = require('../../../bindings/node');

/** Returns a client whose lock sessions get these replies, one per command, and are recorded. */
function clientOf(...answers) {
  const made = [];
  const companion = () => {
    const session = { losses: 0, isClosing: false, reopened: 0 };
    session.info = () => ({ sessionsLost: session.losses });
    session.submit = async () => answers.shift()(session);
    session.requests = () => ({ next: () => new Promise(() => {}) });
    session.reopen = () => { session.reopened++; };
    session.close = async () => { session.isClosing = true; };
    made.push(session);
    return session;
  };
  return { companion, made };
}

const grant = (fence) => () => ({ appCode: 0, data: Buffer.from([0x91, fence]) });
const never = () => new Promise(() => {});

async function expired() { // returns a real error from the library
  const client = new Client({ 'client.endpoints': 'tcp://127.0.0.1:1' });
  try {
    await client.submit('any', 'lose');
    await client.requests().next();
  } catch (error) {
    return error;
  } finally {
    await client.close();
  }
  return undefined;
}

test('a grant that went with its session is asked for again', async () => {
  const lost = await expired();
  const client = clientOf((session) => {
    session.losses++;
    return grant(1)();
  }, () => { throw lost; }, grant(2));
  const kv = new Kv(client);
  assert.strictEqual(await kv.lock('door'), 2);
  assert.strictEqual(client.made[0].reopened, 1);
  assert.strictEqual(kv.isHeld(1), false);
  assert.strictEqual(kv.isHeld(2), true);
  client.made[0].losses++;
  assert.strictEqual(kv.isHeld(2), false);
});

test('an attempt that is aborted while it is granted ends its session', async () => {
  const stop = new AbortController();
  const client = clientOf(() => {
    stop.abort('enough');
    return grant(1)();
  });
  const attempt = new Kv(client).lock('door', { signal: stop.signal });
  await assert.rejects(attempt, { code: 'CANCELLED', outcome: 'not_applied', cause: 'enough' });
  assert.strictEqual(client.made[0].isClosing, true);
  await assert.rejects(new Kv(client).lock('door', { signal: stop.signal }), { code: 'CANCELLED' });
  assert.strictEqual(client.made.length, 1);
});

test('the time limit holds, whoever does not answer', async () => {
  for (const answers of [[never], [grant(0)]]) {
    const client = clientOf(...answers);
    const attempt = new Kv(client).lock('door', { timeout: 10 });
    await assert.rejects(attempt, { code: 'TIMED_OUT', outcome: 'not_applied' });
    assert.strictEqual(client.made[0].isClosing, true);
  }
  const trying = new Kv(clientOf(grant(0))).lock('door', { timeout: 0 });
  await assert.rejects(trying, { code: 'TIMED_OUT' });
  await assert.rejects(new Kv(clientOf()).lock('door', { timeout: -1 }), RangeError);
});

test('callers of one client take turns, and a lost session ends the turn', async () => {
  const given = [];
  const give = (fence) => () => {
    given.push(fence);
    return grant(fence)();
  };
  const client = clientOf(give(1), grant(0), give(2), give(3));
  const kv = new Kv(client);
  await kv.lock('door');
  const second = kv.lock('door');
  const late = kv.lock('door', { timeout: 10 });
  const third = kv.lock('door');
  await assert.rejects(late, { code: 'TIMED_OUT' });
  await assert.rejects(kv.lock('door', { timeout: 0 }), { code: 'TIMED_OUT' });
  await kv.unlock('door', 1); // this consumes the reply scripted for `unlock`
  assert.strictEqual(await second, 2);
  assert.deepStrictEqual(given, [1, 2]);
  assert.strictEqual(client.made.length, 1, 'the session was free again');
  client.made[0].losses++;
  client.made[0].onSessionEnd();
  assert.strictEqual(await third, 3);
  assert.strictEqual(client.made.length, 2);
});
