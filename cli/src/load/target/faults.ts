import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { FaultKind } from '../options.ts';
import { fairWeather, type ProxyNetwork, storm } from './proxy-network.ts';

/** A cluster whose processes the run may harm. */
export interface FaultyCluster {
  readonly nodes: readonly { readonly name: string }[];
  signal(name: string, signal: number): Promise<void>;
  /** Kills a process, and resolves when its successor is ready. */
  killAndAwait(name: string): Promise<unknown>;
}

/** A fault that was caused and ended. Times in seconds from the start of the run. */
export interface Fault {
  readonly kind: FaultKind;
  /** The name of a node, or the datagrams between all nodes. */
  readonly what: string;
  readonly from: number;
  readonly to: number;
}

/**
 * Pause before the first fault and between two faults, in milliseconds: long enough to show that the cluster has
 * recovered.
 */
const calmMs = [1_000, 4_000] as const;
/**
 * How long a node is stopped or the network drops datagrams, in milliseconds. A killed node is down until it has
 * restarted.
 */
const troubleMs = [1_500, 4_000] as const;

export interface FaultOptions {
  readonly cluster: FaultyCluster;
  /** Forwards the nodes' datagrams; only the fault `drop` needs this proxy. */
  readonly network: ProxyNetwork | undefined;
  /** The kinds of faults, which take turns. */
  readonly kinds: readonly FaultKind[];
  readonly random: Random;
  /** Seconds from the start of the run. */
  readonly now: () => number;
  /** Called when a fault begins. */
  readonly onBegin: (what: string) => void;
  readonly onEnd: (fault: Fault) => void;
}

/** Causes one fault after another until `signal` aborts, and ends each of them. */
export async function breakThings(options: FaultOptions, signal: AbortSignal): Promise<void> {
  const { cluster, kinds, random, now, onBegin, onEnd } = options;
  const pause = ([least, most]: readonly [number, number]): Promise<void> =>
    delay(least + (most - least) * random.float(), undefined, { signal }).catch(() => {});
  for (let turn = 0; ; turn++) {
    await pause(turn === 0 ? [calmMs[0], calmMs[0]] : calmMs);
    const kind = kinds[turn % kinds.length];
    if (signal.aborted || kind === undefined) return;
    const what = kind === 'drop' ? 'datagrams' : (cluster.nodes[random.below(cluster.nodes.length)]?.name ?? '');
    const from = now();
    onBegin(`${kind} ${what}`);
    if (kind === 'kill') await cluster.killAndAwait(what);
    else if (kind === 'stop') await stopNode(cluster, what, () => pause(troubleMs));
    else await dropDatagrams(options.network, () => pause(troubleMs));
    onEnd({ kind, what, from, to: now() });
  }
}

async function stopNode(cluster: FaultyCluster, name: string, pause: () => Promise<void>): Promise<void> {
  await cluster.signal(name, constants.signals.SIGSTOP);
  try {
    await pause();
  } finally {
    await cluster.signal(name, constants.signals.SIGCONT);
  }
}

async function dropDatagrams(network: ProxyNetwork | undefined, pause: () => Promise<void>): Promise<void> {
  if (network === undefined) throw new Error('Dropping datagrams requires a proxy between the nodes.');
  network.weather = storm;
  await pause();
  network.weather = fairWeather;
}
