// index.js: what the package raftcs offers.
'use strict';

const { Client } = require('./client.js');
const { RaftcsError } = require('./errors.js');
const { Kv } = require('./kv.js');
const { kvCode } = require('./kv_commands.js');
const { Queue, workerSettings } = require('./queue.js');
const { Server, TestCluster } = require('./server.js');
const { startServing } = require('./service_channel.js');
const { readPush } = require('./service_proxy.js');
const { Refused } = require('./service_types.js');
const sql = require('./sql.js');
const { table } = require('./table.js');
const { Harness } = require('./table_harness.js');
const { index } = require('./table_index.js');
const { command, query, task } = require('./table_service.js');
const { field } = require('./table_values.js');

const serve = startServing;

module.exports = { Client, Harness, Kv, Queue, RaftcsError, Refused, Server, TestCluster, command,
  field, index, kvCode, query, readPush, serve, sql, startServing, table, task, workerSettings };
