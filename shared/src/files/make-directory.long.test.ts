import assert from 'node:assert/strict';
import { test } from 'node:test';
import { makeDirectory } from './make-directory.ts';

test('throws where Linux allows no directories', () => {
  assert.throws(() => makeDirectory('/proc/grapevine'), { code: 'ENOENT' });
  assert.throws(() => makeDirectory('/proc/grapevine/data'), { code: 'ENOENT' });
});
