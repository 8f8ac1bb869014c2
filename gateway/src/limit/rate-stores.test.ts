import type { TestContext } from 'node:test';
import { type Channel, Dialogue } from '../workers/dialogue.ts';
import { PointBroker, pointsOfPrimary, pointsQuestionSchema } from '../workers/shared-points.ts';
import { openMemoryPoints, type PointStore } from './point-store.ts';
import { rateContract } from './rate-contract.fixture.ts';

function stopTime(t: TestContext): () => void {
  t.mock.timers.enable({ apis: ['Date', 'setTimeout'] });
  return () => t.mock.timers.tick(1_000);
}

rateContract('memory', (t) => {
  const stores = new Map<string, PointStore>();
  return {
    connect: () => (name, rate, maxKeys) =>
      stores.getOrInsertComputed(JSON.stringify(rate), () => openMemoryPoints(name, rate, maxKeys)),
    nextSecond: stopTime(t),
  };
});

/** Returns the two ends of a channel that, like Node's IPC, carries JSON and delivers it in a later turn. */
function channelEnds(): Channel[] {
  const listeners: ((message: unknown) => void)[] = [];
  return [0, 1].map((end) => ({
    send: (message) => void setImmediate(() => listeners[1 - end](JSON.parse(JSON.stringify(message)))),
    isConnected: () => true,
    on: (_event, listener) => {
      listeners[end] = listener;
    },
  }));
}

rateContract('the primary of several workers', (t) => {
  const broker = new PointBroker(openMemoryPoints);
  const handlers = { answer: (question) => broker.take(pointsQuestionSchema.parse(question)), onNotice: () => {} };
  return {
    connect: () => {
      const [worker] = channelEnds().map((end) => new Dialogue(end, handlers));
      return pointsOfPrimary(worker);
    },
    nextSecond: stopTime(t),
  };
});
