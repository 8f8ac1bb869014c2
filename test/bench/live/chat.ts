import { until } from '../../fixtures/until.ts';
import { median } from '../harness.ts';
import { bodyWith, cpuOf, type LiveServer, paced, subscribeAll } from './live-server.ts';

export const chat = { users: 2_000, rooms: 200, perSecond: 200 };

/** On a machine that cannot keep up, further messages wait. The gateway would refuse them otherwise. */
const maxPublishes = 50;

const roomOf = (index: number): string => `room/${index % chat.rooms}`;

/**
 * Each user is in one room. Returns the CPU time of a message with its deliveries and their median latency, in ms, and
 * the messages a second. A lower rate than `chat.perSecond` means that the machine was saturated.
 */
export async function measureChat(start: (sockets: number) => Promise<LiveServer>, quick: boolean) {
  await using resources = new AsyncDisposableStack();
  const server = resources.use(await start(chat.users));
  let latenciesMs: number[] = [];
  const users = { sockets: chat.users, topicsOf: (user: number) => [roomOf(user)] };
  await subscribeAll(server, resources, users, (_user, sentMs) => {
    latenciesMs.push(performance.now() - Number(sentMs));
  });

  const talk = async (seconds: number): Promise<number[]> => {
    latenciesMs = [];
    const [cpu, startMs] = [cpuOf(server), performance.now()];
    const count = seconds * chat.perSecond;
    const publishes: Promise<void>[] = [];
    const publish = async (index: number): Promise<void> => {
      await publishes[index - maxPublishes];
      await server.publish(roomOf(index), bodyWith(performance.now()));
    };
    await paced(count, chat.perSecond, (index) => (publishes[index] = publish(index)));
    const perSecond = (count * 1_000) / (performance.now() - startMs);
    const deliveries = (count * chat.users) / chat.rooms;
    await until('every user has the messages of its room', () => latenciesMs.length >= deliveries);
    return [(cpuOf(server) - cpu) / count / 1_000, median(latenciesMs), perSecond];
  };
  // Warms up the compilers.
  await talk(quick ? 6 : 24);
  return await talk(quick ? 4 : 8);
}
