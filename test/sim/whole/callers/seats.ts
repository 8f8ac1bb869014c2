import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { service } from '../world.ts';
import type { StartActivity } from './activity.ts';

/** Enough topics that each voter owns one. */
const topicCount = 6;
/** Seats that are open at the same time. More would only add calls that wait for the same node. */
const maxOpen = 12;

/**
 * A caller at each BFF asks for the same seat, and only one gets it. The next seat does not wait for them, so a host
 * that stands still finds requests that the others have decided long ago.
 */
export const seats: StartActivity = (world) => {
  const open = new Set<Promise<void>>();
  let count = 0;

  const takes = async (bff: ClusterClient, topic: string, key: string, body: string): Promise<boolean> => {
    const request = { message: { topic, key, body, idempotencyKey: body }, newest: null };
    for (; world.isBusy; await world.time.sleep(2_000)) {
      const outcome = await world.call(`take ${body}`, () => bff.publishIf(service, request), ['KEY_CHANGED'], bff);
      if (outcome !== 'failed') return outcome !== 'KEY_CHANGED';
    }
    return false;
  };

  const compete = async (seat: number): Promise<void> => {
    const key = `seat-${seat}.`;
    const topic = `seats/${seat % topicCount}`;
    const outcomes = await Promise.all(world.bffs.map((bff, i) => takes(bff, topic, key, `${key}${i}`)));
    world.story.expect(outcomes.filter(Boolean).length < 2, 'a seat has one holder', `two callers got ${key}`, key);
  };

  return {
    async run() {
      await world.repeat(400, async () => {
        if (open.size === maxOpen) return;
        const contest: Promise<void> = compete(count++).finally(() => open.delete(contest));
        open.add(contest);
      });
      await Promise.all(open);
    },
  };
};
