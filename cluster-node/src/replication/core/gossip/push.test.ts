import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { draft } from '../commits/origin.fixture.ts';
import type { TestReplica } from '../replica.fixture.ts';
import { cluster, TestNetwork } from '../replica-network.fixture.ts';

/** Publishes at `author` and returns the types of all messages that follow from it, sorted. */
async function messagesOf(network: TestNetwork, author: TestReplica, bodyBytes: number, acks = 1): Promise<string[]> {
  network.delivered.length = 0;
  await author.step({ type: 'publish', orders: [{ ticket: 1, drafts: [draft(bodyBytes)], acks, timeoutMs: 1_000 }] });
  await network.deliver();
  return network.delivered.map(({ message }) => message.type).sort();
}

function sizesAt(network: TestNetwork, { signer }: TestReplica): number[] {
  return network.replicas.map(({ replica }) => replica.flushed.size(signer.origin));
}

describe('a publish in a small cluster', () => {
  it('takes one datagram to each peer, and one back that says that the message is on disk', async () => {
    const { network, replicas } = await cluster(2);
    const [author] = replicas;
    assert.ok(author !== undefined);
    for (let size = 1; size <= 3; size++) {
      assert.deepEqual(await messagesOf(network, author, 100, 2), ['nudge', 'push']);
      assert.deepEqual(sizesAt(network, author), [size, size]);
      await network.pass(10);
    }
  });

  it('is acknowledged together with later ones if it does not wait for that', async () => {
    const { network, replicas } = await cluster(2);
    const [author, peer] = replicas;
    assert.ok(author !== undefined && peer !== undefined);
    for (let size = 1; size <= 3; size++) {
      assert.deepEqual(await messagesOf(network, author, 100), ['push']);
      await network.pass(10);
    }
    await network.pass(50);
    assert.equal(author.replica.heldBy(peer.signer.origin), 3);
  });

  it('takes a pull if pushes are off, even when the nudge is lost', async () => {
    const network = new TestNetwork();
    const author = await network.start({ index: 1, changes: { pushes: false } });
    await network.start({ index: 2 });
    await network.pass(2_000);
    assert.ok(!(await messagesOf(network, author, 100)).includes('push'));
    assert.deepEqual(sizesAt(network, author), [1, 1]);
    network.loses = ({ type }) => type === 'nudge';
    await messagesOf(network, author, 100);
    assert.deepEqual(sizesAt(network, author), [2, 1]);
    await network.pass(1_000);
    assert.deepEqual(sizesAt(network, author), [2, 2]);
  });

  it('takes a pull if the message does not fit into a datagram', async () => {
    const { network, replicas } = await cluster(2);
    const [author] = replicas;
    assert.ok(author !== undefined);
    assert.ok(!(await messagesOf(network, author, 2_000)).includes('push'));
    assert.deepEqual(sizesAt(network, author), [1, 1]);
  });

  it('reaches all peers once, and again only if pushes are lost', async () => {
    const { network, replicas } = await cluster(3);
    const publishes = 100;
    const publishAll = async (): Promise<void> => {
      for (let i = 0; i < publishes; i++) {
        for (const author of replicas) {
          await author.publish(draft(100));
          await network.deliver();
          await network.pass(10);
        }
      }
      await network.pass(1_000);
    };
    const copies = (): number => replicas.reduce((sum, { replica }) => sum + replica.counts.segmentsKnown, 0);
    await publishAll();
    assert.equal(copies(), 0);

    let pushes = 0;
    network.loses = (message) => message.type === 'push' && ++pushes % 10 === 0;
    await publishAll();
    assert.ok(pushes > publishes);
    for (const author of replicas) assert.deepEqual(new Set(sizesAt(network, author)), new Set([2 * publishes]));
    assert.ok(copies() <= pushes / 5, `${copies()} segments arrived twice, and ${pushes / 10} pushes were lost`);
  });
});
