import assert from 'node:assert/strict';
import { cp, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { until } from '../../fixtures/until.ts';
import { names, startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('a voter that was restored from a backup does not help to repeat settled jobs, and errors name it', async () => {
  await using resources = new AsyncDisposableStack();
  const { dataDir, family, nodes, client } = await startQueueNodes(resources);
  const publish = (body, acks) => client.publish(caller, { messages: [{ topic: 'jobs', body }], acks });
  const lease = async (waitMs) => (await client.call(caller, 'lease', { group: 'jobs', count: 10, waitMs })).jobs;
  const stop = (number, signal) => nodes[number - 1].end(signal);
  const start = async (number) => {
    nodes[number - 1] = await family.start(number);
  };
  await publish('once', 3);
  const jobs = await until('the job is leased', () => lease(20_000));
  const owner = names.indexOf((await client.call(caller, 'inspectGroup', { group: 'jobs', limit: 1 })).owner) + 1;
  const [behind, restored] = [1, 2, 3].filter((number) => number !== owner);
  const [folder, backup] = [join(dataDir, `node-${restored}`), join(dataDir, 'backup')];
  await until('it votes', async () => (await readFile(join(folder, 'queue-votes'), 'utf8')) !== 'lost\n');
  await stop(restored, 'SIGTERM');
  await cp(folder, backup, { recursive: true });
  await start(restored);
  await stop(behind, 'SIGKILL');
  const settlements = jobs.map(({ receipt }) => ({ outcome: 'done', receipt }));
  const { results } = await until('it is confirmed', () =>
    client.call(caller, 'settle', { group: 'jobs', settlements }),
  );
  assert.deepEqual(results, ['settled']);

  await Promise.all([stop(owner, 'SIGKILL'), stop(restored, 'SIGKILL')]);
  await rm(folder, { recursive: true });
  await rename(backup, folder);
  await Promise.all([start(behind), start(restored)]);
  const reason = new RegExp(`node-${owner} cannot be reached; node-${restored} may have lost data and abstains`);
  const outcome = await until('the voters know each other', () =>
    lease(0).then(
      (repeated) => repeated.length > 0 && 'repeated',
      (error) => reason.test(error.message) && error.code,
    ),
  );
  assert.equal(outcome, 'NO_QUORUM');

  await start(owner);
  await publish('next', 3);
  const next = await until('jobs continue', async () => (await lease(20_000))[0]);
  assert.equal(next.message.body, 'next');
});
