import type { ClusterClient } from '@grapevine/shared/bff/cluster-client/cluster-client.ts';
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
    run: () => world.repeat(5_000, revoke),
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

/** The same goes for a schema. Each has topics of its own, and allows only numbers. */
export const schemas: StartActivity = (world) => {
  const set = new Map<string, Written>();
  const setSchema = async (): Promise<void> => {
    const startedMs = world.time.nowMs;
    const topic = `typed/${Math.floor(startedMs)}`;
    const request = { pattern: topic, schema: { type: 'number' }, acks: Math.min(2, world.nodes.length) };
    const outcome = await world.call(`set a schema for ${topic}`, (bff) => bff.call(service, 'setSchema', request));
    if (outcome !== 'failed') set.set(topic, { heldBy: outcome.heldBy, startedMs });
  };
  const accepts = async (node: string, topic: string, body: string): Promise<boolean> => {
    const messages = [{ topic, body, contentType: 'application/json' }];
    const send = (bff: ClusterClient) => bff.callAt(service, node, 'publish', { messages });
    return (
      typeof (await world.call(`publish ${body} in ${topic}`, send, ['SCHEMA_MISMATCH'], world.operator)) === 'object'
    );
  };
  return {
    run: () => world.repeat(15_000, setSchema),
    async check() {
      for (const [topic, written] of set) {
        if (world.excuses.mayBeLost(written)) continue;
        const { name } = world.pick(world.nodes);
        const applies = (await accepts(name, topic, '1')) && !(await accepts(name, topic, '"one"'));
        world.story.expect(applies, 'a schema reaches every node', `${name} does not apply that of ${topic}`, topic);
      }
    },
  };
};
