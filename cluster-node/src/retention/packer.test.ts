import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { seqOfKey } from '../store/keys.ts';
import { eraseEntries } from '../views/erasure/erasure.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { Packer } from './packer.ts';

/** A store with two blocks of 16 segments, each with a body of 6,000 bytes. */
async function setUp(pack) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const messages = [{ body: 'x'.repeat(6_000) }, ...Array(63).fill({})];
  const segments = Array.from({ length: 32 }, () => origin.segment(messages));
  await log.commit(segments);
  const erase = (...numbers) =>
    log.maintain((batch, indexes) => {
      for (const { segment } of numbers.map((i) => segments[i])) {
        eraseEntries(batch, indexes, nodeTreeHash, segment, [segment.firstSeq]);
      }
    });
  const packed = [];
  const packer = new Packer({
    store: log,
    pack: async (_table, { from }) => {
      await pack?.(seqOfKey(from), erase);
      packed.push(seqOfKey(from));
    },
    clock: new ManualClock(),
    logger: createLogger({ name: 'test', level: 'silent' }),
  });
  const pass = async () => {
    while (await packer.packNext());
    return packed.splice(0);
  };
  return { erase, pass };
}

test('a block is packed once, when it has lost four pages and loses no more', async () => {
  const { erase, pass } = await setUp();
  await erase(0, 16, 17);
  assert.deepEqual([await pass(), await pass()], [[], []]);
  for (const segment of [18, 19]) {
    await erase(segment);
    assert.deepEqual(await pass(), []);
  }
  assert.deepEqual([await pass(), await pass(), await pass()], [[1024], [], []]);
});

test('a block that loses more while it is packed is packed again', async () => {
  const more = [3];
  const { erase, pass } = await setUp((_first, eraseMeanwhile) => eraseMeanwhile(...more.splice(0)));
  await erase(0, 1, 2);
  const packed = [];
  for (let i = 0; i < 6; i++) packed.push(...(await pass()));
  assert.deepEqual(packed, [0, 0]);
});

test('a block that fails holds up no other, and is tried again', async () => {
  let isBroken = true;
  const { erase, pass } = await setUp((first) => assert.ok(first !== 0 || !isBroken, 'broken'));
  await erase(0, 1, 2, 16, 17, 18);
  await pass();
  await assert.rejects(pass(), /broken/);
  assert.deepEqual(await pass(), [1024]);
  isBroken = false;
  assert.deepEqual(await pass(), [0]);
});
