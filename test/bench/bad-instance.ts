/** What callers lose when an instance of a service goes bad although its health check passes. */
import { once } from 'node:events';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Balancer, balancers } from './bad-instance/balancers.ts';
import { type Call, Callers } from './bad-instance/callers.ts';
import { type Case, faults, twiceAsSlow } from './bad-instance/cases.ts';
import { Service } from './bad-instance/service.ts';
import type { Benchmark, Figure, Setting } from './harness.ts';
import { simultaneous } from './proxies/simultaneous.ts';

const settings = {
  seconds: { text: 'how long the fault lasts', usual: 40, min: 1, max: 600 },
  'failing-share': { text: 'of the calls, at the instance that fails partly', usual: 0.6, min: 0.01, max: 1 },
  callers: { text: 'principals that take turns', usual: 5, min: 1, max: 1_000, isWhole: true },
  // One process sends and serves the calls of all cases and proxies.
  rate: { text: 'calls a second in each case', usual: 12, min: 1, max: 100 },
  'recovery-seconds': { text: 'from the end of the fault until the shares are counted', usual: 60, min: 0, max: 600 },
} satisfies Record<string, Setting>;

type Values = (name: keyof typeof settings) => number;

/** Of the warm-up, and again of the calls that show that nothing is lost without a fault. */
const soundSeconds = 3;
const maxSoundLossPercent = 5;
/** For how long the shares of recovered instances are counted. */
const shareSeconds = 10;

export const badInstance = benchmarkWith({});

function benchmarkWith(given: Readonly<Record<string, number>>): Benchmark {
  const value: Values = (name) => given[name] ?? settings[name].usual;
  const shareFigure = (what: string, must: number, aim: number): Figure => {
    return { what, unit: '% of an even share', better: 'higher', targets: [{ must, aim }] };
  };
  return {
    name: 'bad-instance',
    title: `instances go bad for ${value('seconds')} s, ${value('callers')} callers, ${value('rate')} calls a second`,
    figures: [
      ...faults(value('failing-share')).map(({ what, target }): Figure => {
        return { what: `${what}: calls that fail or take over 1 s`, unit: '%', better: 'lower', targets: [target] };
      }),
      // With about a hundred calls, the lowest of several random shares is well below an even one.
      shareFigure(`the fewest calls at an instance ${value('recovery-seconds')} s after its recovery`, 60, 80),
      // In proportion to its speed, it would get two thirds of an even share.
      shareFigure('calls at a sound instance that is twice as slow', 50, 65),
    ],
    rounds: 3,
    quickRounds: 1,
    settings,
    withSettings: benchmarkWith,
    prepare: async () => ({ contenders: simultaneous(balancers, (balancer) => figuresOf(balancer, value)) }),
  };
}

/** Runs all cases at once through a new process of the proxy, which remembers no earlier fault. */
async function figuresOf(balancer: Balancer, value: Values): Promise<number[]> {
  await using opened = new AsyncDisposableStack();
  const directory = opened.use(await temporaryFolder()).path;
  const start = async (one: Case): Promise<Service> => opened.use(await Service.start(one));
  const faulty = await Promise.all(faults(value('failing-share')).map(start));
  const slower = await start(twiceAsSlow);
  const { port, child } = await balancer.start([...faulty, slower], directory);
  const ended = once(child, 'exit');
  opened.defer(async () => void (child.kill('SIGKILL') && (await ended)));
  const callers = opened.use(new Callers(port, value('callers'), value('rate')));

  const runCase = async (service: Service) => {
    await Promise.all(await callers.send(service, soundSeconds));
    const soundLoss = lostPercent(await Promise.all(await callers.send(service, soundSeconds)));
    if (soundLoss > maxSoundLossPercent) throw new Error(`${balancer.name} loses ${soundLoss} % without a fault.`);
    service.isBad = true;
    const during = await callers.send(service, value('seconds'));
    service.isBad = false;
    const recovering = await callers.send(service, value('recovery-seconds') + shareSeconds);
    const after = recovering.slice(-shareSeconds * value('rate'));
    return { service, during: await Promise.all(during), after: await Promise.all(after) };
  };
  const [ofSlower, ofFaulty] = await Promise.all([runCase(slower), Promise.all(faulty.map(runCase))]);
  return [
    ...ofFaulty.map(({ during }) => lostPercent(during)),
    Math.min(...ofFaulty.map(({ service, after }) => lowestShare(service, after))),
    lowestShare(slower, ofSlower.during),
  ];
}

function lostPercent(calls: readonly Call[]): number {
  return (100 * calls.filter(({ isLost }) => isLost).length) / calls.length;
}

/** The fewest calls that an instance other than the first has served, as a percentage of an even share. */
function lowestShare({ addresses }: Service, calls: readonly Call[]): number {
  const served = addresses.map((_, number) => calls.filter(({ instance }) => instance === number).length);
  return (100 * Math.min(...served.slice(1)) * addresses.length) / calls.length;
}
