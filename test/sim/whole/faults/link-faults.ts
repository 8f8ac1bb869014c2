import { narrowLinkOf } from '../machine/narrow-link.ts';
import { service } from '../world.ts';
import { cutOff, disturb } from './disturb.ts';
import type { Fault, Occurrence } from './fault.ts';
import { lastingAtLeast, mostlyLasting } from './waiting.ts';

const uploadBytes = 50_000;

/** The link of a host has little bandwidth, and more to carry than usual. It may have been down before. */
export const narrowLink: Fault = {
  weight: 2,
  async occur(occurrence) {
    const { world, node } = occurrence;
    const kilobytesPerSecond = world.pick([4, 20, 60]);
    const wasDown = world.random.float() < 0.6;
    const uploader = world.pick([node, node, world.pick(world.nodes)]).name;
    const outage = wasDown ? goDown(occurrence) : undefined;
    // That fills the link for half a minute.
    const uploaded = upload(occurrence, uploader, 30_000 * kilobytesPerSecond);
    await outage;
    world.links.narrowHosts.add(node.name);
    const what = `the link of ${node.name} carries ${kilobytesPerSecond} kB/s`;
    await disturb(mostlyLasting(occurrence), what, narrowLinkOf(node.name, world.time, kilobytesPerSecond));
    world.links.narrowHosts.delete(node.name);
    await uploaded;
  },
};

/** The link of a host drops large packets, as a tunnel does. TCP may learn that, and send smaller ones. */
export const smallPackets: Fault = {
  async occur(occurrence) {
    const { world, node } = occurrence;
    const maxBytes = world.pick([576, 900, 1_280]);
    const protocols = world.pick([['udp'], ['udp', 'tcp']]);
    const what = `the link of ${node.name} drops ${protocols.join(' and ')} above ${maxBytes} bytes`;
    if (protocols.includes('tcp')) world.health.droppingLargeRequests.add(node.name);
    await disturb(occurrence, what, (from, to, protocol, bytes) => {
      const isDropped = (from === node.name || to === node.name) && protocols.includes(protocol) && bytes > maxBytes;
      return isDropped ? Number.POSITIVE_INFINITY : 0;
    });
    world.health.droppingLargeRequests.delete(node.name);
  },
};

/** In a cluster that forgets soon, the link stays down until the others have found its node dead and forgotten it. */
function goDown(occurrence: Occurrence): Promise<void> {
  const { world, node } = occurrence;
  const leastMs = 3 * (world.setting.forgetAfterMs ?? 0);
  return cutOff(lastingAtLeast(leastMs, occurrence), `the link of ${node.name} is down`);
}

async function upload({ world }: Occurrence, node: string, bytes: number): Promise<void> {
  const request = { messages: [{ topic: 'uploads', body: 'x'.repeat(uploadBytes) }] };
  world.story.note('fault', `${node} gets ${bytes / 1_000} kB of uploads`);
  for (let sent = 0; sent < bytes; sent += uploadBytes) {
    const outcome = await world.call(
      'upload',
      (bff) => bff.callAt(service, node, 'publish', request),
      [],
      world.operator,
    );
    if (outcome === 'failed') return;
  }
}
