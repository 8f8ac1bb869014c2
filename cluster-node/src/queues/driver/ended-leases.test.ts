import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaseEndedReason as reason } from '../core/delivery/suspects.ts';
import { endedLeasesIn } from './ended-leases.ts';

test('ended leases count once, and failures that workers report do not count', () => {
  const failures = [
    { attempts: 1, reason },
    { attempts: 2, reason },
    { attempts: 2, reason: 'no ink' },
  ];
  const deadLetters = [
    { group: 'last', reason },
    { group: 'rejected', reason: 'no ink' },
  ];
  const queues = { state: () => ({ failure: () => ({ attempts: 1 }) }) };
  const write = { records: [{ kind: 'retry', group: 'retried', failures }], deadLetters };
  assert.deepEqual(endedLeasesIn(write, queues), ['last', 'retried']);
});
