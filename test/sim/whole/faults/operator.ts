import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { Disk } from '../machine/disk.ts';
import type { NodeHost } from '../machine/node-host.ts';
import { service, type World } from '../world.ts';

/** If no majority decides, the manual tells the operator to start the restored node with an empty directory. */
export async function followAdvice(world: World, problems: string): Promise<void> {
  const { suspect, excuses, story } = world;
  const wasRestored = excuses.had('fork') || excuses.had('lost disk');
  if (!wasRestored || !new RegExp(`${suspect.name} keeps [^;]* no majority can decide`).test(problems)) return;
  story.note('fault', `the operator starts ${suspect.name} with an empty directory`);
  using _harm = excuses.begin('lost disk');
  await suspect.stop();
  suspect.disk = new Disk(world.random);
  suspect.start();
}

/** Returns the state of each log, or no states if the call has failed. */
export async function repair(world: World, { name }: NodeHost, adopt?: string): Promise<readonly string[]> {
  const send = (bff: ClusterClient) => bff.callAt(service, name, 'repair', { adopt });
  const report = await world.call(`repair ${name}`, send, [], world.operator);
  const states = report === 'failed' ? [] : report.origins.map(({ state }) => state);
  world.story.note('fault', `repair ${name}: ${report === 'failed' ? report : states}`);
  return states;
}
