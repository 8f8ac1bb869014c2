import { disturb } from './disturb.ts';
import type { Fault } from './fault.ts';

/** Cuts one or two hosts off, in one or both directions, for one or both protocols. */
export const partition: Fault = {
  async occur(occurrence) {
    const { world, node } = occurrence;
    const others = [node.name, node.name, 'edge', world.pick(world.nodes).name];
    const side = new Set([node.name, world.pick(others)]);
    const lost = world.pick(['all packets', 'all packets', 'udp', 'tcp'] as const);
    const direction = world.pick(['to and from', 'to and from', 'to', 'from'] as const);
    using _affliction = world.health.afflict([...side]);
    await disturb(occurrence, `${lost} ${direction} ${[...side].join(' and ')}: lost`, (from, to, protocol) => {
      const isAcross = side.has(from) !== side.has(to) && (lost === 'all packets' || lost === protocol);
      const isLost = isAcross && direction !== (side.has(from) ? 'to' : 'from');
      return isLost ? Number.POSITIVE_INFINITY : 0;
    });
  },
};

/** Some packets are lost, some come twice, and some so late that their requests have been repeated. */
export const badNetwork: Fault = {
  async occur(occurrence) {
    const { random, datagrams, health } = occurrence.world;
    using _affliction = health.afflict();
    datagrams.isRepeated = () => random.float() < 0.05;
    await disturb(occurrence, 'the network loses, repeats and delays packets', () => {
      const chance = random.float();
      if (chance < 0.05) return Number.POSITIVE_INFINITY;
      return (chance < 0.08 ? 15_000 : 40) * random.float();
    });
    datagrams.isRepeated = () => false;
  },
};

/** Requests and responses are held up for seconds, as in a congested proxy, while gossip passes. */
export const lateRequests: Fault = {
  async occur(occurrence) {
    const { random, health } = occurrence.world;
    using _affliction = health.afflict();
    await disturb(occurrence, 'some requests and responses are late', (_from, _to, protocol) =>
      protocol === 'tcp' && random.float() < 0.2 ? 5_000 * random.float() : 0,
    );
  },
};

export const archiveOutage: Fault = {
  fits: ({ hasArchive }) => hasArchive,
  async occur({ world: { archive, random }, last }) {
    const { callMs } = archive;
    const isDown = random.float() < 0.5;
    if (isDown) archive.stored.isDown = true;
    else archive.callMs = 3_000;
    await last(`the archive is ${isDown ? 'down' : 'slow'}`);
    archive.stored.isDown = false;
    if (!isDown) archive.callMs = Math.min(callMs, 5);
  },
};
