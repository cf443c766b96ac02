// jobs.js: the service of test_jobs.py in JavaScript. JOBS_VERSION=1 selects its first version.
'use strict';

const { Refused, command, index, query, serve, table } = require('raftcs');

const Job = { name: 'str', state: 'str', due: 'int', owner: ['optional', 'str'], urgent: 'bool' };
const Ids = ['list', 'int'];

class UnindexedJobs {
  static service = { id: 'org.test.jobs' };

  jobs = table('int', Job);

  put = command({ args: { id: 'int', ...Job } }, (ctx, { id, ...job }) => this.jobs.set(id, job));
  remove = command({ args: { id: 'int' } }, (ctx, { id }) => { this.jobs.delete(id); });
  whoami = query({ result: 'int' }, (ctx) => ctx.session);
}

class Jobs extends UnindexedJobs {
  by_name = index(this.jobs, 'name', { unique: true });
  by_state = index(this.jobs, ['state', 'due']);
  by_owner = index(this.jobs, 'owner', { unique: true });
  by_urgent = index(this.jobs, ['urgent', '$key']);

  find = query({ args: { name: 'str' }, result: 'int' }, (ctx, { name }) => {
    const found = this.by_name.get(name);
    if (!found) throw new Refused(1, 'no such job');
    return found[0];
  });

  owned = query({ args: { owner: Job.owner }, result: Ids },
    (ctx, { owner }) => [...this.by_owner.keys({ prefix: owner })]);

  urgent = query({ result: Ids }, () => [...this.by_urgent.keys({ prefix: true })]);

  next_up = query({ args: { count: 'int' }, result: ['list', 'str'] }, (ctx, { count }) => {
    const names = [];
    for (const { name } of this.by_state.values({ prefix: 'ready' })) {
      if (names.length === count) break;
      names.push(name);
    }
    return names;
  });

  between = query({ args: { state: 'str', low: 'int', high: 'int', reverse: 'bool' }, result: Ids },
    (ctx, { state, low, high, reverse }) =>
      [...this.by_state.keys({ start: [state, low], stop: [state, high], reverse })]);

  postpone = command({ args: { delay: 'int' }, result: 'int' }, (ctx, { delay }) => {
    let count = 0;
    for (const job of this.by_state.values({ prefix: 'ready' })) {
      job.due += delay;
      count++;
    }
    return count;
  });

  swap = command({ args: { first: 'int', second: 'int' } }, (ctx, args) => {
    const [first, second] = [this.jobs.at(args.first), this.jobs.at(args.second)];
    [first.name, second.name] = [second.name, first.name];
  });

  rename = command({ args: { id: 'int', name: 'str' }, result: 'int' }, (ctx, { id, name }) => {
    this.jobs.at(id).name = name;
    this.by_name.get(name)[1].due += 1;
    return this.jobs.at(id).due;
  });
}

module.exports = Jobs;
if (require.main === module) serve(process.env.JOBS_VERSION === '1' ? UnindexedJobs : Jobs);
