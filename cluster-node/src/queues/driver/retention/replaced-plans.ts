import { hlcMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import { erasuresTopic, plansTopic } from '@grapevine/shared/log/internal-topics.ts';
import { noteUrgent } from '../../../storage/erasure-notes/archived-remains.ts';
import { noteOwnRemains } from '../../../storage/erasure-notes/remains.ts';
import type { ExpiringRecords } from '../../../storage/lifecycle/retention/record-eraser.ts';
import { newestHlc } from '../../../storage/views/postings.ts';
import type { KeyReader } from '../../core/plans/conditions.ts';
import { ceilingOf, type StoredPlan, usualValidMs } from '../../core/plans/plan.ts';
import { planIn } from '../../core/plans/plan-bytes.ts';

/** Plans contain messages, which users may erase. So they are kept for far less time than other records. */
const keepMs = 60_000;

/** The plans of conditional publishes that later ones have replaced. */
export function replacedPlans(isReplaced: (plan: StoredPlan) => boolean, keys: KeyReader): ExpiringRecords {
  return {
    name: 'plans',
    topic: plansTopic,
    isObsolete: (entry, _nowMs, { batch }) => {
      const plan = planIn(entry);
      if (plan === undefined || !isReplaced(plan)) return false;
      if (plan.messages.length === 0) return true;
      // No member needs it from the archive, and the erasure of one of its messages would not find it there.
      noteUrgent(batch, entry);
      // An erasure that came after the plan may be that of one of its messages. It has wiped the files too early.
      const mayBeErased = hlcMs(newestHlc(batch, erasuresTopic)) > hlcMs(plan.hlc) - maxForwardMs;
      if (mayBeErased && !isStillStored(plan, keys)) noteOwnRemains(batch, entry.origin, entry.seq);
      return true;
    },
    minAgeMs: keepMs,
    everyMs: keepMs,
  };
}

/** Whether all messages of a plan are there. Wiping every plan of a busy slot would delay the wipes of erasures. */
function isStillStored(plan: StoredPlan, keys: KeyReader): boolean {
  // A later message may have reused an idempotency key, even while a repeated plan was still valid.
  const latest = ceilingOf({ ...plan, validMs: usualValidMs });
  return plan.messages.every(({ author, idempotencyKey = '' }) => {
    const stored = keys.first(author, idempotencyKey);
    return typeof stored === 'object' && stored.entry.hlc <= latest;
  });
}
