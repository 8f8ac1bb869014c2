import assert from 'node:assert/strict';
import { it } from 'node:test';
import { everyOrigin, type NodeMessage, type PullRequest } from '../../../network/wire/messages.ts';
import { draft, TestOrigin } from '../commits/origin.fixture.ts';
import type { ReplicaEffect } from '../events.ts';
import { record } from '../members/member.fixture.ts';
import { TestReplica } from '../replica.fixture.ts';
import { TestNetwork } from '../replica-network.fixture.ts';

it('does not respond to a node about its own log while more of that log is on its way to disk', async () => {
  const author = new TestOrigin(5);
  const { origin } = author.signer;
  const self = record(5, { origin });
  const { segment } = author.segment(3);
  const node = await TestReplica.start({ index: 1 });
  const now = { wallMs: 1_700_000_000_000, monotonicMs: node.nowMs };
  const tell = (message: NodeMessage): ReplicaEffect[] =>
    node.replica.step({ type: 'message', sender: origin, message }, now);
  const ask = (range: PullRequest['range'], size: number): ReplicaEffect[] => {
    const vector = [{ origin, size }];
    const root = new Uint8Array(32);
    return tell({ type: 'pull-request', requestId: 1, budget: 0, range, vector, root, partials: [], members: [self] });
  };
  const answersIn = (effects: readonly ReplicaEffect[]): NodeMessage[] =>
    effects.flatMap((effect) =>
      effect.type === 'send' && effect.message.type === 'pull-response' ? [effect.message] : [],
    );
  const ownLog = { from: origin, to: origin };
  const pull = ask(everyOrigin, 3).find(
    (effect) => effect.type === 'send' && effect.message.type === 'pull-request' && effect.message.budget > 0,
  );
  assert.ok(pull?.type === 'send' && pull.message.type === 'pull-request');
  const { requestId } = pull.message;
  const pieces = [{ kind: 'segment', bytes: segment.bytes } as const];
  const effects = tell({
    type: 'pull-response',
    requestId,
    index: 0,
    count: 1,
    more: false,
    vector: [],
    pieces,
    members: [],
  });
  const commit = effects.find(({ type }) => type === 'commit');
  assert.ok(commit?.type === 'commit', 'the segment is being written');

  // Like a node after its backup was restored.
  assert.deepEqual(answersIn(ask(ownLog, 0)), []);
  assert.equal(answersIn(ask(everyOrigin, 0)).length, 1, 'other requests get a response');
  node.replica.step({ type: 'committed', commitId: commit.commitId }, now);
  const [answer] = answersIn(ask(ownLog, 0));
  assert.deepEqual(answer?.type === 'pull-response' && answer.vector, [{ origin, size: 3 }]);
});

it('opens no stream once it leaves, because nothing would close it', async () => {
  for (const leaves of [false, true]) {
    const network = new TestNetwork();
    const peer = await network.start({ index: 1 });
    const node = await network.start({ index: 2, changes: { catchUpBytes: 16_384 } });
    await peer.publish(draft());
    await network.pass(1_000);
    if (leaves) await node.step({ type: 'leave' });
    const { origin } = peer.signer;
    const message = { type: 'nudge', heads: [{ origin, size: 1_000 }] } as const;
    const effects = await node.step({ type: 'message', sender: origin, message });
    assert.equal(
      effects.some(({ type }) => type === 'catch-up'),
      !leaves,
    );
  }
});

it('does not pull entries of its own log again while it writes them to disk', async () => {
  const { segment } = new TestOrigin(1).segment(3);
  const node = await TestReplica.start({ index: 1 });
  assert.equal(segment.origin, node.signer.origin);
  const peer = record(2);
  const now = { wallMs: 1_700_000_000_000, monotonicMs: node.nowMs };
  const pullsAfter = (response) => {
    const about = { vector: [{ origin: segment.origin, size: 3 }], members: [peer] };
    const message = { type: 'pull-response', index: 0, count: 1, more: false, ...about, ...response };
    const effects = node.replica.step({ type: 'message', sender: peer.origin, message }, now);
    return effects.filter((effect) => effect.type === 'send' && effect.message.budget > 0);
  };
  const [{ message: pull }] = pullsAfter({ requestId: 0, pieces: [] });
  const pieces = [{ kind: 'segment', bytes: segment.bytes }];
  assert.deepEqual(pullsAfter({ requestId: pull.requestId, pieces }), []);
  assert.deepEqual(pullsAfter({ requestId: 0, pieces: [] }), []);
});

it('throws instead of advertising entries that are on their way to disk', async () => {
  const { replica } = await TestReplica.start({ index: 1, seeds: [record(2).udp] });
  const at = (monotonicMs: number) => ({ wallMs: 1_700_000_000_000, monotonicMs });
  for (const ms of [0, 1_000, 2_000]) replica.step({ type: 'wake' }, at(ms));
  const orders = [{ ticket: 1, drafts: [draft()], acks: 1, timeoutMs: 0 }];
  const commit = replica.step({ type: 'publish', orders }, at(2_000)).find(({ type }) => type === 'commit');
  assert.ok(replica.step({ type: 'wake' }, at(2_500)).some(({ type }) => type === 'send'));
  replica.flushed.apply(commit.segments);
  assert.throws(() => replica.step({ type: 'wake' }, at(3_000)), /R1: .* only flushed entries/);
});

it('does not write after the timeout if any message has reported more of its own log', async () => {
  for (const type of ['nudge', 'pull-response'] as const) {
    const peer = record(2);
    const node = await TestReplica.start({ index: 1, seeds: [peer.udp] });
    const sizes = [{ origin: node.signer.origin, size: 3 }];
    const response = { requestId: 0, index: 0, count: 1, more: false, vector: [], pieces: [], members: [peer] };
    await node.step({ type: 'message', sender: peer.origin, message: { type: 'pull-response', ...response } });
    const message = type === 'nudge' ? { type, heads: sizes } : { type, ...response, vector: sizes };
    await node.step({ type: 'message', sender: peer.origin, message });
    await node.pass(3_000);
    assert.equal(node.replica.mayWrite, false, type);
  }
});
