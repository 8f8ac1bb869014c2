import { setTimeout as sleep } from 'node:timers/promises';
import { type Grapevine, type Job, JobRejected } from 'grapevine/client';
import {
  maxQuantity,
  type Order,
  type OrderProgress,
  orderQueue,
  ordersTopic,
  type PlacedOrder,
  products,
  type Receipt,
} from '../order.ts';

const steps = ['Checking the stock', 'Packing', 'Printing the label'];

/** A second group that gets every order, so users see theirs while it still waits to be shipped. */
const listQueue = 'order-lists';

export function defineQueues(grapevine: Grapevine): Promise<void> {
  return grapevine.queue(listQueue).define({ topics: [orderQueue] });
}

/** Lists and ships orders until the client is closed. Any number of processes can do this at the same time. */
export async function workOnOrders(grapevine: Grapevine): Promise<void> {
  await Promise.all([
    grapevine.queue(listQueue).work((job) => addToList(grapevine, job)),
    grapevine.queue(orderQueue).work(ship, { concurrency: 10 }),
  ]);
}

/** With the id of the job, its author can follow it after a reload, and on other devices. */
async function addToList(grapevine: Grapevine, { id, author, body }: Job): Promise<void> {
  if (!isOrder(body)) return;
  const order: PlacedOrder = { product: body.product, quantity: body.quantity, jobId: id };
  // A job can run twice.
  await grapevine.publish(ordersTopic(author), order, { key: id, idempotencyKey: id });
}

async function ship(job: Job): Promise<Receipt> {
  // Users can publish any body.
  if (!isOrder(job.body)) throw new JobRejected(`Expected a known product, and a quantity from 1 to ${maxQuantity}.`);
  for (const [index, step] of steps.entries()) {
    await job.progress({ step, done: (index + 1) / (steps.length + 1) } satisfies OrderProgress);
    // Stands for real work.
    await sleep(1_000, undefined, { signal: job.signal });
  }
  return { trackingCode: `GV-${job.id.slice(0, 6).toUpperCase()}` };
}

function isOrder(body: unknown): body is Order {
  const { product, quantity = 0 }: Partial<Order> = body ?? {};
  const isKnown = product !== undefined && products.includes(product);
  return isKnown && Number.isInteger(quantity) && quantity >= 1 && quantity <= maxQuantity;
}
