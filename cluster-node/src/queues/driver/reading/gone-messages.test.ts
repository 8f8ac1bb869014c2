import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { endRecord } from '../../../views/erasure/ended-repetitions.ts';
import { erasureRecord } from '../../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { isGone } from './gone-messages.ts';

const cron = { 'grapevine-cron': '* * * * *' };
const job = { topic: 'jobs', key: 'report', body: 'old', headers: cron };
const publishedMs = (seq) => hlcMs(startHlc) + seq * 100_000;

/** A node with `job`, and later messages with its key. */
const storeWith = (...later) => storeOf(job, ...later);

/** A node with messages that differ from `job` in the given fields. */
async function storeOf(...messages) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (const [seq, message] of messages.entries()) {
    await log.commit([origin.segment([{ ...job, ...message }], packHlc(publishedMs(seq), 0))]);
  }
  return {
    isGone: (group, runMs) =>
      isGone({ store: log.flushed, views: log.views }, group, { origin: origin.id, seq: 0 }, runMs),
    async erase(seq) {
      const { id } = log.views.entry(origin.id, seq);
      const records = [endRecord(log.views, 'ann', id) ?? [], erasureRecord('ann', [{ id, topic: job.topic }])];
      await log.commit([origin.segment(records.flat())]);
    },
  };
}

test('an unchanged message replaces only the runs after its publication', async () => {
  const store = await storeWith({}, {});
  assert.deepEqual([store.isGone('jobs', publishedMs(1)), store.isGone('jobs', publishedMs(1) + 1)], [false, true]);
});

test('a changed message also replaces runs that are due', async () => {
  for (const change of [{ body: 'new' }, { body: '', headers: {} }, { headers: { ...cron, colour: 'red' } }]) {
    assert.equal((await storeWith({}, change)).isGone('jobs', publishedMs(0)), true);
  }
});

test('an encrypted message counts as unchanged if its body has the same length', async () => {
  const sealed = (text) => ({ contentType: 'application/vnd.grapevine.sealed', body: `"gv1:a:${text}"` });
  const isGoneAfter = async (text) => (await storeOf(sealed('AAAA'), sealed(text))).isGone('jobs', publishedMs(0));
  assert.deepEqual([await isGoneAfter('BBBB'), await isGoneAfter('BBBBBBBB')], [false, true]);
});

test('a repeated message stays replaced or ended when the later ones are erased', async () => {
  for (const order of [
    [1, 2],
    [2, 1],
  ]) {
    const store = await storeWith({ body: 'new' }, { body: '', headers: {} });
    for (const seq of order) await store.erase(seq);
    assert.equal(store.isGone('jobs', publishedMs(0)), true);
  }
});

test('an erased message for one group has ended the repetition only there', async () => {
  const store = await storeWith(...['a', 'b'].map((group) => ({ headers: { 'grapevine-group': group } })));
  await store.erase(2);
  assert.deepEqual(
    ['a', 'b', 'c'].map((group) => store.isGone(group, publishedMs(0))),
    [true, true, false],
  );
});
