import { setTimeout as sleep } from 'node:timers/promises';
import { type Grapevine, type Job, JobRejected } from 'grapevine/client';
import { maxQuantity, type Order, type OrderProgress, orderQueue, products, type Receipt } from '../order.ts';

const steps = ['Checking the stock', 'Packing', 'Printing the label'];

/** Ships orders until the client is closed. Any number of processes can do this at the same time. */
export function workOnOrders(grapevine: Grapevine): Promise<void> {
  return grapevine.queue(orderQueue).work(ship, { concurrency: 10 });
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
