import assert from 'node:assert/strict';
import { test } from 'node:test';
import { statementBytes } from './statement.ts';

test('the signed bytes are those that the manual specifies for other auditors', () => {
  const bytes = statementBytes('01', 'aa', { node: 'a', root: 'ff', members: [{ name: 'b', origin: 'bb' }] });
  assert.equal(new TextDecoder().decode(bytes), 'grapevine-statement-v1\n01\na aa\nff\nb bb\n');
});
