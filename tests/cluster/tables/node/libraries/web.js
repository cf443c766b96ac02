// web.js: an Express application with one client, and no code for a lost session.
'use strict';

const express = require('express');
const { Client } = require('raftcs');

const client = new Client({ 'client.endpoints': process.argv[2],
  'client.session_timeout_ms': 5000, 'client.request.timeout_ms': 90000 });
const shop = client.service('shop');
const app = express();

app.post('/orders/:id', async (request, response) => {
  await shop.order(Number(request.params.id), 'ann@example.org');
  response.json(await shop.count());
});
app.get('/losses', (request, response) => response.json(client.info().sessionsLost));

const server = app.listen(0, '127.0.0.1', () => console.log(String(server.address().port)));
