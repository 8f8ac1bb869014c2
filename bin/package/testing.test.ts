import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startGrapevine } from './testing.ts';

for (const name of ['bun', 'deno']) {
  test(`in ${name}, a test server is refused with the advice to use Node`, async (t) => {
    process.versions[name] = '1.0.0';
    t.after(() => delete process.versions[name]);
    await assert.rejects(startGrapevine(), /needs Node/);
  });
}
