/**
 * The first of three stages: publishes orders, and a checkpoint after every five. Start consume.js and relay.js first.
 *
 *   GRAPEVINE_TOKEN=… node produce.js
 */
import process from 'node:process';
import { connect } from 'grapevine/client';
import { SentMessages } from 'grapevine/verifier';

const grapevine = connect({
  url: process.env.GRAPEVINE_URL ?? 'http://127.0.0.1:8080',
  token: process.env.GRAPEVINE_TOKEN,
});
const sent = new SentMessages();

for (let number = 1; number <= 20; number++) {
  const id = `order-${number}`;
  const body = `${number} crates of grapes`;
  await grapevine.publish('orders/new', body, { headers: { order: id } });
  sent.add({ id, body });
  if (number % 5 === 0) await grapevine.publish('orders/new', sent.checkpoint());
}
grapevine.close();
