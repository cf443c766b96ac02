// index.js: what the package raftcs offers.
'use strict';

const { Client } = require('./client.js');
const { RaftcsError } = require('./errors.js');
const { Kv } = require('./kv.js');
const { kvCode } = require('./kv_commands.js');
const { Queue, workerSettings } = require('./queue.js');
const { Server, TestCluster } = require('./server.js');
const { serve } = require('./service_channel.js');
const { readPush } = require('./service_proxy.js');
const { Refused } = require('./service_types.js');
const sql = require('./sql.js');

module.exports = { Client, Kv, Queue, RaftcsError, Refused, Server, TestCluster, kvCode, readPush,
  serve, sql, workerSettings };
