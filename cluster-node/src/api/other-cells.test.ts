import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { rejectOtherCells } from './other-cells.ts';

const origin = 'a'.repeat(32);

function node({ catchingUp = false, peerIsCatchingUp = false, trouble }) {
  return {
    name: 'node-1',
    head: () => undefined,
    waitFor: async () => false,
    catchUp: () => null,
    unready: () => trouble,
    members: () => [
      { name: 'node-1', origin: 'b'.repeat(32), catchingUp },
      { name: 'node-2', origin: 'c'.repeat(32), catchingUp: peerIsCatchingUp },
    ],
  };
}

test('a node that may still lack logs of its own cell does not call their tokens and cursors invalid', async () => {
  const requests = [
    { consistency: encodeToken(new Map([[origin, 1]])) },
    { after: encodeCursor({ hlc: '1'.repeat(16), origin, seq: 0 }) },
  ];
  for (const request of requests) {
    const read = (state) => rejectOtherCells(node(state), 'eu', 'readPage', request);
    await assert.rejects(read({ peerIsCatchingUp: true }), { code: 'INVALID_CURSOR' });
    await assert.rejects(read({ catchingUp: true }), { code: 'NOT_YET' });
    await assert.rejects(read({ trouble: 'It has not joined yet.' }), { code: 'NOT_YET' });
  }
});
