import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { cutLog } from '../integrity/forks/cut-log.ts';
import { rebuild } from '../integrity/fsck/rebuild.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { Pruner } from '../reconciliation/pruning/pruner.ts';
import { spentMs, spentNotes } from '../store/indexes/spent-keys.ts';
import { MemoryKeyValue } from '../store/memory-key-value.fixture.ts';
import { erasureRecord } from '../views/erasure/requested-erasures.ts';
import { IndexedLogStore } from '../views/indexed-log-store.ts';
import { forgettingSpentKeys } from './ended-spent-keys.ts';
import { Slice } from './slice.ts';
import { noWork } from './unfinished-work.ts';

const checks = { hash, verifier: nodeHeadVerifier };

async function openNode() {
  const disk = new MemoryKeyValue();
  const clock = new ManualClock(hlcMs(startHlc));
  const log = await IndexedLogStore.open(disk, hash, clock);
  const own = new OriginLog('a');
  /** Stores a message for each idempotency key. */
  const add = async (keys, origin = own) => {
    const drafts = keys.map((idempotencyKey) => ({ topic: 'orders', key: 'secret', idempotencyKey }));
    const checked = origin.segment(drafts, packHlc(clock.wallMs(), origin.size));
    await log.commit([checked]);
    return { segment: checked.segment, id: toHex(checked.leafHashes.subarray(0, 32)) };
  };
  const erase = ({ segment }) => {
    const seqs = segment.records.map((_, i) => segment.firstSeq + i);
    return log.maintain((batch, indexes) =>
      new Slice(batch, indexes, hash, noWork, clock.wallMs()).erase(segment, seqs),
    );
  };
  const notes = () => [...disk.range('meta', spentNotes)];
  const idOf = ({ views }, key, author = 'ann') => views.earlierPublish(author, key, clock)?.id;
  return { disk, clock, log, own, add, erase, notes, idOf };
}

test('the key of an erased message is spent for its author, until the message is eleven minutes old', async () => {
  const { log, clock, add, erase, idOf } = await openNode();
  const message = await add(['k']);
  await erase(message);
  clock.advance(spentMs - 1);
  assert.deepEqual([idOf(log, 'k'), idOf(log, 'k', 'bob'), idOf(log, 'other')], [message.id, undefined, undefined]);
  clock.advance(1);
  assert.equal(idOf(log, 'k'), undefined);
});

test('an older message leaves no note', async () => {
  const { clock, add, erase, notes } = await openNode();
  const message = await add(['k']);
  clock.advance(spentMs);
  await erase(message);
  assert.deepEqual(notes(), []);
});

test('a key is spent as soon as the erasure is requested, and its note has neither of the two keys', async () => {
  const { log, clock, own, add, notes, idOf } = await openNode();
  const keys = Array.from({ length: 20 }, (_, i) => `secret ${i}`);
  const messages = [];
  for (const key of keys) messages.push({ id: (await add([key])).id, topic: 'orders' });
  await log.commit([own.segment([erasureRecord('ann', messages)])]);
  assert.ok(notes().length > 0 && notes().length < keys.length, 'some of them wait for their erasure');
  assert.deepEqual(
    keys.map((key) => idOf(log, key)),
    messages.map(({ id }) => id),
  );
  assert.ok(keys.every((key) => !('entry' in log.views.earlierPublish('ann', key, clock))));
  assert.ok(notes().every(([, value]) => !Buffer.from(value).includes('secret')));
});

test('a key stays spent after a restart, and after a rebuild', async () => {
  const { disk, clock, add, erase, idOf } = await openNode();
  const message = await add(['k']);
  await erase(message);
  const rebuilt = new MemoryKeyValue();
  await rebuild(disk, rebuilt, { checks, nowMs: 0, onProgress: () => {} });
  for (const data of [disk.crash(), rebuilt])
    assert.equal(idOf(await IndexedLogStore.open(data, hash, clock), 'k'), message.id);
});

test('a key stays spent after its entry is pruned', async () => {
  const { log, clock, add, erase, idOf } = await openNode();
  const messages = [];
  for (let i = 0; i < 4; i++) messages.push(await add(Array.from({ length: 256 }, (_, j) => `${i}/${j}`)));
  await log.maintain((batch, indexes) => indexes.flush(batch));
  for (const message of messages) await erase(message);
  const common = { includes: () => true };
  const pruner = new Pruner({ afterMs: 1_000, store: log, common, checks, clock, onCorruption: assert.fail });
  while (await pruner.slice(true));
  clock.advance(1_000);
  while (await pruner.slice(true));
  assert.equal(log.views.locate(messages[0].id), undefined);
  assert.equal(idOf(log, '0/0'), messages[0].id);
});

test('the keys of a branch that is given up are free', async () => {
  const { log, own, add, notes, idOf } = await openNode();
  await add(['kept']);
  await add(['k']);
  await log.maintain((batch, indexes) => cutLog(batch, indexes, hash, own.id, 1));
  assert.deepEqual([idOf(log, 'k'), notes()], [undefined, []]);
});

test('notes are deleted when they have ended or are corrupted, in every log', async () => {
  const { disk, log, clock, own, add, erase, notes, idOf } = await openNode();
  const origins = [own, new OriginLog('b')];
  for (const origin of origins) await erase(await add([`old ${origin.id}`], origin));
  clock.advance(1_000);
  for (const origin of origins) await erase(await add([`new ${origin.id}`], origin));
  clock.advance(spentMs - 1_000);
  const task = forgettingSpentKeys(log, clock);
  await task.step();
  assert.equal(notes().length, 2);
  assert.ok(origins.every(({ id }) => idOf(log, `new ${id}`) !== undefined));
  await disk.write(notes().map(([key, value]) => ({ table: 'meta', key, value: value.with(30, value[30] ^ 1) })));
  assert.equal(idOf(log, `new ${own.id}`), undefined);
  await task.step();
  assert.deepEqual(notes(), []);
});
