import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { Members } from '../members/members.ts';
import { Pruning } from './pruning.ts';

test('a member that is back is no longer reported as unreachable, although pruning has not asked it yet', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const clock = new ManualClock();
  const [self, other] = ['self', 'other'].map((name) => ({ name, origin: new OriginLog(name).id }));
  const reachable = [];
  const membership = { self, records: () => [self, other], reachable: () => reachable, forgotten: () => [] };
  const replica = { membership, hasJoined: true, mayWrite: true };
  const parts = { store: log, views: log.views, replica, pruneAfterSeconds: 604_800 };
  const peer = { statusPoll: async () => ({ wallMs: clock.wallMs(), state: 'earlier-release' }) };
  const peerNamed = () => (reachable.length > 0 ? peer : undefined);
  const members = new Members({ ...parts, settings: { retention: [] }, forgetAfterMs: 3_600_000, clock, peerNamed });
  const pruning = new Pruning({ ...parts, members, comparison: { isReconciled: true } });
  await members.watch();
  await pruning.prune();
  assert.deepEqual(pruning.report().heldUpBy, [{ node: 'other', reason: 'unreachable' }]);
  reachable.push(other);
  await members.watch();
  assert.deepEqual(pruning.report().heldUpBy, []);
});
