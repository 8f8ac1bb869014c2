import assert from 'node:assert/strict';
import { test } from 'node:test';
import { record } from './core/members/member.fixture.ts';
import { reportMembers } from './membership-report.ts';

test('the report tells BFFs which members are catching up', () => {
  const members = [record(1), record(2, { catchingUp: true })];
  const replica = { members: () => members, membership: { rivalOf: () => undefined }, messagesAt: () => 0 };
  assert.deepEqual(
    reportMembers(replica, {}).map(({ catchingUp }) => catchingUp),
    [false, true],
  );
});
