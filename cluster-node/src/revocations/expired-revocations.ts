import { isObsolete } from '@grapevine/shared/contracts/edge/revocation.ts';
import { type GracePeriod, hasOutlived } from '../retention/grace-period.ts';
import type { ExpiringRecords } from '../retention/record-eraser.ts';
import { revocationIn } from '../views/records/revocation-record.ts';
import { signOuts } from './sign-outs.ts';

/**
 * The revocations that a node with pruning erases: sign-outs, and the revocations of operators that have been obsolete
 * for the whole grace period. A clock that is wrong by less than the grace period loses no ban.
 */
export function expiredRevocations(grace: GracePeriod): ExpiringRecords {
  return {
    ...signOuts,
    name: 'revocations',
    isObsolete: (entry, nowMs, slice) => {
      if (signOuts.isObsolete(entry, nowMs, slice)) return true;
      const revocation = revocationIn(entry);
      return revocation !== undefined && isObsolete(revocation, nowMs - grace.ms) && hasOutlived(grace, entry, nowMs);
    },
  };
}
