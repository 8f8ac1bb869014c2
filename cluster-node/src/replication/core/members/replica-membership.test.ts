import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { everyOrigin, type PullRequest } from '../../../network/wire/messages.ts';
import type { VersionRange } from '../../../network/wire/version.ts';
import { draft } from '../commits/origin.fixture.ts';
import type { TestReplica } from '../replica.fixture.ts';
import { cluster, TestNetwork } from '../replica-network.fixture.ts';

const emptyRequest: PullRequest = {
  type: 'pull-request',
  requestId: 1,
  budget: 0,
  range: everyOrigin,
  vector: [],
  root: new Uint8Array(32),
  partials: [],
  members: [],
};

const stateOf = (replica: TestReplica, name: string): string | undefined =>
  replica.replica.members().find((member) => member.name === name)?.state;

describe('a process that a later one has replaced', () => {
  /**
   * Starts a copy of `original` at another address, as from a copied data directory. Peers then refuse datagrams of the
   * original.
   */
  async function copyOf(network: TestNetwork, original: TestReplica): Promise<TestReplica> {
    const copy = await network.start({
      index: 1,
      seeds: network.replicas.slice(1, 2).map(({ self }) => self.udp),
      self: { bootEpoch: 2_000, udp: { host: '127.0.0.1', port: 7_301 } },
    });
    assert.equal(copy.signer.origin, original.signer.origin);
    return copy;
  }

  it('learns of it after it was suspended, and writes nothing more, not even accepted publishes', async () => {
    const { network, replicas } = await cluster(3);
    const [original] = replicas;
    assert.ok(original !== undefined);
    network.stopped.add(original);
    await copyOf(network, original);
    await network.pass(5_000);
    network.stopped.delete(original);
    // It reads publishes that arrived while it was suspended before messages of its peers.
    const effects = await original.publish(draft());
    assert.deepEqual(
      effects.filter(({ type }) => type === 'commit' || type === 'settled'),
      [],
    );
    await network.pass(5_000);
    assert.notEqual(original.replica.membership.superseded, undefined);
    assert.equal(original.replica.mayWrite, false);
    assert.equal(original.replica.flushed.size(original.signer.origin), 0);
    const [refused] = (await original.publish(draft())).filter(({ type }) => type === 'rejected');
    assert.match(JSON.stringify(refused), /superseded.*a process that started later/);
  });

  it('does not rely on older messages of its peers that waited in its socket', async () => {
    const { network, replicas } = await cluster(3);
    const [original, ...others] = replicas;
    assert.ok(original !== undefined);
    network.stopped.add(original);
    await network.pass(5_000);
    await original.publish(draft());
    for (const other of others) {
      const message = { ...emptyRequest, members: [other.self] };
      await original.step({ type: 'message', sender: other.signer.origin, message });
    }
    assert.equal(original.replica.mayWrite, false);
    assert.equal(original.replica.flushed.size(original.signer.origin), 0);
  });

  it('rejects the publishes in its queue', async () => {
    const { network, replicas } = await cluster(2);
    const [original] = replicas;
    assert.ok(original !== undefined);
    network.stopped.add(original);
    await network.pass(5_000);
    network.stopped.delete(original);
    await original.publish(draft());
    assert.ok(original.replica.queueBytes > 0);
    const later = { ...original.self, bootEpoch: 2_000 };
    const pull = original.sent.find(({ message }) => message.type === 'pull-request')?.message;
    assert.ok(pull?.type === 'pull-request');
    const sender = replicas[1]?.signer.origin ?? '';
    const effects = await original.step({ type: 'message', sender, message: { ...pull, members: [later] } });
    assert.ok(effects.some((effect) => effect.type === 'rejected' && effect.why === 'superseded'));
    assert.ok(effects.some((effect) => effect.type === 'notice' && effect.notice.kind === 'superseded'));
  });
});

describe('a process that was suspended', () => {
  it('writes again as soon as its peers have responded, and loses nothing', async () => {
    const { network, replicas } = await cluster(3);
    const [sleeper] = replicas;
    assert.ok(sleeper?.replica.mayWrite);
    network.stopped.add(sleeper);
    await network.pass(5_000);
    network.stopped.delete(sleeper);
    await sleeper.publish(draft());
    assert.equal(sleeper.replica.flushed.size(sleeper.signer.origin), 0);
    await network.pass(1_000);
    assert.equal(sleeper.replica.flushed.size(sleeper.signer.origin), 1);
    assert.ok(replicas.every((replica) => stateOf(replica, 'node-1') === 'alive'));
  });

  it('suspects no members because of it', async () => {
    const { network, replicas } = await cluster(4);
    const [sleeper] = replicas;
    assert.ok(sleeper !== undefined);
    network.stopped.add(sleeper);
    await network.pass(60_000);
    network.stopped.delete(sleeper);
    await network.pass(1_000);
    assert.equal(sleeper.replica.membership.counts.suspected, 0);
  });
});

