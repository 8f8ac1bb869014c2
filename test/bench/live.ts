import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Benchmark } from './harness.ts';
import { crowd, crowdSize, measureCrowd } from './live/crowd.ts';
import { fanOutSockets, measureFanOut } from './live/fan-out.ts';
import { startGrapevine } from './live/grapevine.ts';
import type { StartLiveServer } from './live/live-server.ts';
import { startNchan } from './live/nchan.ts';
import { startSocketIo } from './live/socket-io.ts';
import { installRivals } from './rivals.ts';

const socketIo = 'socket.io';
const servers: readonly { name: string; detail: string; start: StartLiveServer }[] = [
  { name: 'grapevine', detail: 'gateway, BFFs and three nodes', start: startGrapevine },
  { name: socketIo, detail: 'stores nothing', start: startSocketIo },
  { name: 'Nchan', detail: 'checks no tokens, stores in memory', start: startNchan },
];
const parts = [measureFanOut, measureCrowd];

const toMany = `one message to ${fanOutSockets.toLocaleString('en-US')} WebSockets`;
const ofCrowd = `${crowd.sockets.toLocaleString('en-US')} WebSockets with ${crowd.topicsEach} subscriptions each`;

/** What subscribers cost. Every measurement starts its server again, because a process keeps the memory that it has used once. */
export const live: Benchmark = {
  name: 'live',
  title: 'subscribers with tokens of their own, messages of 200 B',
  figures: [
    {
      what: `${toMany}: CPU time of all processes per delivery`,
      unit: 'µs',
      better: 'lower',
      targets: [{ against: socketIo, must: 0.33, aim: 1 }],
    },
    { what: `${toMany}: median latency`, unit: 'ms', better: 'lower', targets: [] },
    {
      what: `${toMany}: memory per connection`,
      unit: 'KB',
      better: 'lower',
      targets: [{ against: socketIo, must: 0.4, aim: 1 }],
    },
    { what: `${ofCrowd}: served`, unit: 'subscriptions', better: 'higher', targets: [{ must: crowdSize }] },
    { what: `${ofCrowd}: memory per connection`, unit: 'KB', better: 'lower', targets: [] },
    {
      what: `${ofCrowd}: CPU time of a publish to another topic, compared with no subscribers`,
      unit: 'times',
      better: 'lower',
      targets: [{ must: 1.3, aim: 1.05 }],
    },
  ],
  rounds: 3,
  quickRounds: 1,
  prepare: async (quick) => {
    installRivals((line) => console.error(line));
    return {
      parts: parts.length,
      contenders: servers.map(({ name, detail, start }) => ({
        name,
        detail,
        run: async (part) => {
          await using folder = await temporaryFolder();
          return (await parts[part]?.((sockets) => start(folder.path, sockets), quick)) ?? [];
        },
      })),
    };
  },
};
