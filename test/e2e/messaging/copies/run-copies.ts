import assert from 'node:assert/strict';
import process from 'node:process';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { type NodeApi, nodeApis, untilRootsEqual } from '../../node-api.ts';

/** Several, so that the node that fails owns some of them. */
const workedGroups = ['payments', 'mails', 'invoices', 'reports'];
const cancelledGroup = 'reminders';
const erasedTopic = 'chat';
const careful = { acks: 2, requireAcks: true };
/** Longer than BFFs take to leave a frozen node. */
const stallMs = 4_000;
const patienceMs = 120_000;

export interface CopiesOptions {
  readonly faults: number;
  readonly print: (line: string) => void;
  /** The directory of the checkout whose servers run. Default: this checkout. */
  readonly checkout?: string;
}

/**
 * Kills and stalls the node that takes the publishes, so that retries store messages twice. Meanwhile callers add jobs,
 * cancel jobs and erase messages. No erased text may return, no cancelled job may run, and no job may have two ids.
 */
export async function runCopies({ faults, print, checkout }: CopiesOptions): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, ...(checkout && { checkout }) }), stopCluster);
  const client = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) =>
    one.close(),
  );
  const nodes = nodeApis(cluster);
  const callers = new Callers(client);
  const stopWorkers = resources.adopt(new AbortController(), (one) => one.abort());
  for (const group of workedGroups) callers.work(group, stopWorkers.signal);
  await client.queue(cancelledGroup).define({});

  const stopCallers = resources.adopt(new AbortController(), (one) => one.abort());
  const calling = callers.run(stopCallers.signal);
  for (let fault = 1; fault <= faults; fault++) {
    const name = await publishingNode(client, nodes);
    await (fault % 2 === 1 ? cluster.killAndAwait(name) : stall(cluster, name));
    await callers.progress();
    if (fault % 10 === 0) print(`${fault} faults, ${callers}`);
  }
  stopCallers.abort();
  await calling;
  await untilRootsEqual(nodes, patienceMs);
  callers.work(cancelledGroup, stopWorkers.signal);
  for (const group of [...workedGroups, cancelledGroup]) {
    await until(`${group} is empty`, async () => (await client.queue(group).inspect()).depth === 0, patienceMs);
  }
  print(`${faults} faults, ${callers}`);
  const shown = await Promise.all(nodes.map((node) => node.topic(erasedTopic)));
  assert.deepEqual(callers.violations(shown.flat().map(({ body }) => body)), []);
}

/** Finds the node by the origin of a message that it has just stored. */
async function publishingNode(client: Grapevine, [node]: readonly NodeApi[]): Promise<string> {
  assert.ok(node !== undefined);
  const { id } = await client.publish('probes', '');
  const find = async (): Promise<string | undefined> => {
    const [message] = await node.messages([id]);
    return (await node.members()).find(({ origin }) => origin === message?.origin)?.name;
  };
  return await until('the first node has the probe', find, patienceMs);
}

async function stall(cluster: Cluster, name: string): Promise<void> {
  const { pid } = await cluster.process(name);
  await pauseProcess(pid);
  await delay(stallMs);
  process.kill(pid, 'SIGCONT');
}

/** Each body is unique, and names its message. A call that fails proves nothing, and is only counted. */
class Callers {
  readonly #client: Grapevine;
  readonly #added = new Set<string>();
  readonly #cancelled = new Set<string>();
  readonly #erased = new Set<string>();
  /** By body, the ids under which workers have got a job. */
  readonly #runs = new Map<string, Set<string>>();
  #calls = 0;
  #failures = 0;

  constructor(client: Grapevine) {
    this.#client = client;
  }

  work(group: string, signal: AbortSignal): void {
    const note = ({ id, body }: { readonly id: string; readonly body: unknown }): void =>
      void this.#runs.getOrInsert(String(body), new Set()).add(id);
    void this.#client.queue(group).work(note, { concurrency: 10, signal });
  }

  async run(stop: AbortSignal): Promise<void> {
    const client = this.#client;
    const add = (group: string) => async (body: string) => {
      await client.queue(group).add(body, careful);
      this.#added.add(body);
    };
    const cancel = async (body: string): Promise<void> => {
      if (await (await client.queue(cancelledGroup).add(body, careful)).cancel()) this.#cancelled.add(body);
    };
    const erase = async (body: string): Promise<void> => {
      await client.erase((await client.publish(erasedTopic, body, careful)).id, { acks: 2 });
      this.#erased.add(body);
    };
    const repeat = async (call: (body: string) => Promise<void>): Promise<void> => {
      while (!stop.aborted) {
        await call(`message ${++this.#calls}`).catch(() => this.#failures++);
        await delay(50);
      }
    };
    await Promise.all([...workedGroups.map(add), cancel, cancel, erase, erase].map(repeat));
  }

  /** Resolves when each kind of call has succeeded again, so that the next fault finds all of them under way. */
  async progress(): Promise<void> {
    const sizes = (): number[] => [this.#runs, this.#cancelled, this.#erased].map(({ size }) => size);
    const before = sizes();
    await until('all calls succeed', () => sizes().every((size, i) => size > (before[i] ?? 0) + 20), patienceMs);
  }

  /** `shown`: the bodies that nodes return of the topic in which messages are erased. */
  violations(shown: readonly string[]): string[] {
    return [
      ...shown.filter((body) => this.#erased.has(body)).map((body) => `${body} is back after its erasure`),
      ...this.#cancelled
        .intersection(this.#runs)
        .values()
        .map((body) => `${body} has run after its cancellation`),
      ...this.#added
        .difference(this.#runs)
        .values()
        .map((body) => `${body} has not run`),
      ...[...this.#runs].filter(([, ids]) => ids.size > 1).map(([body]) => `${body} has run under two ids`),
    ];
  }

  toString(): string {
    const counts = `${this.#added.size} jobs, ${this.#cancelled.size} cancellations, ${this.#erased.size} erasures`;
    return `${counts}, ${this.#failures} failed calls`;
  }
}
