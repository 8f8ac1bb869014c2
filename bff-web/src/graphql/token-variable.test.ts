import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { splitVariables } from './token-variable.ts';

test('a valid token is separated from the other variables', () => {
  const token = encodeToken(new Map([['a'.repeat(32), 1]]));
  const split = splitVariables({ variables: { topic: 't', consistencyToken: token } });
  assert.deepEqual(split, { token, others: { topic: 't' } });
});

test('variables without a token are not copied, because a client can send a long text in their place', () => {
  const variables = new Proxy({}, { ownKeys: () => assert.fail('the variables are copied') });
  assert.ok(splitVariables({ variables }).others === variables);
});
