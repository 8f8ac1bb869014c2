import { type Benchmark, formatted } from './harness.ts';
import { liveContenders, nchan, ours, socketIo } from './live/contenders.ts';
import { crowd, crowdSize, measureCrowd } from './live/crowd.ts';

/** What subscribers cost while they wait. */
export const manySubscribers: Benchmark = {
  name: 'many-subscribers',
  title: `${formatted(crowd.sockets)} WebSockets with ${crowd.topicsEach} subscriptions each`,
  figures: [
    { what: 'served', unit: 'subscriptions', better: 'higher', targets: [{ must: crowdSize }] },
    { what: 'memory per connection', unit: 'KB', better: 'lower', targets: [] },
    {
      what: 'CPU time of a publish to another topic, compared with no subscribers',
      unit: 'times',
      better: 'lower',
      targets: [{ must: 1.3, aim: 1.05 }],
    },
  ],
  rounds: 3,
  quickRounds: 1,
  prepare: async (quick) => liveContenders([ours, socketIo, nchan], [measureCrowd], quick),
};
