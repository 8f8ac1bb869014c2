import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { service } from '../../world.ts';
import type { StartActivity } from '../activity.ts';

/** Longer than the difference that clocks may have, and shorter than the steps of wrong ones. */
const delayMs = 1_200_000;
/** Several, so that they have different owners. */
const groups = ['reminders/a', 'reminders/b', 'reminders/c', 'reminders/d'];

/** Workers keep asking for jobs that are due much later. */
export const reminders: StartActivity = (world) => {
  const { story, time, excuses } = world;
  // After a step, a node accepts only the calls of the BFF that shares its clock.
  const bffOfSuspect = world.bffs.at(-1);
  const remind = async (group: string): Promise<void> => {
    const startedMs = time.nowMs;
    const messages = [{ topic: group, body: 'later', headers: { 'grapevine-delay-ms': `${delayMs}` } }];
    await world.call(`publish to ${group}`, (bff) => bff.publish(service, { messages }));
    const dueMs = startedMs + delayMs - excuses.clockErrorMs(startedMs);
    const lease = (bff: ClusterClient) => bff.call(service, 'lease', { group, count: 1, waitMs: 0 });
    await world.repeat(150, async () => {
      const askedMs = time.nowMs;
      const response = await world.call(`lease from ${group}`, lease, [], bffOfSuspect);
      if (response === 'failed' || response.jobs.length === 0) return;
      const isDue = time.nowMs >= dueMs - excuses.clockErrorMs(askedMs);
      story.expect(isDue, 'a job waits for its time', `a worker got the job of ${group}`, group);
    });
  };
  return {
    async run() {
      await Promise.all(groups.map(remind));
    },
  };
};
