import assert from 'node:assert/strict';
import { test } from 'node:test';
import { record } from './member.fixture.ts';
import { SeedContacts } from './seed-contacts.ts';

const byName = { host: 'node-2.example', port: 7_200 };
const byAddress = { host: '127.0.0.1', port: 7_203 };
const seeds = [byName, byAddress];

test('a seed is met if a member has its address, or if one has responded to a request to it', () => {
  const contacts = new SeedContacts();
  const [two, three] = [record(2), record(3, { udp: byAddress })];
  assert.deepEqual(contacts.unmet(seeds, [two]), seeds);
  assert.deepEqual(contacts.unmet(seeds, [two, three]), [byName]);
  contacts.asked(byName, 7);
  contacts.responded(three.origin, 8);
  assert.deepEqual(contacts.unmet(seeds, [two, three]), [byName]);
  contacts.responded(two.origin, 7);
  assert.deepEqual(contacts.unmet(seeds, [two, three]), []);
  assert.deepEqual(contacts.unmet(seeds, [three]), [byName]);
});

test('seeds that are not configured any more are forgotten', () => {
  const contacts = new SeedContacts();
  contacts.asked(byName, 7);
  contacts.responded(record(2).origin, 7);
  contacts.keep([byAddress]);
  assert.deepEqual(contacts.unmet(seeds, [record(2)]), seeds);
});
