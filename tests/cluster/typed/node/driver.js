// driver.js: the Node.js driver that languages.py describes.
'use strict';

const { Client, Server, TestCluster, readPush } = require('raftcs');

const SEATS = require.resolve('../../../../examples/seats/seats.js');
const Seats = require(SEATS);

const [mode, ...words] = process.argv.slice(2);
const settings = Object.fromEntries(words.filter((word) => word.includes('='))
  .map((word) => word.split(/=(.*)/)));

const modes = {
  async node() {
    const node = await Server.start(settings, [SEATS, require.resolve('./probe.js')], {
      onLeader(server, term, signal) {
        console.log(`leads ${term}`);
        signal.onabort = () => console.log(`follows ${term}`);
      },
    });
    console.log('ready language=node');
    if (!settings['server.join']) return;
    await node.join();
    console.log(await node.client().service(Seats).owner('A1'), 'owns A1 here');
  },

  async client() {
    const [seat] = words;
    const client = new Client(settings);
    const seats = client.service('seats');
    await seats.hold(seat, 'bob', 1);
    for await (const request of client.requests()) {
      console.log(...readPush(request).reverse());
      break;
    }
    for (let i = 0; i < 2; i++) await client.service(Seats, { name: seat }).hold(seat, 'ann', 36e5);
    await seats.confirm(seat);
    await seats.hold(seat, 'bob', 1)
      .catch(({ code, message }) => console.log(`${code} ${message}`));
    console.log(await seats.owner(seat));
    await client.close();
  },

  async overflow() {
    const client = new Client(settings);
    await client.service('probe').square(1e200).catch(({ outcome, message }) =>
      console.log(`applied=${Number(outcome === 'applied')} ${message}`));
    await client.close();
  },

  /** Calls the service of shop.py. */
  async defaults() {
    const client = new Client(settings);
    const shop = client.service('shop');
    for (const args of [[], [undefined], [null], [5]]) console.log(await shop.page(...args));
    console.log(await shop.orders([{ item: 'tea' }, { item: 'jam', count: null }]));
    console.log(await shop.kinds(undefined, undefined, undefined, null, null));
    await client.close();
  },

  async cluster() {
    const report = (error) => console.log(error.message);
    await Server.start({}, [SEATS]).catch(report);
    const cluster = await TestCluster.start(3, [SEATS]);
    await cluster.nodes[0].client().service(Seats).hold('A1', 'ann', 36e5);
    await cluster.stop(0);
    await cluster.start(0);
    const [node] = cluster.nodes;
    console.log(await node.client().service(Seats).owner('A1'));
    await node.admin('nonsense').catch(report);
    console.log(await node.metrics());
    await cluster.close();
  },
};

modes[mode]();
