import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { versionsBefore, versionsRecord } from '../views/erasure/erased-versions.ts';
import { erasureRecord } from '../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { finishedErasures } from './finished-erasures.ts';
import { Slice } from './slice.ts';

const [gone, withResult] = ['1', '2'].map((digit) => digit.repeat(64));
const erasureOf = (...ids) =>
  erasureRecord(
    'ann',
    ids.map((id) => ({ id, topic: 'news' })),
  );
const withBody = (hex) => ({ ...erasureOf(), body: Buffer.from(hex, 'hex') });

/** A store with two versions of a key, by Ann and then by Bob, and with the result of an erased job. */
async function openStore() {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const versions = ['ann', 'bob'].map((author) => ({ author, key: 'k' }));
  const segment = new OriginLog('a').segment([...versions, { topic: resultsTopic, key: withResult }]);
  await log.commit([segment]);
  const isObsolete = async (record, { nowMs = 1_001, isCommon = true } = {}) => {
    const records = finishedErasures({ ms: 1_000, history: { includes: () => isCommon } });
    let verdict: boolean | undefined;
    await log.maintain((batch, indexes) => {
      verdict = records.isObsolete({ ...record, hlc: 0n }, nowMs, new Slice(batch, indexes, nodeTreeHash));
    });
    return verdict;
  };
  return { isObsolete, stored: segment.leafHashes.subarray(0, 32).toHex(), ofBob: versionsBefore(segment.entries[1]) };
}

test('the record of an erasure stays until everything that it erases is gone', async () => {
  const { isObsolete, stored, ofBob } = await openStore();
  for (const [name, record, expected] of [
    ['a message that is gone', erasureOf(gone), true],
    ['a stored message', erasureOf(gone, stored), false],
    ['a job whose result is stored', erasureOf(gone, withResult), false],
    ['a repeated message that is gone', withBody(`ff020000${gone}`), true],
    ['a stored repeated message', withBody(`ff020000${gone}${stored}`), false],
    ["Bob's earlier versions", versionsRecord(ofBob), true],
    ["Ann's earlier versions", versionsRecord({ ...ofBob, author: 'ann' }), false],
    ['all earlier versions', versionsRecord({ ...ofBob, ofAnyAuthor: true }), false],
    ['a record of a later release', withBody('ff63'), false],
  ]) {
    assert.equal(await isObsolete(record), expected, name);
  }
});

test('the record of an erasure stays for the grace period, and until every member has it', async () => {
  const { isObsolete } = await openStore();
  assert.equal(await isObsolete(erasureOf(gone), { nowMs: 1_000 }), false);
  assert.equal(await isObsolete(erasureOf(gone), { isCommon: false }), false);
});
