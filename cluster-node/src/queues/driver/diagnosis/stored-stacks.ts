/** Stack traces are stored beside the results of their jobs: no topic shows them, and they are erased with the job. */
import type { FailedAttempt } from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import type { SettleRequest } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { EntryDraft } from '../../../replication/wire/entry-draft.ts';
import { unlessDamaged } from '../../../storage/store/damage.ts';
import { resultPlaces } from '../../../storage/views/job-results.ts';
import { compareTokens } from '../../core/records/records.ts';
import { parseReceipt } from '../receipts.ts';
import type { DiagnosisParts } from './diagnosis-parts.ts';
import { decodeStack, encodeStack, type StackRecord } from './stack-bytes.ts';

/** Stacks that a group keeps of one job before it stores only those of last attempts. Later ones mostly repeat them. */
const maxOfRetries = 10;
/** Stacks that a group keeps of one job. A repeated or replayed job can have any number of last attempts. */
const maxOfJob = 20;

/** Who reported failures, and the group whose jobs they are. */
export interface Reporter {
  readonly group: string;
  readonly maxAttempts: number;
  readonly worker: string;
  readonly nodeName: string;
}

/** Returns the entries for the stacks in settlements that a group has accepted. */
export function stackDrafts(
  parts: DiagnosisParts,
  { group, maxAttempts, worker, nodeName }: Reporter,
  settlements: SettleRequest['settlements'],
): EntryDraft[] {
  return settlements.flatMap((one) => {
    if (!('stack' in one) || !one.stack || (one.outcome === 'retry' && one.postpone === true)) return [];
    const { origin, seq, token, attempt } = parseReceipt(one.receipt);
    const key = unlessDamaged(() => parts.views.entry(origin, seq)?.id);
    if (key === undefined) return [];
    const earlier = stacksOf(parts, group, key);
    const isLast = one.outcome === 'reject' || attempt >= maxAttempts;
    // A worker repeats a settlement whose response was lost.
    const isKnown = earlier.some((stored) => compareTokens(stored.token, token) === 0);
    if (isKnown || earlier.length >= (isLast ? maxOfJob : maxOfRetries)) return [];
    const body = encodeStack({ group, token, attempt, worker, reason: one.reason, stack: one.stack });
    const author = `node:${nodeName}`;
    return [{ topic: resultsTopic, key, author, contentType: 'application/octet-stream', headers: {}, body }];
  });
}

/** Returns the stacks of the job `id`, newest first. Damaged ones are left out. */
export function stacksOf(
  { store, readRecord }: DiagnosisParts,
  group: string,
  id: string,
): (StackRecord & FailedAttempt)[] {
  const places = unlessDamaged(() => [...resultPlaces(store, id)]) ?? [];
  return places.flatMap(({ origin, firstSeq, seq, hlc }) => {
    const body = unlessDamaged(() => readRecord(origin, firstSeq, seq)?.body);
    const record = body && decodeStack(body);
    return record?.group === group ? [{ ...record, failedMs: hlcMs(hlc) }] : [];
  });
}
