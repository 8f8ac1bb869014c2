import { setTimeout as delay } from 'node:timers/promises';
import { until } from '../../fixtures/until.ts';
import { median } from '../harness.ts';
import { bodyWith, cpuOf, kilobytesOf, type LiveServer, paced, subscribeAll } from './live-server.ts';

export const fanOutSockets = 2_000;
const topic = 'room/0';
const publishesPerSecond = 5;
/** Time for a server to finish its start, or the start of subscriptions, in milliseconds. */
const settleMs = 2_000;

/** Returns the CPU time of a delivery in µs, its median latency in ms, and the memory of a connection in KB. */
export async function measureFanOut(start: (sockets: number) => Promise<LiveServer>, quick: boolean) {
  await using resources = new AsyncDisposableStack();
  const server = resources.use(await start(fanOutSockets));
  await delay(settleMs);
  const idleKilobytes = kilobytesOf(server);
  let latenciesMs: number[] = [];
  await subscribeAll(server, resources, { sockets: fanOutSockets, topicsOf: () => [topic] }, (_user, sentMs) => {
    latenciesMs.push(performance.now() - Number(sentMs));
  });
  await delay(settleMs);
  const kilobytes = (kilobytesOf(server) - idleKilobytes) / fanOutSockets;

  const deliver = async (seconds: number): Promise<number> => {
    latenciesMs = [];
    const cpu = cpuOf(server);
    const count = seconds * publishesPerSecond;
    await paced(count, publishesPerSecond, () => server.publish(topic, bodyWith(performance.now())));
    await until('every subscriber has every message', () => latenciesMs.length >= count * fanOutSockets);
    return (cpuOf(server) - cpu) / latenciesMs.length;
  };
  // Warms up the compilers.
  await deliver(quick ? 3 : 6);
  const microseconds = await deliver(quick ? 4 : 10);
  return [microseconds, median(latenciesMs), kilobytes];
}
