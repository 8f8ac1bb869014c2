import { join } from 'node:path';
import { test } from 'node:test';
import { runRehearsal } from '../several-machines/rehearse.ts';

const program = join(import.meta.dirname, 'main.ts');

test('the shipped manifests pass the check, and the procedures of their guide lose nothing', async (context) => {
  await runRehearsal(context, [program, '--only', 'configuration,keys,volume,scale']);
});

test('an upgrade from the manifests and the image of 0.7.0 loses nothing, and no request fails', async (context) => {
  await runRehearsal(context, [program, '--only', 'upgrade']);
});
