import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import { unsettledMessages } from './unsettled-messages.ts';

test('concurrent walks of long backlogs read one slice per turn of the event loop, and miss nothing', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (let i = 0; i < 5; i++) await log.commit([origin.segment(Array(200).fill({ topic: 'jobs' }))]);
  const state = new GroupState('jobs');
  Object.defineProperty(state, 'rules', { value: { ...state.rules, filter: { key: 'rare' } } });
  let found = 0;
  const walks = Array.from({ length: 8 }, () =>
    Array.fromAsync(unsettledMessages(log.flushed, state), ({ seq }) => {
      found++;
      return seq;
    }),
  );
  // The first slice of each walk does not wait.
  await nextTurn();
  let mostPerTurn = 0;
  for (let turn = 0; turn < 50; turn++) {
    found = 0;
    await nextTurn();
    mostPerTurn = Math.max(mostPerTurn, found);
  }
  assert.equal(mostPerTurn, 256);
  const all = Array.from({ length: 1_000 }, (_, seq) => seq);
  assert.deepEqual(await Promise.all(walks), Array(8).fill(all));
});
