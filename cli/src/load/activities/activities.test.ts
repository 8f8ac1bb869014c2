import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { fakeGateway, sendJson } from '../../commands/command.fixture.ts';
import { bodyOf, Published } from '../checks/published.ts';
import { Traffic } from '../traffic.ts';
import { Audience } from './audience.ts';
import { counters } from './counters.ts';

test('the check of counters ends at its deadline if the target hangs', async () => {
  let hangs = false;
  await using gateway = await fakeGateway((_request, response) => {
    if (!hangs) sendJson(response, 201, { id: 'id', token: 'token' });
  });
  const random = new SeededRandom(1);
  const traffic = new Traffic({}, 'run', '', random);
  const context = { target: { url: gateway.url }, traffic, random, users: 1, tokenOf: () => 'token' };
  const activity = await counters.start(context);
  hangs = true;
  // Each of these would wait for a connection, and then for its own timeout.
  for (let i = 0; i < 100; i++) activity.requests.increase();
  const [{ passed, found }] = await activity.check(10);
  assert.equal(passed, undefined);
  assert.match(found, /increases have no verdict.*NO_ANSWER/);
});
