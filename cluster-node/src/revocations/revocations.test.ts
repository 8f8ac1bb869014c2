import assert from 'node:assert/strict';
import { test } from 'node:test';
import { revocationLimits, revokeRequestSchema } from '@grapevine/shared/contracts/edge/revocation.ts';
import { tokenDigest } from '@grapevine/shared/identity/token-digest.ts';
import { packHlc } from '@grapevine/shared/log/hlc.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { LoggedRevocations } from '../views/records/logged-revocations.ts';
import { revocationRecord } from '../views/records/revocation-record.ts';
import { Revocations } from './revocations.ts';

const { signal } = new AbortController();
const hourMs = 3_600_000;

/** A node whose logs are lists of entries. */
function node({ isFarBehind = false } = {}) {
  const clock = new ManualClock();
  const logged = new LoggedRevocations(clock);
  const entries = [];
  const append = (origin, record) => {
    const entry = { ...record, origin, seq: entries.length, hlc: packHlc(clock.wallMs(), 0) + BigInt(entries.length) };
    entries.push(entry);
    logged.committed({ entries: [entry] });
  };
  const write = async (record) => {
    append('own', record);
    return { results: [{ heldBy: 1 }] };
  };
  const add = (origin, id, kind = 'token', author = 'operator') =>
    append(origin, revocationRecord(author, { kind, id, expiresMs: clock.wallMs() + hourMs }));
  return {
    revocations: new Revocations(logged, { write, members: () => [], isFarBehind: () => isFarBehind, clock }),
    logged,
    entries,
    add,
    append,
    clock,
  };
}

const follow = ({ revocations }, after, waitMs = 0) => revocations.follow({ after, waitMs }, signal);
const idsIn = ({ items }) => items.map(({ id }) => id);

test('a follower gets each revocation once, in pages', async () => {
  const one = node();
  for (let i = 0; i < 2_100; i++) one.add(['a', 'b', 'c'][i % 3], `token-${i}`);
  const ids = [];
  for (let page = { position: {}, hasMore: true }; page.hasMore; ids.push(...idsIn(page))) {
    page = await follow(one, page.position);
    assert.ok(page.items.length <= 1_000);
  }
  assert.deepEqual([ids.length, new Set(ids).size], [2_100, 2_100]);
});

test('a follower that changes between nodes misses no revocation that arrives late', async () => {
  const [all, some] = [node(), node()];
  for (const [origin, id] of [
    ['a', 'a1'],
    ['b', 'b1'],
    ['a', 'a2'],
    ['b', 'b2'],
  ])
    all.add(origin, id);
  some.logged.load(all.entries.filter(({ origin, seq }) => origin === 'b' || seq === 0));
  const first = await follow(some, {});
  assert.deepEqual(idsIn(first), ['a1', 'b1', 'b2']);
  const second = await follow(all, first.position);
  assert.deepEqual(idsIn(second), ['a2']);
  assert.deepEqual(await follow(some, second.position), { ...second, items: [] });
});

test('a node that is far behind sends followers elsewhere', async () => {
  await assert.rejects(follow(node({ isFarBehind: true }), {}), { code: 'NOT_YET' });
});

test('a waiting follower gets the next revocation', async () => {
  const one = node();
  const waiting = follow(one, {}, revocationLimits.waitMs);
  await one.revocations.revoke('operator', { subject: 'mallory' });
  assert.deepEqual(idsIn(await waiting), ['mallory']);
});

test('a revocation outlives its tokens by more than the largest clock skew, and then disappears', async () => {
  const one = node();
  one.add('a', 'leaked');
  one.clock.advance(hourMs + 301_000);
  assert.deepEqual(idsIn(await follow(one, {})), ['leaked']);
  one.clock.advance(hourMs);
  assert.equal(one.revocations.list({ limit: 10 }).total, 0);
  assert.deepEqual(await follow(one, {}), { items: [], position: {}, hasMore: false });
});

test('a message that a client of an early release published to the topic is no revocation', async () => {
  const one = node();
  const record = revocationRecord('mallory', { kind: 'token', id: 'x', expiresMs: one.clock.wallMs() + hourMs });
  one.append('a', { ...record, body: record.body.subarray(2) });
  assert.equal(one.revocations.list({ limit: 10 }).total, 0);
});

test('a user who signs out too often prevents no other revocation', async () => {
  const one = node();
  for (let i = 0; i < revocationLimits.sessionsPerPrincipal; i++) one.add('a', `session-${i}`, 'session', 'mallory');
  await assert.rejects(one.revocations.revoke('mallory', { sessionId: 'more' }), { code: 'TOO_MANY_REVOCATIONS' });
  await one.revocations.revoke('ada', { sessionId: 'hers' });
  await one.revocations.revoke('mallory', { tokenId: 'other' });
  assert.deepEqual(idsIn(one.revocations.list({ limit: 2 })), ['other', 'hers']);
  one.clock.advance(2 * hourMs);
  await one.revocations.revoke('mallory', { sessionId: 'later' });
});

test('an id is refused if it becomes too long by its normalization, because its record could not be read', async () => {
  const one = node();
  // This letter becomes two.
  const [longest, tooLong] = [150, 151].map((count) =>
    revokeRequestSchema.safeParse({ tokenId: '\u0958'.repeat(count) }),
  );
  await one.revocations.revoke('operator', longest.data);
  assert.deepEqual(idsIn(await follow(one, {})), [longest.data.tokenId]);
  assert.equal(tooLong.success, false);
});

test('a revocation is served again after the clock of its node was ahead for a moment', async (t) => {
  const one = node();
  one.add('a', 'leaked');
  t.mock.method(one.clock, 'wallMs', () => Date.UTC(2200, 0), { times: 1 });
  assert.deepEqual(idsIn(await follow(one, {})), []);
  assert.deepEqual(idsIn(await follow(one, {})), ['leaked']);
});

test('the records of a node whose clock is far ahead make no other revocation obsolete', async () => {
  const one = node();
  one.add('a', 'leaked');
  const aheadMs = one.clock.wallMs() + 1_000 * hourMs;
  const signOut = revocationRecord('ada', { kind: 'session', id: 'hers', expiresMs: aheadMs });
  const entries = Array.from({ length: 1_100 }, (_, seq) => ({ ...signOut, origin: 'b', hlc: packHlc(aheadMs, seq) }));
  one.logged.committed({ entries });
  assert.deepEqual(idsIn(one.revocations.list({ limit: 10, kind: 'token' })), ['leaked']);
});

test('a token can be revoked with a padded signature, which gateways accept', async () => {
  const { revocations } = node();
  const token = `e30.${Buffer.from('{"exp":4000000000}').toString('base64url')}.AA`;
  const { revocation } = await revocations.revoke('operator', { token: `${token}==` });
  assert.equal(revocation.id, tokenDigest(token));
  await assert.rejects(revocations.revoke('operator', { token: `Bearer ${token}` }), { code: 'INVALID_ARGUMENT' });
});
