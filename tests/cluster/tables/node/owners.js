// owners.js: the service of test_session_reads.py in JavaScript.
'use strict';

const { command, query, serve, table } = require('raftcs');

class Owners {
  static service = { id: 'org.test.owners', timeoutMs: 60000 };

  rows = table('int', 'str');

  claim = command({}, (ctx) => { this.rows.set(ctx.session, 'claimed'); });
  sign = command({}, (ctx) => { this.rows.set(0, ctx.caller + ctx.user); });
  count = query({ result: 'int' }, () => this.rows.size);
}

serve(Owners);
