import assert from 'node:assert/strict';
import { it } from 'node:test';
import { usualSettings } from './plan/plan.ts';
import { World } from './world.ts';

const publishEveryMs = 100;
/** So much that no stream comes to the help of the datagrams. */
const catchUpBytes = 4 * 1024 * 1024;

for (const delayMs of [1_000, 1_500, 2_500]) {
  it(`the others go on copying from a node whose datagrams suddenly take ${delayMs} ms`, async () => {
    const world = new WorldWithoutClients({ ...usualSettings, seed: 1, nodes: 3, disk: 'light', catchUpBytes });
    for (const node of world.nodes) node.start();
    while (await world.step(2_000));
    const [writer, ...others] = world.nodes;
    const sizeAt = ({ replica }) => replica.flushed.size(writer.signer.origin);
    const publishFor = async (ms: number) => {
      for (let count = 0; count < ms / publishEveryMs; count++) {
        const draft = { topic: 'news', author: 'ann', contentType: 'text/plain', headers: {}, body: new Uint8Array(9) };
        writer.process.submit([{ ticket: 1, drafts: [draft], acks: 1, timeoutMs: 0 }]);
        const untilMs = world.nowMs() + publishEveryMs;
        while (await world.step(untilMs));
      }
    };
    await publishFor(3_000);
    world.network.delay({ from: writer.index, delayMs });
    await publishFor(5_000);
    const written = sizeAt(writer);
    await publishFor(10_000);
    for (const node of others) assert.ok(sizeAt(node) >= written, `${sizeAt(node)} of ${written} entries are copied`);
  });
}

/** Does not check effects, because no simulated client has made the publishes. */
class WorldWithoutClients extends World {
  override observe(): void {}
}
