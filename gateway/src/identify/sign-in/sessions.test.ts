import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { CellAssignment } from '../cell-assignment.ts';
import { noRevocations } from '../revocations/revocations.ts';
import { Cookies } from './cookies.ts';
import { Sessions } from './sessions.ts';

const key = new Uint8Array(32).fill(1);

/** Returns the sessions of a configuration in which the tenant `acme` belongs to `cell`. */
function sessionsWith({ issuer = 'id', cell = 'a' }) {
  const entry = (name) => ({ claimValues: name === cell ? ['acme'] : [], issuers: [] });
  const cells = CellAssignment.of({ cellClaim: 'tenant', cells: { a: entry('a'), b: entry('b') } });
  return new Sessions({
    config: { issuer, sessionSeconds: 3_600, keepClaims: [] },
    cookies: new Cookies('https://app.test'),
    keys: { signing: key, verifying: [key] },
    credentials: { revocations: noRevocations, cells },
    cacheEntries: 0,
    clock: new ManualClock(),
  });
}

test('the session of an open stream is rejected after a reload has changed its issuer or moved its tenant', async () => {
  const sessions = sessionsWith({});
  const [, header] = await sessions.begin({ subject: 'ada', scopes: [], claims: {}, cell: 'a' }, 'acme');
  const session = await sessions.open(sessions.cookieIn(header.split(';')[0]));
  assert.equal(sessionsWith({}).check(session), session);
  for (const change of [{ issuer: 'another' }, { cell: 'b' }]) {
    assert.throws(() => sessionsWith(change).check(session), { code: 'SIGNED_OUT' });
  }
});
