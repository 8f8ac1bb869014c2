import { test } from 'node:test';
import { fuzzGraphQL, nodeTimeoutMs } from '@grapevine/test/fuzz/graphql/fuzz-graphql.ts';
import { startWeb } from '../web.fixture.ts';

test('random valid and broken documents get responses that match the schema, and no 5xx', async () => {
  const web = await startWeb(3, { requestTimeoutMs: nodeTimeoutMs });
  try {
    await fuzzGraphQL(web, { seed: 1, runs: 60 });
  } finally {
    await web.stop();
  }
});
