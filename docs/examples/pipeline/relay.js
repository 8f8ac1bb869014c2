/**
 * The second stage: passes orders and checkpoints on, and knows nothing about trees. It makes the mistakes that you ask
 * for.
 *
 *   GRAPEVINE_TOKEN=… node relay.js --drop order-7 --alter order-13 --swap order-18
 */
import process from 'node:process';
import { parseArgs } from 'node:util';
import { connect } from 'grapevine/client';

const order = { type: 'string' };
const { drop, alter, swap } = parseArgs({ options: { drop: order, alter: order, swap: order } }).values;
const grapevine = connect({
  url: process.env.GRAPEVINE_URL ?? 'http://127.0.0.1:8080',
  token: process.env.GRAPEVINE_TOKEN,
});

function passOn({ bytes, body, headers }) {
  if (bytes !== undefined) return grapevine.publish('orders/checked', bytes);
  return grapevine.publish('orders/checked', headers.order === alter ? body.replace('grapes', 'raisins') : body, {
    headers,
  });
}

const orders = grapevine.subscribe('orders/new');
await orders.ready;
console.log('ready');
let delayed;
for await (const message of orders) {
  const { order: id = 'checkpoint' } = message.headers;
  if (id === swap) {
    delayed = message;
  } else if (id !== drop) {
    await passOn(message);
    if (delayed !== undefined) await passOn(delayed);
    delayed = undefined;
  }
}
