import { test } from 'node:test';
import { rehearse } from './rehearse.ts';

test('the check names each fault, and recovers with the application', async (context) => {
  // These mostly wait for timeouts, so two clusters share the time.
  await Promise.all([rehearse(context, ['ports']), rehearse(context, ['webhooks', 'roles', 'others'])]);
});
