import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../fixtures/until.ts';
import { bodyWith, cpuOf, kilobytesOf, type LiveServer, paced, subscribeAll } from './live-server.ts';

export const crowd = { sockets: 10_000, topicsEach: 10 };
export const crowdSize = crowd.sockets * crowd.topicsEach;
const rooms = 100;
const publishesPerSecond = 25;
/** Publishes after which the compilers have optimized their path, so that the second measurement has no advantage. */
const warmUp = { count: 600, perSecond: 300 };
const settleMs = 2_000;

const roomOf = (index: number): string => `room/${index % rooms}`;
const topicsOf = (user: number): string[] =>
  Array.from({ length: crowd.topicsEach }, (_, i) => roomOf(user * crowd.topicsEach + i));

/**
 * Returns the subscriptions that got a message, the memory of a connection in KB, and by what factor they raise the CPU
 * time of other publishes.
 */
export async function measureCrowd(start: (sockets: number) => Promise<LiveServer>, quick: boolean) {
  await using resources = new AsyncDisposableStack();
  const server = resources.use(await start(crowd.sockets));
  const publishElsewhere = (): Promise<void> => server.publish('elsewhere', bodyWith(''));
  const cpuOfPublishes = async (): Promise<number> => {
    const cpu = cpuOf(server);
    // The long measurement covers a whole interval of pings.
    await paced((quick ? 3 : 25) * publishesPerSecond, publishesPerSecond, publishElsewhere);
    return cpuOf(server) - cpu;
  };
  await paced(warmUp.count, warmUp.perSecond, publishElsewhere);
  const alone = await cpuOfPublishes();
  const idleKilobytes = kilobytesOf(server);

  const served = new Set<string>();
  await subscribeAll(server, resources, { ...crowd, topicsOf }, (user, room) => served.add(`${user} ${room}`));
  await delay(settleMs);
  const kilobytes = (kilobytesOf(server) - idleKilobytes) / crowd.sockets;
  const crowded = await cpuOfPublishes();

  await paced(rooms, 2 * publishesPerSecond, (index) => server.publish(roomOf(index), bodyWith(index)));
  // Fewer are a result too.
  await until(() => served.size === crowdSize).catch(() => undefined);
  return [served.size, kilobytes, crowded / alone];
}
