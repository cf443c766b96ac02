// sql_clients.js: clients that connections share. Those of one process with the same settings have
// one session, and the last one that goes ends it.
'use strict';

const { Client, settingsOf } = require('./client.js');

const shared = new Map(); // settings, as text -> { client, users }

/** A client for these settings, and what gives it back. */
function takeClient(config) {
  // A connection continues in a new session after an expiry or a restore.
  const settings = { 'client.expiry': 'renew_any', ...settingsOf(config) };
  const pairs = Object.entries(settings).map(([name, value]) => [name, String(value)]);
  const name = JSON.stringify(pairs.sort());
  if (!shared.has(name)) shared.set(name, { client: new Client(settings), users: 0 });
  const found = shared.get(name);
  found.users++;
  const giveBack = async () => {
    found.users--;
    if (found.users > 0) return;
    shared.delete(name);
    await found.client.close();
  };
  return { client: found.client, giveBack };
}

module.exports = { takeClient };
