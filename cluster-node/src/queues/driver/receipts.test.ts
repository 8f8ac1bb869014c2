import assert from 'node:assert/strict';
import { it } from 'node:test';
import { receiptSchema } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { parseReceipt, receiptText } from './receipts.ts';

it('keeps what identifies a delivery, and the run of a repeated job', () => {
  const receipt = { origin: 'a'.repeat(32), seq: 7, token: { epoch: 3, counter: 9 }, attempt: 1_000 };
  for (const delivery of [receipt, { ...receipt, runMs: 253_402_300_799_000 }]) {
    assert.deepEqual(parseReceipt(receiptSchema.parse(receiptText(delivery))), delivery);
  }
});
