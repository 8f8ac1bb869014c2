/** Runs one contender of the gossip benchmark once, in a separate thread, and posts its figures. */
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { defaultDatagramBytes } from '@grapevine/cluster-node/replication/transport/default-datagram-bytes.ts';
import { GrapevineSwarm } from './gossip-grapevine.ts';
import { GossipsubSwarm } from './gossip-libp2p.ts';

export type GossipWay = 'grapevine' | 'grapevine-ethernet' | 'gossipsub';

export interface GossipRun {
  readonly way: GossipWay;
  readonly nodes: number;
  readonly messages: number;
  readonly bodyBytes: number;
}

/** Data received by all nodes except the publishing one since the start. */
export interface Received {
  /** Received messages, including duplicates. */
  readonly copies: number;
  /** All bytes received by their sockets. */
  readonly bytes: number;
}

/** Nodes that are connected and gossip. */
export interface Swarm {
  /** Publishes at the first node and resolves when it has accepted the message. */
  publish(body: string): Promise<unknown>;
  /** Messages that each node but the publishing one has. */
  held(): readonly number[];
  received(): Received;
  close(): Promise<void>;
}

/** Concurrent publishes, as in the benchmark of appends. */
const inFlight = 64;
/** Messages before the measurement: a node runs for days, so the benchmark should measure optimized code. */
const warmUpMessages = 1_000;
/** Wait after the last delivery, in milliseconds, because duplicates still arrive then. */
const settleMs = 250;
/**
 * If no message arrives for this many milliseconds, the missing ones are lost: gossipsub forgets messages after three
 * heartbeats.
 */
const standstillMs = 5_000;

const { way, nodes, messages, bodyBytes } = workerData as GossipRun;
const starts: Readonly<Record<GossipWay, (count: number) => Promise<Swarm>>> = {
  grapevine: (count) => GrapevineSwarm.start(count, defaultDatagramBytes('127.0.0.1')),
  'grapevine-ethernet': (count) => GrapevineSwarm.start(count, defaultDatagramBytes('0.0.0.0')),
  gossipsub: (count) => GossipsubSwarm.start(count),
};
const swarm = await starts[way](nodes);
await publishAll(warmUpMessages);
await untilAllHave(warmUpMessages);
await delay(settleMs);
const before = swarm.received();
const started = performance.now();
await publishAll(messages);
const ms = (await untilAllHave(warmUpMessages + messages)) - started;
await delay(settleMs);
const { copies, bytes } = swarm.received();
const deliveries = messages * (nodes - 1);
parentPort?.postMessage([ms, (copies - before.copies) / deliveries, (bytes - before.bytes) / deliveries]);
await swarm.close();

/**
 * Returns when the last message arrived. Messages that the rival has lost are printed and, in its favour, do not delay
 * the result.
 */
async function untilAllHave(count: number): Promise<number> {
  let missing = Number.POSITIVE_INFINITY;
  let lastCame = performance.now();
  while (missing > 0 && performance.now() - lastCame < standstillMs) {
    await delay(1);
    const now = swarm.held().reduce((sum, held) => sum + count - held, 0);
    if (now < missing) lastCame = performance.now();
    missing = now;
  }
  if (missing > 0 && way !== 'gossipsub') throw new Error(`${missing} deliveries are missing.`);
  if (missing > 0) console.error(`${way}: ${missing} of ${count * (nodes - 1)} deliveries are missing`);
  return lastCame;
}

async function publishAll(count: number): Promise<void> {
  let left = count;
  const publisher = async (): Promise<void> => {
    while (left-- > 0) await swarm.publish(randomBytes(bodyBytes / 2).toString('hex'));
  };
  await Promise.all(Array.from({ length: inFlight }, publisher));
}
