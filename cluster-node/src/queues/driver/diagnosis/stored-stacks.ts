/** Stack traces are stored beside the results of their jobs: no topic shows them, and they are erased with the job. */
import type { FailedAttempt } from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import type { SettleRequest } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { EntryDraft } from '../../../log/entry-draft.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import { resultPositions } from '../../../views/records/job-results.ts';
import { compareTokens } from '../../core/records/records.ts';
import type { QueueDriver, QueueNode } from '../queue-driver.ts';
import { parseReceipt } from '../requests/receipts.ts';
import type { DiagnosisParts } from './diagnosis-parts.ts';
import { decodeStack, encodeStack, type StackRecord } from './stack-bytes.ts';

/**
 * Once a job has this many stack traces, another is stored only for a final attempt: one that is rejected or reaches
 * `maxAttempts`. The retries in between mostly fail in the same way as the first attempts.
 */
const maxOfRetries = 10;
/** The most stacks that a group keeps of one job. A repeated or replayed job can have any number of last attempts. */
const maxOfJob = 20;

interface WriterParts extends DiagnosisParts {
  readonly driver: Pick<QueueDriver, 'nodeName' | 'queues'>;
  readonly node: Pick<QueueNode, 'append'>;
}

/** Stores one stack per failed attempt. A worker can send a settlement again, also before it has a response. */
export class StackWriter {
  readonly #parts: WriterParts;
  /** The deliveries whose stacks are being written, which the store does not show yet. */
  readonly #writing = new Set<string>();

  constructor(parts: WriterParts) {
    this.#parts = parts;
  }

  /** Stores the stacks of settlements that the group has already accepted. So a failed write is ignored. */
  async store(group: string, worker: string, settlements: SettleRequest['settlements']): Promise<void> {
    const drafts = new Map<string, EntryDraft>();
    for (const one of settlements) {
      const { origin, seq, token } = parseReceipt(one.receipt);
      const delivery = [group, origin, seq, token.epoch, token.counter].join(' ');
      if (drafts.has(delivery) || this.#writing.has(delivery)) continue;
      const draft = this.#draftOf(group, worker, one);
      if (draft !== undefined) drafts.set(delivery, draft);
    }
    if (drafts.size === 0) return;
    for (const delivery of drafts.keys()) this.#writing.add(delivery);
    await this.#parts.node.append([...drafts.values()], 'new').catch(() => undefined);
    for (const delivery of drafts.keys()) this.#writing.delete(delivery);
  }

  #draftOf(group: string, worker: string, one: SettleRequest['settlements'][number]): EntryDraft | undefined {
    if (!('stack' in one) || !one.stack || (one.outcome === 'retry' && one.postpone === true)) return undefined;
    const { driver, views } = this.#parts;
    const { origin, seq, token, attempt } = parseReceipt(one.receipt);
    const key = unlessCorrupted(() => views.entry(origin, seq)?.id);
    if (key === undefined) return undefined;
    const earlier = stacksOf(this.#parts, group, key);
    const isLast = one.outcome === 'reject' || attempt >= (driver.queues.state(group)?.rules.maxAttempts ?? 1);
    const isKnown = earlier.some((stored) => compareTokens(stored.token, token) === 0);
    if (isKnown || earlier.length >= (isLast ? maxOfJob : maxOfRetries)) return undefined;
    const body = encodeStack({ group, token, attempt, worker, reason: one.reason, stack: one.stack });
    const author = `node:${driver.nodeName}`;
    return { topic: resultsTopic, key, author, contentType: 'application/octet-stream', headers: {}, body };
  }
}

/** Returns the stacks of the job `id`, newest first. Corrupted stacks are left out. */
export function stacksOf({ store, views }: DiagnosisParts, group: string, id: string): (StackRecord & FailedAttempt)[] {
  const positions = unlessCorrupted(() => [...resultPositions(store, id)]) ?? [];
  return positions.flatMap(({ origin, firstSeq, seq, hlc }) => {
    const body = unlessCorrupted(() => views.internalEntry(origin, firstSeq, seq)?.body);
    const record = body && decodeStack(body);
    return record?.group === group ? [{ ...record, failedMs: hlcMs(hlc) }] : [];
  });
}
