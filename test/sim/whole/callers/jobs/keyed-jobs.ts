import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { preferredOwner, slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import type { Sent } from '../../model/ledger.ts';
import { service } from '../../world.ts';
import type { StartActivity } from '../activity.ts';
import { publish } from '../publish.ts';

const names = Array.from({ length: 64 }, (_, i) => `state/steps-${i}`);

/** "With `newest-per-key`, a replaced message stays until its job is settled." The workers come after all faults. */
export const keyedJobs: StartActivity = (world, ledger) => {
  const { voters } = world.suspect.config.node.queues;
  const groups = voters.flatMap((voter) => names.find((name) => preferredOwner(slotOf(name), voters) === voter) ?? []);
  const delivered = new Set<string>();
  const add = (group: string) => publish(world, [ledger.add(group, 'order'), ledger.add(group, 'order')]);
  const begin = async (group: string): Promise<void> => {
    await world.insist(`define ${group}`, (bff) => bff.call(service, 'defineGroup', { group }));
    await add(group);
  };
  const work = async (group: string): Promise<void> => {
    const lease = (bff: ClusterClient) => bff.call(service, 'lease', { group, count: 50, waitMs: 1_000 });
    const leased = await world.call(`lease from ${group}`, lease);
    if (leased === 'failed' || leased.jobs.length === 0) return;
    for (const { message } of leased.jobs) delivered.add(message.body);
    const settlements = leased.jobs.map(({ receipt }) => ({ receipt, outcome: 'done' as const }));
    await world.call(`settle in ${group}`, (bff) => bff.call(service, 'settle', { group, settlements }));
  };
  const isOpen = ({ body, acknowledged }: Sent): boolean =>
    acknowledged !== undefined && !world.excuses.mayBeLost(acknowledged) && !delivered.has(body);
  return {
    async run() {
      await Promise.all(groups.map(begin));
      await world.repeat(3_000, () => add(world.pick(groups)));
    },
    async unfinished() {
      await Promise.all(groups.filter((group) => ledger.in(group).some(isOpen)).map(work));
      const open = groups.flatMap((group) => ledger.in(group)).find(isOpen);
      return open && `the job ${open.body} in ${open.topic} has not run`;
    },
  };
};
