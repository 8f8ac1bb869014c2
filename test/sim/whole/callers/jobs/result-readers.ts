import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { hasEnded } from '@grapevine/shared/contracts/queues/job-api.ts';
import type { Ledger, Sent } from '../../model/ledger.ts';
import { service, type World } from '../../world.ts';
import { recentIn } from '../publish.ts';
import type { Workers } from './workers.ts';

/** "All readers get the same result", whichever id of the job they know, and it is that of a worker. */
export class ResultReaders {
  readonly #world: World;
  readonly #ledger: Ledger;
  readonly #group: string;
  readonly #workers: Workers;
  /** The first final status that a reader got for each job. */
  readonly #statuses = new Map<string, string>();

  constructor(world: World, ledger: Ledger, group: string, workers: Workers) {
    this.#world = world;
    this.#ledger = ledger;
    this.#group = group;
    this.#workers = workers;
  }

  async readRecent(): Promise<void> {
    const sent = recentIn(this.#world, this.#ledger, this.#group, 6);
    if (sent !== undefined) await this.#read(sent, this.#world.pick([...sent.ids]));
  }

  /** Once the cluster has come to rest, each id of a job with several copies leads to its end. */
  async checkCopies(): Promise<void> {
    const { story, excuses } = this.#world;
    for (const sent of this.#ledger.in(this.#group).filter(({ ids }) => ids.size > 1)) {
      const { body, ids, startedMs } = sent;
      const states: string[] = [];
      for (const id of ids) states.push(await this.#read(sent, id));
      // The disk can have had the only copy with one of the ids.
      const known = states.filter((state) => state !== 'NOT_FOUND' || !excuses.had('lost disk', startedMs));
      story.expect(new Set(known).size <= 1, 'each id of a job leads to its result', `${body} is ${states}`, body);
    }
  }

  /** Returns the state of the job, or the code of an error. */
  async #read({ body }: Sent, id: string): Promise<string> {
    const [world, workers] = [this.#world, this.#workers];
    const read = (bff: ClusterClient) => bff.jobs.read(service, this.#group, id, 2_000);
    const status = await world.call(`status of ${body}`, read, ['NOT_FOUND']);
    if (typeof status === 'string') return status;
    if (!hasEnded(status) || Number.isFinite(workers.replayedMs)) return status.state;
    const text = `${status.state} with ${status.result}`;
    world.story.note('call', `status of ${body} as ${id.slice(0, 6)}: ${text}`);
    const first = this.#statuses.getOrInsert(body, text);
    const isOfWorker = workers.of(body).some(({ job }) => job.fencingToken === status.result);
    const isRight = text === first && (status.result === undefined || isOfWorker);
    world.story.expect(isRight, 'all readers get the same result', `${body} was ${first}, and is ${text}`, body);
    return status.state;
  }
}
