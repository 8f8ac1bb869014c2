import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from './connect.ts';

test('an invalid date is refused, instead of counting as absent', async () => {
  const fetch = async () => Response.json({ data: {} });
  const client = connect({ url: 'http://gateway.invalid', token: 'token', fetch });
  const invalid = new Date('next week');
  const calls = {
    'filter.from': () => client.messages('news', { filter: { from: invalid } }),
    'filter.until': () => client.messages('news', { filter: { until: invalid } }),
    issuedUntil: () => client.revoke({ subject: 'mallory', issuedUntil: invalid }),
    expiresAt: () => client.revoke({ tokenId: '17', expiresAt: invalid }),
  };
  for (const [name, call] of Object.entries(calls)) {
    await assert.rejects(call, { name: 'TypeError', message: `Expected a valid Date as ${name}.` });
  }
  await client.revoke({ subject: 'mallory', issuedUntil: new Date(), expiresAt: undefined });
});
