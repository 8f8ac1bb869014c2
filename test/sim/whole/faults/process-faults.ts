import type { Fault } from './fault.ts';

export const kill: Fault = {
  isReported: true,
  async occur({ node, last }) {
    node.kill();
    await last(`${node.name} is killed`);
    node.start();
  },
};

export const restart: Fault = {
  async occur({ world, node }) {
    world.story.note('fault', `${node.name} is restarted`);
    await node.stop();
    node.start();
  },
};

export const powerCut: Fault = {
  async occur({ world, last }) {
    using _affliction = world.health.afflict();
    for (const node of world.nodes) node.kill();
    await last('all nodes are killed');
    await Promise.all(
      world.nodes.map((node) => world.time.sleep(3_000 * world.random.float()).then(() => node.start())),
    );
  },
};

export const freeze: Fault = {
  isReported: true,
  async occur({ node: { name, process }, last }) {
    process?.freeze();
    await last(`${name} is frozen`);
    process?.thaw();
  },
};
