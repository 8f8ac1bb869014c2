import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { ReturnedIdentities } from './returned-identity.ts';
import { ServiceIdentitySigner } from './service-identity.ts';

const [edgeKey, otherKey] = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
const ada = { subject: 'ada', scopes: ['messages:read'], ownScopes: ['orders:read'] };

/** A gateway that has signed the identity of Ada, who has used the API key `key-1`, for the upstream `shop`. */
function setUp() {
  const clock = new ManualClock(1_000_000);
  const keys = { signing: edgeKey, verifying: [edgeKey] };
  const credentials = { apiKeys: new Map([['key-1', { id: 'key-1' }]]), revocations: { covers: () => false } };
  const proof = { revocable: { apiKeyId: 'key-1' }, expiresMs: clock.wallMs() + 5_000 };
  const jwt = new ServiceIdentitySigner(keys, 'shop', clock).sign(ada, proof);
  return { clock, keys, credentials, jwt, returned: new ReturnedIdentities(credentials, keys, clock) };
}

test('the signature of a returned identity is checked only once', async () => {
  const { returned, jwt } = setUp();
  let checks = 0;
  const limit = (check) => {
    checks++;
    return check();
  };
  for (let i = 0; i < 2; i++) {
    const { identity, upstream, apiKey } = await returned.verify(jwt, limit);
    assert.deepEqual([identity, upstream, apiKey, checks], [{ ...ada, cell: undefined }, 'shop', { id: 'key-1' }, 1]);
  }
});

test('everything else is checked at each use', async () => {
  for (const [change, message] of [
    [({ clock }) => clock.advance(5_000), /has expired/],
    [({ keys }) => keys.verifying.splice(0, 1, otherKey), /has not signed it/],
    [({ credentials }) => Object.assign(credentials, { cells: {} }), /cells have changed/],
    [({ credentials }) => Object.assign(credentials.revocations, { covers: () => true }), /revoked/],
    [({ credentials }) => credentials.apiKeys.clear(), /API key was removed/],
  ]) {
    const gateway = setUp();
    await gateway.returned.verify(gateway.jwt);
    change(gateway);
    await assert.rejects(gateway.returned.verify(gateway.jwt), message);
  }
});
