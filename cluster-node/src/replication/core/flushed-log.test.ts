import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { nodeRoot } from '@grapevine/shared/log/node-root.fixture.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { closingRecord } from '../../closed-logs/closing-record.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { emptyLog, TestOrigin } from './commits/origin.fixture.ts';
import { FlushedLog } from './flushed-log.ts';

it('has the root of everything flushed, regardless of the order in which logs grow', () => {
  const origins = Array.from({ length: 5 }, (_, seed) => new TestOrigin(seed));
  const flushed = new FlushedLog(nodeTreeHash, [], emptyLog.closedLogs);
  const heads = new Map<string, SignedHead>();
  // Also read the roots in between, which test the cached hashes.
  for (const index of [3, 0, 3, 4, 1, 1, 0, 2, 4, 3]) {
    const segment = origins[index]?.segment();
    if (segment === undefined) continue;
    const { head } = segment.segment;
    flushed.apply([segment]);
    assert.equal(flushed.size(head.origin), head.size);
    heads.set(head.origin, head);
    assert.deepEqual(flushed.root(), nodeRoot(nodeTreeHash, heads.values()));
  }
  assert.deepEqual(new FlushedLog(nodeTreeHash, flushed.heads(), emptyLog.closedLogs).root(), flushed.root());
});

it('has the right root after a log was replaced or removed', () => {
  const [one, other] = [new TestOrigin(1).segment(3), new TestOrigin(2)];
  const [before, after] = [other.segment(2), new TestOrigin(2).segment(1)];
  const flushed = new FlushedLog(nodeTreeHash, [], emptyLog.closedLogs);
  flushed.apply([one, before]);
  const { origin } = before.segment;
  for (const head of [after.segment.head, undefined, before.segment.head]) {
    flushed.root();
    flushed.replace(origin, head);
    const heads = [one.segment.head, ...(head === undefined ? [] : [head])];
    assert.deepEqual(flushed.root(), nodeRoot(nodeTreeHash, heads));
    assert.equal(flushed.size(origin), head?.size ?? 0);
    assert.equal(flushed.vector.has(origin), head !== undefined);
  }
});

it('compares vectors that name closed logs together as if they named each log', async () => {
  const logs = Array.from({ length: 6 }, (_, i) => new OriginLog(`log ${i}`));
  const [returned, watched, writer, other] = [logs[0], logs[1], new OriginLog('writer'), new OriginLog('other')];
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const closing = { previous: undefined, logs: logs.map(({ id }) => ({ origin: id, size: 2 })) };
  await log.commit([...logs.map((one) => one.segment([{}, {}])), writer.segment([closingRecord('writer', closing)])]);
  const theirs = new FlushedLog(nodeTreeHash, log.heads(), log.closedLogs);
  const theirVector = Array.from(theirs.summary(), ([origin, size]) => ({ origin, size }));
  assert.equal(theirVector.length, 2);
  // This node also has what a returned node and a new node have written since.
  await log.commit([returned.segment([{}]), other.segment([{}, {}, {}])]);
  const ours = new FlushedLog(nodeTreeHash, log.heads(), log.closedLogs);
  const compared = ours.compareWith(theirVector, [watched.id]);
  assert.equal(compared.messages, 13);
  const sizes = new Map(compared.theirs.map(({ origin, size }) => [origin, size]));
  assert.deepEqual([sizes.get(returned.id), sizes.get(watched.id), sizes.get(other.id)], [2, 2, undefined]);
  const lacking = [...compared.ours].filter(([origin, size]) => size > (sizes.get(origin) ?? 0));
  assert.deepEqual(
    new Map(lacking),
    new Map([
      [returned.id, 3],
      [other.id, 3],
    ]),
  );
  const same = ours.compareWith(
    Array.from(ours.summary(), ([origin, size]) => ({ origin, size })),
    [],
  );
  assert.deepEqual(new Map(same.theirs.map(({ origin, size }) => [origin, size])), new Map(same.ours));
});
