// An Express app behind the gateway: public pages, and orders for callers whom the gateway has authenticated.
import process from 'node:process';
import express from 'express';
import { identityVerifier } from 'grapevine/server';

const { GATEWAY = 'http://127.0.0.1:8080', PORT = '3000' } = process.env;
const identify = identityVerifier({ gateway: GATEWAY, upstream: 'shop' });
const orders = [];
const app = express();

app.get('/health', (_request, response) => response.send('ok'));
app.get('/', (_request, response) => response.send('<h1>The shop</h1>'));

// Rejects requests that bypassed the gateway, or that came by the public route.
app.use('/orders', async (request, response, next) => {
  try {
    response.locals.caller = await identify(request);
  } catch (error) {
    return response.status(error.status ?? 500).json({ error: error.message });
  }
  next();
});
app.post('/orders', express.json(), (request, response) => {
  const name = decodeURIComponent(request.get('x-user-name') ?? '');
  const order = { item: request.body?.item, customer: response.locals.caller.subject, name };
  orders.push(order);
  response.status(201).json(order);
});
app.get('/orders', (_request, response) => {
  response.json(orders.filter(({ customer }) => customer === response.locals.caller.subject));
});

app.listen(Number(PORT), '127.0.0.1', (error) => {
  if (error) throw error;
  console.log(`The shop listens on port ${PORT}.`);
});
