import { isObsolete } from '@grapevine/shared/contracts/edge/revocation.ts';
import { revocationsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { ExpiringRecords } from '../retention/record-eraser.ts';
import { revocationIn } from '../views/records/revocation-record.ts';

/**
 * The revocations of sessions, which users write whenever they sign out. The revocations of operators are erased only
 * with pruning: they are few, and a node whose clock is wrong must not lose a ban permanently.
 */
export const signOuts: ExpiringRecords = {
  name: 'sign-outs',
  topic: revocationsTopic,
  isObsolete: (entry, nowMs) => {
    const revocation = revocationIn(entry);
    return revocation?.kind === 'session' && isObsolete(revocation, nowMs);
  },
  everyMs: 3_600_000,
};
