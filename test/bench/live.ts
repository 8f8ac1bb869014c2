import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Benchmark, formatted } from './harness.ts';
import { chat, measureChat } from './live/chat.ts';
import { lingering, liveContenders, ours, released, socketIo, withNats, withRedis } from './live/contenders.ts';
import { findSyncMethod, syncNeeds } from './live/sync-method.ts';

const release = released('0.7.0');

/** What a chat costs, beside products that also flush three copies of each message. */
export const live: Benchmark = {
  name: 'live',
  title: `a chat of ${formatted(chat.users)} users in ${chat.rooms} rooms, ${chat.perSecond} messages of 200 B a second`,
  figures: [
    {
      what: 'CPU time of all processes per message',
      unit: 'ms',
      better: 'lower',
      targets: [{ against: release.name, must: 0.9, aim: 1 }],
    },
    { what: 'median latency', unit: 'ms', better: 'lower', targets: [] },
    { what: 'rate reached', unit: 'messages/s', better: 'higher', targets: [], isDetail: true },
  ],
  rounds: 3,
  quickRounds: 1,
  prepare: async (quick) => {
    await using directory = await temporaryFolder();
    const method = findSyncMethod(directory.path);
    if (method === undefined) console.error(`live: NATS is left out, because it needs ${syncNeeds}.`);
    const nats = method === undefined ? [] : [withNats(method)];
    return liveContenders([ours, lingering, release, ...nats, withRedis, socketIo], [measureChat], quick);
  },
};
