import { randomUUID } from 'node:crypto';
import type { NodeApi } from '../../e2e/node-api.ts';
import { until } from '../../fixtures/until.ts';
import { bodyOf } from '../pages/history.ts';

const topics = 50_000;
const batchMessages = 100;
const publishers = 4;
/** A prime, so that the messages of a batch scatter over all topics, which is the worst case for the indexes. */
const stride = 7_919;
/** In milliseconds. On a busy machine, the node delays or refuses a publish, which must not end the benchmark. */
const batchMs = 600_000;

/** Publishes messages of 200 bytes, each with its own key and idempotency key, so that all sizes do the same work. */
export async function fill(node: NodeApi, messages: number): Promise<void> {
  let next = 0;
  const publishRest = async (): Promise<void> => {
    while (next < messages) {
      const batch = Array.from({ length: Math.min(batchMessages, messages - next) }, () => messageOf(next++));
      await until('a batch is stored', () => node.publish({ messages: batch, acks: 1 }, batchMs), batchMs);
    }
  };
  await Promise.all(Array.from({ length: publishers }, publishRest));
}

function messageOf(number: number) {
  return {
    topic: `rooms/${(number * stride) % topics}`,
    key: `key-${number}`,
    body: bodyOf(number),
    idempotencyKey: randomUUID(),
  };
}