describe('a member that is cut off and returns', () => {
  it('is dead for the others until it returns; afterwards, no member is dead', async () => {
    const { network, replicas } = await cluster(5);
    const [lonely, ...others] = replicas;
    assert.ok(lonely !== undefined);
    network.stopped.add(lonely);
    await network.pass(20_000);
    for (const other of others) assert.equal(stateOf(other, 'node-1'), 'dead');
    network.stopped.delete(lonely);
    await network.pass(3_000);
    for (const replica of replicas) {
      assert.ok(
        replica.replica.members().every(({ state }) => state === 'alive'),
        JSON.stringify(replica.replica.members().map(({ name, state }) => [name, state])),
      );
    }
  });
});

describe('a member that an operator tells the cluster to forget', () => {
  it('is gone from all lists, the others know what only it had, and it loses nothing when it returns', async () => {
    const { network, replicas } = await cluster(3);
    const [lost, ...others] = replicas;
    assert.ok(lost !== undefined);
    const { origin } = lost.signer;
    // The other nodes learn that there is an entry. It does not fit into a datagram, and the node stops before they can
    // fetch it.
    await lost.publish(draft(2_000));
    network.stopped.add(lost);
    await network.pass(20_000);
    for (const { replica } of others) assert.deepEqual([...replica.undeliveredBy(origin)], [[origin, 1]]);
    await others[0]?.step({ type: 'forget', name: 'node-1' });
    await network.pass(1_000);
    for (const other of others) assert.equal(stateOf(other, 'node-1'), undefined);
    network.stopped.delete(lost);
    await network.pass(3_000);
    for (const other of others) {
      assert.equal(stateOf(other, 'node-1'), 'alive');
      assert.equal(other.replica.flushed.size(origin), 1);
    }
  });
});

describe('a member that leaves', () => {
  it('announces it often enough despite lost datagrams, and all members see it as left', async () => {
    for (const count of [2, 5]) {
      const { network, replicas } = await cluster(count);
      const [leaver, ...others] = replicas;
      assert.ok(leaver !== undefined);
      leaver.effects.length = 0;
      await leaver.step({ type: 'leave' });
      assert.ok(leaver.sent.length >= 8, `${leaver.sent.length} goodbyes`);
      await network.deliver();
      network.stopped.add(leaver);
      await network.pass(30_000);
      for (const other of others) assert.equal(stateOf(other, 'node-1'), 'left');
    }
  });
});

describe('a node that will not write any more', () => {
  const rejections = (effects) => effects.filter(({ type }) => type === 'rejected').map(({ reason }) => reason);

  it('rejects what arrives after it has retired its origin, because its stop waits for each publish', async () => {
    const [node] = (await cluster(1)).replicas;
    await node.step({ type: 'retire', reason: 'its log forked' });
    assert.deepEqual(rejections(await node.publish(draft())), ['its log forked']);
  });

  it('rejects what waits for its peers after a suspension, if it stops', async () => {
    const { network, replicas } = await cluster(2);
    const [node] = replicas;
    network.stopped.add(node);
    await network.pass(5_000);
    assert.deepEqual(rejections(await node.publish(draft())), []);
    assert.deepEqual(rejections(await node.step({ type: 'leave' })), ['it is stopping']);
  });
});

