import { test } from 'node:test';
import { rehearse } from './rehearse.ts';

test('three hosts of 0.7.0 upgrade as the manual says, no call fails, and the check names faults', async (context) => {
  await rehearse(context, ['upgrade'], /cluster.key is outdated|tcp 7101 is blocked from c.example to b/);
});
