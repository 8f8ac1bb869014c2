import assert from 'node:assert/strict';
import { test } from 'node:test';
import { signStatement } from '@grapevine/shared/contracts/cluster/statement.ts';
import { Origin } from '@grapevine/shared/verifier/origin.fixture.ts';
import { checkAgreement } from './check-agreement.ts';

const keys = { a: new Origin(1), b: new Origin(2), c: new Origin(3) };
const members = Object.entries(keys).map(([name, { id }]) => ({ name, origin: id }));

/** `ofB` replaces what the node b signs. */
async function kindOf(shown, ofB = {}) {
  const read = async (request) => {
    const claims = { ...request, members, root: 'a'.repeat(64), ...(request.node === 'b' && ofB) };
    return signStatement(claims.nonce, claims, keys[request.node].signer);
  };
  return (await checkAgreement(shown, read)).kind;
}

test('agreement is proven only if all members are shown, and sign one root for this request', async () => {
  assert.equal(await kindOf(members), 'proven');
  assert.equal(await kindOf(members, { nonce: '0'.repeat(32) }), 'invalid');
  assert.equal(await kindOf(members, { root: 'b'.repeat(64) }), 'reported');
  assert.equal(await kindOf(members, { members: members.slice(1) }), 'reported');
  const [a, b, c] = members;
  for (const shown of [[], [a, b], [a, b, c, c], [a, b, c, { ...c, name: 'd' }], [a, b, { ...c, origin: a.origin }]]) {
    assert.equal(await kindOf(shown), 'reported', JSON.stringify(shown));
  }
});
