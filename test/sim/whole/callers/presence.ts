import { Presence } from '@grapevine/bff-core/presence/presence.ts';
import { presenceSchema } from '@grapevine/shared/config/presence-schema.ts';
import { Registry } from '@prometheus-io/client';
import { SimProcess } from '../machine/sim-process.ts';
import { service } from '../world.ts';
import type { StartActivity } from './activity.ts';

const topic = 'rooms/here';

/** Users come and go at each BFF. In the end, all BFFs list just those who are there. */
export const presence: StartActivity = (world) => {
  const { random, time } = world;
  const clock = new SimProcess({ name: 'edge', clockAheadMs: 0 }, time);
  const config = presenceSchema.parse({});
  const all = world.bffs.map(({ relays }) => new Presence({ relays, clock, random, config, registry: new Registry() }));
  const present = new Map<string, AbortController>();
  const comeOrGo = async (): Promise<void> => {
    const subject = `user-${random.below(4)}`;
    present.get(subject)?.abort();
    if (present.delete(subject)) return;
    const leaving = new AbortController();
    const caller = { identity: { ...service.identity, subject }, signal: leaving.signal };
    const join = () => world.pick(all).join(caller, { topic, session: 'tab', state: null });
    if ((await world.call(`${subject} joins`, join)) !== 'failed') present.set(subject, leaving);
  };
  return {
    run: () => world.repeat(1_000, comeOrGo),
    async unfinished() {
      const expected = [...present.keys()].sort().join();
      for (const one of all) {
        const list = await world.call('members', () => one.members(service, topic));
        const found = list === 'failed' ? list : list.members.map(({ author }) => author).sort();
        if (`${found}` !== expected) return `a BFF lists ${found} instead of ${expected}`;
      }
      return undefined;
    },
  };
};
