import type { Fault } from './fault.ts';

export const wrongVoters: Fault = {
  fits: ({ nodes }) => nodes >= 3,
  isAlone: true,
  isReported: true,
  async occur({ node, last }) {
    const { queues } = node.config.node;
    await node.restartWith({ queues: { ...queues, voters: [node.name] } });
    await last(`${node.name} has only itself as a voter`);
    await node.restartWith({ queues });
  },
};

/** The node starts with a rule by which everything expires at once, and later with the right rules again. */
export const wrongRule: Fault = {
  fits: ({ nodes }) => nodes >= 3,
  isForSuspect: true,
  isReported: true,
  async occur({ world, node, last }) {
    using _harm = world.excuses.begin('wrong rule');
    const { retention } = node.config.node;
    await node.restartWith({ retention: [{ topics: '*', maxAgeSeconds: 2 }] });
    await last(`${node.name} has a wrong retention rule`);
    await node.restartWith({ retention });
  },
};
