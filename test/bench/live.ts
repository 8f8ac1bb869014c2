import { type Benchmark, formatted } from './harness.ts';
import { chat, measureChat } from './live/chat.ts';
import { liveContenders, ours, release, socketIo } from './live/contenders.ts';
import { fanOutSockets, measureFanOut } from './live/fan-out.ts';

const toMany = `one message to ${formatted(fanOutSockets)} WebSockets`;
const inChat = `${formatted(chat.users)} users in ${chat.rooms} rooms, ${chat.perSecond} messages a second`;

/** What deliveries and connections cost. */
export const live: Benchmark = {
  name: 'live',
  title: 'subscribers with tokens of their own, messages of 200 B',
  figures: [
    {
      what: `${toMany}: CPU time of all processes per delivery`,
      unit: 'µs',
      better: 'lower',
      targets: [{ against: release.name, must: 1.6, aim: 4 }],
    },
    { what: `${toMany}: median latency`, unit: 'ms', better: 'lower', targets: [] },
    {
      what: `${toMany}: memory per connection`,
      unit: 'KB',
      better: 'lower',
      targets: [{ against: socketIo.name, must: 0.6, aim: 1 }],
    },
    {
      what: `${inChat}: CPU time of all processes per message`,
      unit: 'ms',
      better: 'lower',
      targets: [{ against: release.name, must: 1.5, aim: 3 }],
    },
    { what: `${inChat}: median latency`, unit: 'ms', better: 'lower', targets: [] },
    { what: `${inChat}: rate reached`, unit: 'messages/s', better: 'higher', targets: [], isDetail: true },
  ],
  rounds: 3,
  quickRounds: 1,
  prepare: async (quick) => liveContenders([ours, release, socketIo], [measureFanOut, measureChat], quick),
};
