import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkData, fsck } from '@grapevine/cluster-node/integrity/fsck/fsck.ts';
import { Problems } from '@grapevine/cluster-node/integrity/fsck/problems.ts';
import { nodeHeadVerifier } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { openNodeStore } from '@grapevine/cluster-node/node/open-node-store.ts';
import { MemoryLogStore } from '@grapevine/cluster-node/views/memory-log-store.fixture.ts';
import { describeLogMaintenance } from './log-maintenance.contract.ts';
import { describeLogStore } from './log-store.contract.ts';
import { describeRetention } from './retention.contract.ts';
import type { StoreUnderTest } from './store-under-test.ts';

for (const describeContract of [describeLogStore, describeLogMaintenance, describeRetention]) {
  describeContract('memory', async () => memoryStore(await MemoryLogStore.open(nodeTreeHash)));
  describeContract('LMDB', () => lmdbStore(mkdtempSync(join(tmpdir(), 'grapevine-store-'))));
}

function memoryStore(memory: MemoryLogStore): StoreUnderTest {
  return {
    log: memory.log,
    views: memory.log.views,
    restart: async () => {
      const problems = new Problems();
      checkData(memory.disk, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems);
      assert.deepEqual(problems.list(), []);
      return memoryStore(await memory.crash());
    },
    close: () => memory.log.close(),
  };
}

async function lmdbStore(directory: string): Promise<StoreUnderTest> {
  const store = await openNodeStore(directory);
  return {
    log: store.log,
    views: store.views,
    restart: async () => {
      await store.close();
      assert.deepEqual((await fsck(directory)).problems, []);
      return lmdbStore(directory);
    },
    close: async () => {
      await store.close();
      rmSync(directory, { recursive: true });
    },
  };
}
