/**
 * Processes of the previous release know no results. They must not be harmed by them, and no caller may wait for ever
 * because of them.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, JobRejected } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { errorOf, request } from '../clients.ts';
import { grapevine } from '../command.ts';
import { untilRootsEqual } from '../node-api.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');
const nodes = ['node-1', 'node-2', 'node-3'];

test('old owners and workers settle jobs without results, and old nodes keep the results of new ones', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  const runNodes = (checkout) => Promise.all(nodes.map((name) => cluster.run(name, checkout)));
  await runNodes(released);
  await Promise.all(['bff-web', 'bff-mobile', 'bff-service'].map((name) => cluster.run(name, root)));
  await cluster.run('gateway', root);
  const { stdout } = await grapevine('token', '--subject', 'ada', '--scope', scopes.join(' '), '--data-dir', dataDir);
  const token = stdout.trim();
  const clientBy = (library) => resources.adopt(library({ url: cluster.gateway, token }), (one) => one.close());
  const client = clientBy(connect);
  const queue = client.queue('reports');
  const add = (body) => queue.add(body, { acks: 3 });
  const workOff = async (worker) => {
    const done = new AbortController();
    const handle = async ({ body, progress }) => {
      await progress?.(0.5);
      if (body === 'bad') throw new JobRejected('no paper');
      return body;
    };
    const working = worker.queue('reports').work(handle, { signal: done.signal });
    await until('the group has settled its jobs', async () => (await queue.inspect()).depth === 0);
    done.abort();
    await working;
  };
  const call = (method, json) =>
    until(method, async () => {
      const { status, body } = await request(`${cluster.gateway}/grapevine.v1.Queues/${method}`, { token, json });
      return status === 200 && body;
    });

  const [unrecorded, dead] = [await add('good'), await add('bad')];
  await workOff(client);
  const refusal = await request(`${cluster.gateway}/mobile/v1/queues/reports/jobs/${dead.id}`, { token });
  assert.equal(errorOf(refusal)?.code, 'UNAVAILABLE');
  assert.match(refusal.body.detail, /release 0\.3\.0/);

  await runNodes(root);
  await assert.rejects(dead.result(), { state: 'dead', reason: 'no paper' });
  await assert.rejects(unrecorded.result(), { state: 'done', reason: /No result was recorded/ });
  const silent = await add('good');
  await workOff(clientBy((await import(join(released, 'client/src/connect.ts'))).connect));
  assert.equal(await silent.result(), undefined);
  // An old worker does not abandon its last request, which would take the next job.
  await until('no request waits for jobs', async () => {
    const json = { query: '{ queueGroup(name: "reports") { activity { waitingWorkers } } }' };
    const { body } = await request(`${cluster.gateway}/web/graphql`, { token, json });
    return body.data.queueGroup.activity.waitingWorkers === 0;
  });
  const kept = await add('kept');
  await workOff(client);
  await add('interrupted');
  const { jobs } = await call('Lease', { group: 'reports', waitMs: 20_000 });

  await runNodes(released);
  const { results } = await call('Settle', {
    group: 'reports',
    settlements: [{ receipt: jobs[0].receipt, result: '1' }],
  });
  assert.deepEqual(results, ['SETTLEMENT_RESULT_SETTLED']);
  await untilRootsEqual(cluster.nodes);
  assert.deepEqual(await client.topics(), ['reports', 'reports.dead']);

  await runNodes(root);
  assert.equal(await kept.result(), 'kept');
  assert.deepEqual(
    cluster.errors.filter((line) => line.startsWith('node-')),
    [],
  );
});
