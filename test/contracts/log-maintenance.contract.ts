/** Tests of `LogStore.maintain` for every storage engine. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { sizeOf } from '@grapevine/cluster-node/store/head-record.ts';
import { seqKey } from '@grapevine/cluster-node/store/keys.ts';
import { eraseEntries } from '@grapevine/cluster-node/views/erasure/erasure.ts';
import { OriginLog } from '../fixtures/nodes/origin-log.ts';
import { runWithStore, type StoreTest, type StoreUnderTest } from './store-under-test.ts';

export function describeLogMaintenance(name: string, open: () => Promise<StoreUnderTest>): void {
  const withStore = (what: string, run: StoreTest): void => {
    test(what, () => runWithStore(open, run));
  };

  describe(`LogStore.maintain: ${name}`, () => {
    withStore('changes stored data between commits, each change atomically', async (first, restart) => {
      const { log, views } = first;
      const origin = new OriginLog('a');
      const [one, two, three] = [origin.segment([{}, {}]), origin.segment([{}, {}]), origin.segment([{}, {}])];
      await log.commit([one]);
      // Reads the data, so that it is cached.
      assert.notEqual(views.entry(origin.id, 0), undefined);
      const [sizeBefore] = await Promise.all([
        log.maintain((batch) => sizeOf(batch, origin.id)),
        log.commit([two]),
        assert.rejects(
          log.maintain((batch) => {
            batch.add({ table: 'segments', key: seqKey(origin.id, 0), value: undefined });
            throw new Error('expected failure');
          }),
          /expected failure/,
        ),
        log.maintain((batch, indexes) => {
          for (const { segment } of [one, two]) {
            eraseEntries(batch, indexes, nodeTreeHash, segment, [segment.firstSeq]);
          }
        }),
        log.commit([three]),
      ]);
      assert.equal(sizeBefore, 2);
      const check = (store: StoreUnderTest): void => {
        assert.equal(store.views.count(), 6);
        const held = [0, 1, 2, 3, 4, 5].filter((seq) => store.views.entry(origin.id, seq) !== undefined);
        assert.deepEqual(held, [1, 3, 4, 5]);
      };
      check(first);
      check(await restart());
    });
  });
}
