import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { TransferLimit } from '../../background/transfer-limit.ts';
import { PeerClient } from './peer-client.ts';

test('the time limit of many short requests starts again with each response', async () => {
  const clock = new ManualClock();
  const fetch = async (_, { signal }) => {
    clock.advance(20_000);
    signal.throwIfAborted();
    return { status: 404, text: async () => '' };
  };
  const access = { signer: { sign: () => '' }, subject: 'node', fetch };
  const peer = { name: 'node-2', http: 'http://node-2.invalid' };
  const client = new PeerClient(peer, access, new AbortController().signal, new TransferLimit(clock, 30_000));
  const ask = () => client.rootAt('ab'.repeat(16), 1);
  for (let i = 0; i < 3; i++) await ask();
  clock.advance(10_000);
  await assert.rejects(ask(), { code: 'UNAVAILABLE' });
});
