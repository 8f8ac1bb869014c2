import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { runHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { trueWallMs } from '../../../node-clock.ts';
import { datedAhead } from '../../model/whole-topics.ts';
import { service } from '../../world.ts';
import type { StartActivity } from '../activity.ts';
import { Workers } from './workers.ts';

const topic = 'jobs/cron';

/** A cron job keeps running, never before its time, and a newer message with its key replaces it. */
export const cronJobs: StartActivity = (world, ledger) => {
  const { story, time, excuses } = world;
  const workers = new Workers(world, ledger, topic);
  workers.onDelivery = ({ job: { message }, askedMs }) => {
    const isDue =
      Date.parse(message.headers[runHeader] ?? '') <= trueWallMs(time.nowMs) + 1 + excuses.clockErrorMs(askedMs);
    story.expect(isDue, 'a job waits for its time', `${message.body} is early`);
  };
  let current = { body: '', startedMs: 0, atMs: 0 };
  const schedule = async (): Promise<void> => {
    const { body, key } = ledger.add(topic, 'report');
    const messages = [{ topic, key, body, idempotencyKey: body, headers: { 'grapevine-cron': '*/10 * * * * *' } }];
    const request = { messages, acks: Math.min(2, world.nodes.length), requireAcks: true };
    const startedMs = time.nowMs;
    await world.insist(`schedule ${body}`, (bff: ClusterClient) => bff.publish(service, request));
    current = { body, startedMs, atMs: time.nowMs };
  };
  return {
    async run() {
      workers.start();
      await schedule();
      await world.repeat(5_000, schedule);
      await schedule();
    },
    async unfinished() {
      const last = workers.deliveries.at(-1);
      const isRunning = (body: string): boolean => last?.job.message.body === body && last.askedMs > current.atMs;
      if (isRunning(current.body)) return undefined;
      // A message with a date in the future "stays the newest message of its key", and its schedule begins then.
      const newest = (await datedAhead(world, topic, current.startedMs)).at(-1);
      const isExcused = newest && (isRunning(newest.body) || (await datedAhead(world, topic)).length > 0);
      return isExcused ? undefined : `the cron job ${current.body} does not run`;
    },
  };
};
