import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Inheritance } from './inheritance.ts';

const messages = new Map([['a', 3]]);
/** A lease of 2,000 ms is waited out for 2,100 ms, because clocks may differ in speed. */
const inheritance = new Inheritance(1_000, { messages, leaseMs: 2_000 });

test('a recorded lease lasts for its whole length from the takeover', () => {
  const hold = { token: { epoch: 1, counter: 1 }, attempt: 2, heldMs: 400, leaseMs: 2_000 };
  assert.deepEqual(inheritance.leaseOf(hold, 3_099), { token: hold.token, attempt: 2, sinceMs: 600, untilMs: 3_100 });
  assert.equal(inheritance.leaseOf(hold, 3_100), undefined);
  assert.equal(inheritance.leaseOf(undefined, 1_000), undefined);
});

test('unknown leases cover only the messages that earlier owners had, and only until they end', () => {
  assert.equal(inheritance.unknownUntilMs({ origin: 'a', seq: 2 }, 3_099), 3_100);
  assert.equal(inheritance.unknownUntilMs({ origin: 'a', seq: 2 }, 3_100), undefined);
  assert.equal(inheritance.unknownUntilMs({ origin: 'a', seq: 3 }, 1_000), undefined);
  assert.equal(inheritance.unknownUntilMs({ origin: 'b', seq: 0 }, 1_000), undefined);
});

test('the next owner inherits the rest of the unknown leases', () => {
  assert.deepEqual(inheritance.remaining(3_000), { messages, leaseMs: 100 });
  assert.equal(inheritance.remaining(3_100), undefined);
});