describe('versions', () => {
  const versions = (lowest: number, highest: number): { self: { versions: VersionRange } } => ({
    self: { versions: { lowest, highest } },
  });

  it('members use the highest common version, although they first have to learn what others support', async () => {
    const network = new TestNetwork();
    await network.start({ index: 1, ...versions(1, 2) });
    await network.start({ index: 2, ...versions(2, 3) });
    await network.pass(3_000);
    network.delivered.length = 0;
    await network.pass(2_000);
    assert.ok(network.delivered.length > 0);
    assert.deepEqual(new Set(network.delivered.map(({ version }) => version)), new Set([2]));
    for (const { replica } of network.replicas) assert.equal(replica.members().length, 2);
  });

  it('in a rolling upgrade, old and new nodes replicate through those that support both versions', async () => {
    const network = new TestNetwork();
    const both = await network.start({ index: 1, ...versions(1, 2) });
    const old = await network.start({ index: 2, ...versions(1, 1) });
    const next = await network.start({ index: 3, ...versions(2, 2) });
    await network.pass(5_000);
    await old.publish(draft());
    await next.publish(draft());
    await network.pass(5_000);
    for (const { replica } of [both, old, next]) {
      assert.equal(replica.flushed.size(old.signer.origin), 1);
      assert.equal(replica.flushed.size(next.signer.origin), 1);
    }
    assert.equal(old.replica.members().length, 3, 'it lists the incompatible member');
    network.delivered.length = 0;
    await network.pass(5_000);
    const wrong = network.delivered.filter(({ to, version }) => {
      const { lowest, highest } = to.self.versions;
      return version < lowest || version > highest;
    });
    assert.deepEqual(wrong, []);
  });

  it('nodes without a common version are visible to each other, but do not respond', async () => {
    const network = new TestNetwork();
    const old = await network.start({ index: 1, ...versions(1, 1) });
    const next = await network.start({ index: 2, ...versions(2, 3) });
    await network.pass(5_000);
    const [seen] = old.replica.incompatible(old.nowMs);
    assert.equal(seen?.origin, next.signer.origin);
    assert.ok(seen.version === 2 || seen.version === 3);
    assert.equal(old.replica.members().length, 1);
    assert.deepEqual(
      network.delivered.filter(({ to }) => to === next),
      [],
    );
  });
});

describe('a node whose peer responds only after the request was repeated', () => {
  it('writes again with that response after a suspension', async () => {
    const { network, replicas } = await cluster(2);
    const [sleeper] = replicas;
    network.stopped.add(sleeper);
    await network.pass(5_000);
    network.delayMs = 250;
    network.stopped.delete(sleeper);
    await network.pass(100);
    assert.equal(sleeper.replica.mayWrite, false);
    await network.pass(1_000);
    assert.equal(sleeper.replica.mayWrite, true);
  });

  it('finds out which member the name of a seed leads to', async () => {
    const network = new TestNetwork();
    network.delayMs = 250;
    const first = await network.start({ index: 1 });
    const second = await network.start({ index: 2, seeds: [{ ...first.self.udp, host: 'node-1.example' }] });
    await network.pass(2_000);
    await second.pass(1_000);
    assert.deepEqual(new Set(second.sent.map(({ to }) => to.host)), new Set(['127.0.0.1']));
  });
});

it("a seed that is another name of the node's own address does not count as a member that is cut off", async () => {
  const node = await new TestNetwork().start({ index: 1, seeds: [{ host: 'node-1.example', port: 7_201 }] });
  const areKeysSettled = async (idempotencyKey: string) =>
    (await node.publish({ ...draft(), idempotencyKey })).find(({ type }) => type === 'settled').keysSettled;
  await node.pass(3_000);
  assert.equal(await areKeysSettled('a'), false);
  await node.step({ type: 'own-request', requestId: node.sent.at(-1).message.requestId });
  assert.equal(await areKeysSettled('b'), true);
  node.effects.length = 0;
  await node.pass(1_000);
  assert.ok(node.sent.length > 0, 'it is still asked, because the name may have other addresses too');
});

it('the old name of a node that crashed and started under a new one does not stay alive', async () => {
  const { network, replicas } = await cluster(3);
  const [first, second, old] = replicas;
  network.stopped.add(old);
  await network.start({ index: 3, self: { name: 'renamed', bootEpoch: 2_000 } });
  await network.pass(15_000);
  for (const other of [first, second]) {
    assert.deepEqual([stateOf(other, 'node-3'), stateOf(other, 'renamed')], ['dead', 'alive']);
  }
});

it('members learn of each other although two records exceed their share of a datagram', async () => {
  const network = new TestNetwork();
  for (const index of [1, 2, 3]) {
    const address = { host: `node-${index}.nodes.grapevine.svc.cluster.local`, port: 7_200 + index };
    await network.start({ index, changes: { maxDatagramBytes: 576 }, self: { udp: address, http: address } });
  }
  await network.pass(3_000);
  for (const { replica } of network.replicas) assert.equal(replica.members().length, 3);
});
