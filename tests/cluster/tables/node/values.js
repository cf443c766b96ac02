// values.js: the service of test_values.py in JavaScript.
'use strict';

const { command, query, serve, table } = require('raftcs');

const Sample = { when: 'timestamp', day: 'date', span: 'duration', id: 'uuid', price: 'decimal',
  state: ['enum', ['open', 'sold']], extra: 'json', ratio: 'float32', hash: ['bytes', 4],
  tags: ['set', 'str'], pair: ['tuple', 'str', 'int'] };
const Key = ['tuple', 'decimal', 'timestamp', 'uuid'];

class Values {
  static service = { id: 'org.test.values' };

  samples = table(Key, Sample);

  put = command({ args: { sample: Sample }, result: Sample, doc: 'Stores a sample.' },
    (ctx, { sample }) => {
      const key = [sample.price, sample.when, sample.id];
      this.samples.set(key, Object.freeze(sample)); // so that at() decodes the stored row
      return this.samples.at(key);
    });

  keys = query({ result: ['list', Key] }, () => [...this.samples.keys()]);
}

module.exports = Values;
if (require.main === module) serve(Values);
