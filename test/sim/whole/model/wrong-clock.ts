import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { service, type World } from '../world.ts';

/**
 * "A node whose clock is more than 30 s from those of most nodes refuses publishes." Callers seldom reach such a node
 * in the first seconds, so this asks the suspect directly, through the BFF that shares its clock.
 */
export async function expectRefusal(world: World): Promise<void> {
  const { suspect, story, bffs } = world;
  const sinceMs = suspect.contradictedSinceMs;
  if (!Number.isFinite(sinceMs)) return;
  const what = `publish at ${suspect.name}`;
  const request = { messages: [{ topic: 'probes/clock', body: 'x' }] };
  const publish = (bff: ClusterClient) => bff.callAt(service, suspect.name, 'publish', request);
  const outcome = await world.call(what, publish, [], bffs.at(-1));
  const isCorrected = suspect.contradictedSinceMs !== sinceMs;
  story.expect(outcome === 'failed' || isCorrected, 'a node with a wrong clock refuses publishes', what, what);
}
