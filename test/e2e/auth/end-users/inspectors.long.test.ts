import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { connect, JobRejected } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { publishedOperations } from '../../messaging/ways/published-operations.ts';
import { tokenOf } from '../revocation/credentials.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
});

test('cluster:inspect allows only reads of queues and revocations, and only for topics that the caller may read', async () => {
  const tokenWith = (scope) => tokenOf(cluster.dataDir, 'support', { scope: `cluster:inspect ${scope}` });
  const operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) =>
    one.close(),
  );
  await operator.queue('salaries').add('rejected');
  const rejected = new AbortController();
  const reject = () => {
    rejected.abort();
    throw new JobRejected('too high');
  };
  await operator.queue('salaries').work(reject, { signal: rejected.signal });
  const { id } = await operator.queue('salaries').add('secret');
  const sessionManager = resources.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  const operations = await publishedOperations(
    cluster.gateway,
    createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }),
  );
  const names = {
    topic: 'salaries',
    pattern: 'salaries',
    group: 'salaries',
    name: 'salaries',
    node: 'node-1',
    session: 'tab',
  };
  const summary = {
    token: cluster.tokens.operator,
    json: { query: '{ deadLetterSummary(group: "salaries") { snapshot } }' },
  };
  const snapshot = await until('the dead letter is counted', async () => {
    return (await request(`${cluster.gateway}/web/graphql`, summary)).body.data.deadLetterSummary.snapshot ?? false;
  });
  const values = {
    ...names,
    snapshot,
    id,
    schema: {},
    from: '2030-01-01T00:00:00Z',
    body: '"text"',
    idempotencyKey: 'k',
  };
  const reads =
    /(?: |\/)(?:queueGroups?|unsettledMessages|(?:list)?deadLetters|deadLetter(?:Ids|Summary)|failedAttempts|finishedJobs|listGroups|inspect(?:Group)?|(?:get)?job|jobUpdates|watchJobs|(?:list)?revocations)$/i;
  const [inspector, reader, blind, writer] = await Promise.all(
    ['', 'messages:read', 'messages:read:news', 'messages:read messages:write'].map(tokenWith),
  );
  for (const [name, call] of operations) {
    if (reads.test(name))
      assert.equal(await call(reader, { ...values, ids: name.startsWith('gRPC') ? [id] : id }), 'ok', name);
    else assert.equal(await call(inspector, values), 'FORBIDDEN', name);
    if (!reads.test(name) && /queue|group|letter|job/i.test(name))
      assert.equal(await call(reader, values), 'FORBIDDEN', name);
  }
  assert.equal(await operations.get('REST cancelJob')(writer, values), 'FORBIDDEN');
  assert.equal(await operations.get('REST inspectGroup')(blind, values), 'FORBIDDEN');
  assert.equal(await operations.get('REST getJob')(blind, values), 'NOT_FOUND');
  const query = '{ topics(pattern: "sal*") { edges { cursor } } queueGroups(askOwners: true) { nodes { name } } }';
  const { body } = await request(`${cluster.gateway}/web/graphql`, { token: blind, json: { query } });
  assert.deepEqual(body, { data: { topics: { edges: [] }, queueGroups: { nodes: [] } } });
});
