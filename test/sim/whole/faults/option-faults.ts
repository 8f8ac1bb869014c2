import { isDeepStrictEqual } from 'node:util';
import type { Config } from '@grapevine/shared/config/schema.ts';
import type { NodeHost } from '../machine/node-host.ts';
import { drawMistake } from './config-mistakes.ts';
import type { Fault, Occurrence } from './fault.ts';

/** One option or section is absent or has another valid value, until the node is restarted with the right ones. */
export const wrongOption: Fault = {
  isForSuspect: true,
  weight: 4,
  alwaysWith: 'keyedJobs',
  async occur(occurrence) {
    const { world, node, last } = occurrence;
    const right = node.config;
    let mistake = drawMistake(world, right);
    while (!isHarmless(occurrence, mistake.config)) mistake = drawMistake(world, right);
    const { option, value, config } = mistake;
    const isReported = !isDeepStrictEqual(comparedIn(config), comparedIn(right)) && world.nodes.length > 1;
    using _harm = world.excuses.begin(`wrong option ${option}`);
    await restart(node, config);
    await last(`${option} of ${node.name} is ${JSON.stringify(value) ?? 'absent'}`, isReported);
    await restart(node, right);
  },
};

/** Whether the manual promises that a start with this configuration loses nothing. */
function isHarmless({ world, node, isAlone }: Occurrence, config: Config): boolean {
  const right = comparedIn(node.config);
  const { retention, voters } = comparedIn(config);
  const hasRightVoters = isDeepStrictEqual(voters, right.voters);
  // "A node that knows no other one follows its rules at once", also for the jobs that it no longer delivers.
  if (world.nodes.length === 1) {
    return retention.length === 0 || (hasRightVoters && isDeepStrictEqual(retention, right.retention));
  }
  // Other voters can decide apart while a second fault keeps their node from asking the others.
  return isAlone || hasRightVoters || voters.length === 0;
}

/** The settings whose difference `status` has to report. */
function comparedIn({ node: { retention, pruneAfterSeconds, queues }, archive }: Config) {
  const bucket = archive.servers.length > 0 ? archive.bucket : undefined;
  return { retention, pruneAfterSeconds, voters: queues.voters.toSorted(), bucket };
}

function restart(node: NodeHost, config: Config): Promise<void> {
  node.config = config;
  return node.restartWith({});
}
