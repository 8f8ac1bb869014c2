import type { LogPosition } from '@grapevine/cluster-node/log/log-position.ts';
import { isGone } from '@grapevine/cluster-node/queues/driver/reading/gone-messages.ts';
import type { KeyValueReader } from '@grapevine/cluster-node/store/key-value.ts';
import { compareMessages } from '@grapevine/cluster-node/views/postings.ts';
import type { StoredEntry } from '@grapevine/cluster-node/views/stored-entry.ts';
import type { Views } from '@grapevine/cluster-node/views/views.ts';
import { SafetyViolation } from './violation.ts';

/** Makes a message a repeated job. */
export const repeatedHeaders = { 'grapevine-cron': '* * * * *' } as const;

/** Returns the repeated job among `shown` whose next message with the same key is `id`. */
export function jobReplacedBy(id: string, shown: readonly StoredEntry[]): LogPosition | undefined {
  const replacement = shown.find((message) => message.id === id)?.entry;
  if (replacement?.key === undefined) return undefined;
  const previous = shown
    .map(({ entry }) => entry)
    .filter(({ topic, key }) => topic === replacement.topic && key === replacement.key)
    .filter((entry) => compareMessages(entry, replacement) < 0)
    .sort(compareMessages)
    .at(-1);
  return previous !== undefined && 'grapevine-cron' in previous.headers ? previous : undefined;
}

/** Repeated jobs whose replacements were erased. The queues of every node must still see that they have ended. */
export class EndedJobs {
  readonly #jobs: { readonly job: LogPosition; readonly request: LogPosition }[] = [];

  /** `request`: the record that erases the job's replacement. */
  add(job: LogPosition, request: LogPosition): void {
    this.#jobs.push({ job, request });
  }

  /** Throws if a node has the request to erase a replacement, and would run the old job again. */
  check(node: string, store: KeyValueReader, views: Views): void {
    const vector = views.expand(views.vector());
    const has = ({ origin, seq }: LogPosition): boolean => (vector.get(origin) ?? 0) > seq;
    for (const { job, request } of this.#jobs) {
      if (!has(request) || !has(job) || isGone({ store, views }, 'group', job, Number.MAX_SAFE_INTEGER)) continue;
      throw new SafetyViolation('C14', `${node} would run the repeated job ${job.origin}:${job.seq} again`);
    }
  }
}
