import { test } from 'node:test';
import { rehearse } from './rehearse.ts';

test("the manual's procedures lose nothing, and no call of the library fails", async (context) => {
  await rehearse(context, ['credentials', 'nodes', 'rule', 'reset', 'replace', 'upgrade', 'backup']);
});

test('an upgrade from 0.7.0 is abandoned before the last host, and completed later', async (context) => {
  await rehearse(context, ['upgrade-abandoned', 'upgrade']);
});
