import assert from 'node:assert/strict';
import { it } from 'node:test';
import { receiptSchema } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { deliveryOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { encodeRecord } from '../../core/records/record-bytes.ts';
import { noReplay } from '../../core/records/records.ts';
import { parseReceipt, receiptText } from './receipts.ts';

it('keeps what identifies a delivery, and the run of a repeated job', () => {
  const receipt = { origin: 'a'.repeat(32), seq: 7, token: { epoch: 3, counter: 9 }, attempt: 1_000 };
  for (const delivery of [receipt, { ...receipt, runMs: 253_402_300_799_000 }]) {
    assert.deepEqual(parseReceipt(receiptSchema.parse(receiptText(delivery))), delivery);
  }
});

// A worker can extend a lease of the previous owner with a receipt that this node has never seen, also for a job that
// is scheduled.
it('every lease that a receipt can resume fits into a record', () => {
  const encodeHold = (receipt, runMs) => {
    const holds = [{ ...parseReceipt(receipt), runMs, heldMs: 0, leaseMs: 1 }];
    return encodeRecord({ kind: 'hold', group: 'jobs', replay: noReplay, holds });
  };
  const receipts = [14, 15].map((digits) => `${'a'.repeat(32)}${`.${'9'.repeat(digits)}`.repeat(3)}.1`);
  const accepted = receipts.filter((receipt) => receiptSchema.safeParse(receipt).success);
  for (const receipt of accepted) encodeHold(receipt, 0);
  encodeHold(accepted[0], deliveryOf({ 'grapevine-deliver-at': '+275760-09-13T00:00:00Z' }, 0).deliverAtMs);
});
