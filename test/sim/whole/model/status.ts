import { consistencyReport } from '@grapevine/bff-core/cluster-client/operators/consistency-report.ts';
import { missingVoters } from '@grapevine/shared/health/lost-nodes.ts';
import { nodeProblems } from '@grapevine/shared/health/node-problems.ts';
import { voterProblems } from '@grapevine/shared/health/voter-problems.ts';
import { trueWallMs } from '../../node-clock.ts';
import { service, type World } from '../world.ts';

/**
 * Returns the problems of nodes and voters that `grapevine status` lists, and its verdict. Past corruption is left out,
 * because that is meant to stay for hours. So is a node that waits until its clock has reached its last entry.
 */
export async function statusOf(world: World): Promise<{ readonly problems: string[]; readonly verdict: string }> {
  const report = await world.call('status', (bff) => consistencyReport(bff, service), [], world.operator);
  if (report === 'failed') return { problems: ['no node responds'], verdict: 'unreachable' };
  const lasts = (reason: string | undefined): boolean => reason === 'dates-ahead' && world.excuses.had('wrong clock');
  const nodes = report.nodes.map((node) => ({
    ...node,
    damage: null,
    // A forecast from the uploads of a fault is right, and lasts for hours too.
    disk: node.disk?.daysUntilFull === 0 ? node.disk : null,
    ...(lasts(node.unfitness?.reason) && { unfitness: null }),
  }));
  const problems = [
    ...nodeProblems(nodes, trueWallMs(world.time.nowMs)),
    ...voterProblems(nodes),
    ...missingVoters(nodes, []),
  ];
  return { problems: problems.map(({ sentence }) => sentence), verdict: report.verdict };
}
