import { hlcMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import { erasuresTopic, plansTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { ExpiringRecords } from '../../../retention/record-eraser.ts';
import { noteUrgent } from '../../../store/erasure-notes/archived-remains.ts';
import { noteOwnRemains } from '../../../store/erasure-notes/remains.ts';
import { newestHlc } from '../../../views/postings.ts';
import type { KeyReader } from '../../core/plans/conditions.ts';
import { ceilingOf, type StoredPlan, usualValidMs } from '../../core/plans/plan.ts';
import { planIn } from '../../core/plans/plan-bytes.ts';

/**
 * How long a replaced plan of conditional publishes is kept, in milliseconds. That is far shorter than for other
 * records, because a plan contains copies of messages that users may erase.
 */
const keepMs = 60_000;

/** The plans of conditional publishes that later plans have replaced. */
export function replacedPlans(isReplaced: (plan: StoredPlan) => boolean, keys: KeyReader): ExpiringRecords {
  return {
    name: 'plans',
    topic: plansTopic,
    isObsolete: (entry) => {
      const plan = planIn(entry);
      return plan !== undefined && isReplaced(plan);
    },
    beforeErasing: (entry, { batch }) => {
      const plan = planIn(entry);
      if (plan === undefined || plan.messages.length === 0) return;
      // The plan contains copies of its messages, and an erasure of those messages would not find these copies in the
      // archive. So the plan has to leave the archive too, where no member needs it.
      noteUrgent(batch, entry);
      // An erasure that came after the plan may concern one of its messages. That erasure's wipe of this node's files
      // has missed the copy in the plan, so another wipe is needed.
      const mayBeErased = hlcMs(newestHlc(batch, erasuresTopic)) > hlcMs(plan.hlc) - maxForwardMs;
      if (mayBeErased && !isStillStored(plan, keys)) noteOwnRemains(batch, entry.origin, entry.seq);
    },
    minAgeMs: keepMs,
    everyMs: keepMs,
  };
}

/** Whether no message of a plan was erased. The plan then needs no wipe, which would delay the wipes for erasures. */
function isStillStored(plan: StoredPlan, keys: KeyReader): boolean {
  // A message after `latest` does not count: it may have reused the idempotency key, even while a repeated plan was
  // still valid.
  const latest = ceilingOf({ ...plan, validMs: usualValidMs });
  return plan.messages.every(({ author, idempotencyKey = '' }) => {
    const stored = keys.first(author, idempotencyKey);
    return typeof stored === 'object' && !('hadKey' in stored) && stored.entry.hlc <= latest;
  });
}
