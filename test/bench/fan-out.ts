import { type Benchmark, formatted } from './harness.ts';
import { liveContenders, ours, released, socketIo } from './live/contenders.ts';
import { fanOutSockets, measureFanOut } from './live/fan-out.ts';

const release = released('0.7.0');

/** What deliveries and connections cost. */
export const fanOut: Benchmark = {
  name: 'fan-out',
  title: `one message of 200 B to ${formatted(fanOutSockets)} WebSockets with tokens of their own`,
  figures: [
    {
      what: 'CPU time of all processes per delivery',
      unit: 'µs',
      better: 'lower',
      targets: [{ against: release.name, must: 0.9, aim: 1 }],
    },
    { what: 'median latency', unit: 'ms', better: 'lower', targets: [] },
    {
      what: 'memory per connection',
      unit: 'KB',
      better: 'lower',
      targets: [{ against: socketIo.name, must: 0.6, aim: 1 }],
    },
  ],
  rounds: 3,
  quickRounds: 1,
  prepare: async (quick) => liveContenders([ours, release, socketIo], [measureFanOut], quick),
};
