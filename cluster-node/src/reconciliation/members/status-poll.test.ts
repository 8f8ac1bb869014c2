import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { StatusPoll } from './status-poll.ts';

const range = { firstSeq: 0, endSeq: 2 };

for (const [what, change, isProven] of [
  ['nothing has changed', {}, true],
  ['the log has grown', { endSeq: 3, held: [2] }, true],
  ['the member has gained a message', { held: [1] }, false],
  ['the member describes fewer entries', { endSeq: 1 }, false],
  ['the member has unconfirmed hash-only entries', { unchecked: range }, false],
  ['the member has unverified hash-only entries', { doubted: range }, false],
]) {
  test(`a requested root proves ${isProven ? 'the' : 'no'} branch if meanwhile ${what}`, async () => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    const checked = new OriginLog('a').segment([{}, {}]);
    await log.commit([checked]);
    const { origin, root } = checked.segment.head;
    let holdings = { prunedFrom: 0, endSeq: 2, held: [], final: [], doubted: null, roots: [] };
    const peer = {
      holdings: async () => holdings,
      async rootAt() {
        holdings = { ...holdings, ...change };
        return root.toHex();
      },
    };
    const statusPoll = new StatusPoll({ store: log, hash: nodeTreeHash, peerNamed: () => peer });
    statusPoll.take = async () => [{ name: 'other', response: 'same-rules' }];
    const [{ branch }] = (await statusPoll.poll(origin, 0)).votesOn(1);
    assert.equal(branch, isProven ? 'same' : 'unproven');
  });
}
