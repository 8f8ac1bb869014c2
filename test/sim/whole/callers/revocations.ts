import { trueWallMs } from '../../node-clock.ts';
import type { Written } from '../model/excuses.ts';
import { service } from '../world.ts';
import type { StartActivity } from './activity.ts';

/** A revocation "applies at each node when it arrives there", and in the end it has arrived everywhere. */
export const revocations: StartActivity = (world) => {
  const revoked = new Map<string, Written>();
  const revoke = async (): Promise<void> => {
    const [subject, startedMs] = [`user-${world.time.nowMs}`, world.time.nowMs];
    const request = { subject, issuedUntilMs: trueWallMs(startedMs) };
    const outcome = await world.call(`revoke ${subject}`, (bff) => bff.call(service, 'revoke', request), [
      'INVALID_ARGUMENT',
    ]);
    if (typeof outcome === 'object') revoked.set(subject, { heldBy: outcome.heldBy, startedMs });
  };
  return {
    run: () => world.repeat(1_500, revoke),
    async check() {
      for (const { name } of world.nodes) {
        const { items } = await world.operator.callAt(service, name, 'listRevocations', { limit: 100 });
        for (const [subject, written] of revoked) {
          const isKept = items.some(({ id }) => id === subject) || world.excuses.mayBeLost(written);
          world.story.expect(isKept, 'a revocation reaches every node', `${name} lacks that of ${subject}`, subject);
        }
      }
    },
  };
};
