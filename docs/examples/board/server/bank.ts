/** Stands in for a payment provider, and prints what it does. Like a real one, it takes an idempotency key. */
import { setTimeout as delay } from 'node:timers/promises';

const charged = new Set<string>();

export async function charge(idempotencyKey: string): Promise<void> {
  await delay(200);
  if (!charged.has(idempotencyKey)) console.log(`charged ${idempotencyKey}`);
  charged.add(idempotencyKey);
}

export async function refund(idempotencyKey: string): Promise<void> {
  if (charged.delete(idempotencyKey)) console.log(`refunded ${idempotencyKey}`);
}
