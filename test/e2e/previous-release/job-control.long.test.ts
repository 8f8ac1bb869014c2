/**
 * Processes of the previous release can neither cancel nor postpone. They must respect what others did, and lose no
 * job.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { connect, JobPostponed } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { request } from '../clients.ts';
import { grapevine } from '../command.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');

test('old workers lose cancelled jobs, old owners do not deliver them, and old servers retry postponed ones', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  const run = (names, checkout) => Promise.all(names.map((name) => cluster.run(name, checkout)));
  const nodes = ['node-1', 'node-2', 'node-3'];
  await run(nodes, root);
  await run(['bff-web', 'bff-mobile', 'bff-service'], root);
  await run(['gateway'], root);
  const { stdout } = await grapevine('token', '--subject', 'ada', '--scope', scopes.join(' '), '--data-dir', dataDir);
  const token = stdout.trim();
  const clientBy = (library) => resources.adopt(library({ url: cluster.gateway, token }), (one) => one.close());
  const queue = clientBy(connect).queue('reports');
  const add = (body) => queue.add(body, { acks: 3 });

  const [running, waiting] = [await add('running'), await add('waiting')];
  const oldClient = clientBy((await import(join(released, 'client/src/connect.ts'))).connect);
  const signals = [];
  const hang = ({ signal }) =>
    new Promise((resolve) => signals.push(signal) && signal.addEventListener('abort', resolve));
  const oldWorking = oldClient.queue('reports').work(hang, { onLeaseLost: () => undefined });
  await until('the old worker has a job', () => signals.length > 0);
  assert.deepEqual([await waiting.cancel(), await running.cancel()], [true, true]);
  await until('it has lost the job', () => signals[0].aborted, 60_000);
  oldClient.close();
  await oldWorking;

  for (const replaced of [nodes, ['bff-service']]) {
    await run(replaced, released);
    const job = await add('postponed');
    const url = `${cluster.gateway}/mobile/v1/queues/reports/jobs/${job.id}/cancel`;
    const isRefused = async () => /release 0\.3\.0/.test((await request(url, { token, json: {} })).body.detail);
    await until('the old owner is named as the reason why it cannot be cancelled', isRefused, 60_000);
    const ran = [];
    const done = new AbortController();
    const handle = async ({ body }) => {
      if (ran.push(body) === 1) throw new JobPostponed('closed', 10);
      // Long enough for the worker to ask for cancellations.
      await pause(1_500);
    };
    const working = queue.work(handle, { signal: done.signal });
    await until('the job is settled', async () => (await queue.inspect()).depth === 0, 60_000);
    done.abort();
    await working;
    assert.deepEqual(ran, ['postponed', 'postponed']);
  }
  assert.deepEqual(
    cluster.errors.filter((line) => line.startsWith('node-')),
    [],
  );
});
