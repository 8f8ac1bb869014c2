import type { LogPosition } from '@grapevine/cluster-node/log/log-position.ts';
import type { Ending, JobResult } from '@grapevine/cluster-node/queues/core/jobs/job-result.ts';
import type { JobState } from '@grapevine/cluster-node/queues/core/jobs/job-states.ts';
import type { SimMessage } from '@grapevine/cluster-node/queues/core/queue-disk.fixture.ts';
import { BrokenPromise, nameOf } from './queue-checker.ts';
import type { QueueNode } from './queue-node.ts';
import type { SimGroup } from './queue-workers.ts';

export interface Tracked {
  readonly message: SimMessage;
  readonly position: LogPosition;
  /** What the first reader got. */
  shown: string | undefined;
  isErased: boolean;
}

/** Checks what readers learn about the jobs that ask for a result. */
export class ResultChecker {
  readonly #nodes: readonly QueueNode[];
  readonly #tracked = new Map<string, Tracked>();
  /** In the order of their publication. */
  readonly jobs: Tracked[] = [];
  readonly counts = { shown: 0 };
  /** Called with each job whose result a node is about to write. */
  readonly onResult = new Set<(node: QueueNode, job: Tracked) => void>();

  constructor(nodes: readonly QueueNode[]) {
    this.#nodes = nodes;
  }

  published(message: SimMessage, position: LogPosition): void {
    if (message.keepsResult !== true) return;
    const tracked = { message, position, shown: undefined, isErased: false };
    this.#tracked.set(nameOf(position), tracked);
    this.jobs.push(tracked);
  }

  wrote(node: QueueNode, result: JobResult): void {
    const job = this.#tracked.get(nameOf(result));
    if (job !== undefined) for (const listener of this.onResult) listener(node, job);
    if (!node.disk.isErased(result)) return;
    throw new BrokenPromise('Q14', `${node.name} wrote a result of ${nameOf(result)}, which it had erased`);
  }

  /** `wasErased`: whether the node had erased the job before the request. */
  read(node: QueueNode, job: Tracked, state: JobState, wasErased: boolean): void {
    const where = `${node.name} called ${job.message.id} ${state.state}`;
    if (wasErased && state.state !== 'erased') throw new BrokenPromise('Q14', `${where} after its erasure`);
    if (job.isErased || state.state === 'erased' || state.state === 'open') return;
    if (lacksValue(state)) throw new BrokenPromise('Q12', `${where}, without a value`);
    const shown = JSON.stringify([state.state, state.value, state.reason]);
    job.shown ??= shown;
    this.counts.shown++;
    if (shown !== job.shown) throw new BrokenPromise('Q13', `${where} with ${shown} after ${job.shown}`);
  }

  /** Once the nodes agree, each has a result of each job that the group has settled. */
  requireResults(group: SimGroup): void {
    for (const { message, position, isErased } of this.jobs) {
      if (isErased || !isJobOf(group, message)) continue;
      const lacking = this.#nodes.find(
        ({ disk, queues }) =>
          queues?.state(group.name)?.isSettled(position) === true && disk.resultsOf(group.name, position).length === 0,
      );
      if (lacking !== undefined) throw new BrokenPromise('Q12', `${lacking.name} has no result of ${message.id}`);
    }
  }
}

export function isJobOf({ topics, filter }: SimGroup, { topic, author }: SimMessage): boolean {
  return topics.includes(topic) && (filter === undefined || filter.author === author);
}

function lacksValue({ state, value }: Ending): boolean {
  return state === 'done' && value === undefined;
}
