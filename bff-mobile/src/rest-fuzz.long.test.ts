import { test } from 'node:test';
import { fuzzRest, patienceMs } from '@grapevine/test/fuzz/rest/fuzz-rest.ts';
import { startMobile } from './mobile.fixture.ts';

test('random valid and invalid requests get responses that the document describes, and no 5xx', async () => {
  const mobile = await startMobile(3, patienceMs);
  try {
    await fuzzRest(mobile, { seed: 1, runs: 40 });
  } finally {
    await mobile.stop();
  }
});
