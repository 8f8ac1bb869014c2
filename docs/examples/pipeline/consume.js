/**
 * The third stage: compares each checkpoint of the producer with the orders that have arrived since the previous one.
 *
 *   GRAPEVINE_TOKEN=… node consume.js
 */
import process from 'node:process';
import { connect } from 'grapevine/client';
import { ReceivedMessages } from 'grapevine/verifier';

const grapevine = connect({
  url: process.env.GRAPEVINE_URL ?? 'http://127.0.0.1:8080',
  token: process.env.GRAPEVINE_TOKEN,
});
const received = new ReceivedMessages();

const orders = grapevine.subscribe('orders/checked');
await orders.ready;
console.log('ready');
for await (const { bytes, body, headers } of orders) {
  if (bytes === undefined) {
    received.add({ id: headers.order, body });
  } else {
    const result = received.compare(bytes);
    console.log(result.valid ? `All ${result.messages} orders have arrived.` : result.reason);
  }
}
