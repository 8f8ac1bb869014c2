import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { type Fault, faultKinds, Relay, randomFault } from '@grapevine/test/fixtures/relay.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import type { ReceiptTopic, Source, Start } from './incoming/source.ts';
import { MemoryCluster } from './memory-cluster.fixture.ts';
import { jobOf } from './outgoing/job.fixture.ts';
import type { Target } from './outgoing/target.ts';

/** A new, empty stream on a real server. */
export interface TestSource {
  /** `host:port` of the server. */
  readonly address: string;
  /** Reaches the server at `address`. The source should give up on a silent server within about a second. */
  openSource(address: string, start: Start, receipts: ReceiptTopic): Promise<Source>;
  /** Bypasses the relay, as another program would. */
  add(body: string): Promise<unknown>;
}

/** A `TestSource` in a system that can also be a target. */
export interface TestStream extends TestSource {
  /** For the topic `topic`. */
  openTarget(address: string): Promise<Target>;
  readonly topic: string;
  /** Bypasses the relay. */
  bodies(): Promise<string[]>;
}

const bodies = ['one', 'two', 'three', 'four'];
/** Runs with a random fault before each message, which comes within this many chunks. */
const seeds = [1, 2, 3, 4];
const randomSteps = 4;

/** Copies `bodies` through the relay, and calls `beforeEach` before each of them. */
type Run<Stream> = (stream: Stream, relay: Relay, beforeEach: () => void) => Promise<void>;

/**
 * Defines the tests that every system must pass: whatever happens to a connection, and whenever, each message is copied
 * once and in order.
 */
export function testConnectionFaults(addStream: () => Promise<TestStream>): void {
  testSourceFaults(addStream);
  testDirection('outgoing', outgoing, addStream);
}

/** The part of `testConnectionFaults` for a system that is only a source. */
export function testSourceFaults(addSource: () => Promise<TestSource>): void {
  testDirection('incoming', incoming, addSource);
}

function testDirection<Stream extends TestSource>(
  direction: string,
  run: Run<Stream>,
  addStream: () => Promise<Stream>,
): void {
  /** Resolves with whether the first fault has happened. */
  const attempt = async (first: Fault | undefined, seed?: number): Promise<boolean> => {
    const stream = await addStream();
    await using relay = await Relay.start(stream.address);
    const random = seed === undefined ? undefined : new SeededRandom(seed);
    relay.inject(first);
    await run(stream, relay, () => random && relay.inject(randomFault(random, randomSteps))).catch((cause: unknown) => {
      throw new Error(`failed with ${JSON.stringify({ first, seed })}`, { cause });
    });
    return !relay.isPending;
  };
  test(`${direction} messages are copied once, with a fault at each step of the protocol`, async () => {
    const together = 8;
    for (let from = 0, isReached = true; isReached; from += together) {
      const faults = faultKinds.flatMap((kind) =>
        Array.from({ length: together }, (_, i) => ({ kind, skip: from + i })),
      );
      isReached = (await Promise.all(faults.map((fault) => attempt(fault)))).every(Boolean);
    }
  });
  test(`${direction} messages are copied once, with random faults one after the other`, async () => {
    await Promise.all(seeds.map((seed) => attempt(undefined, seed)));
  });
}

async function incoming(stream: TestSource, relay: Relay, beforeEach: () => void): Promise<void> {
  const cluster = new MemoryCluster();
  await using resources = new AsyncDisposableStack();
  const route = cluster.startRoute((...at) => stream.openSource(relay.address, ...at));
  resources.defer(() => route.stop());
  for (const body of bodies) {
    beforeEach();
    await stream.add(body);
    // No later message helps to reveal the loss of this message.
    await until(`${body} is copied`, () => cluster.bodiesIn('copies').includes(body));
  }
  await until('the route has recovered', async () => (await route.report()).state === 'copying');
  assert.deepEqual(cluster.bodiesIn('copies'), bodies);
}

async function outgoing(stream: TestStream, relay: Relay, beforeEach: () => void): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const target = await until('the target is open', () => stream.openTarget(relay.address));
  resources.defer(() => target.close());
  for (const body of bodies) {
    beforeEach();
    const job = jobOf(body, { topic: stream.topic });
    await until(`${body} is stored`, () => target.store(job, [], 'test').then(() => true));
  }
  assert.deepEqual(await stream.bodies(), bodies);
}
