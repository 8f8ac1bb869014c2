import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { after, before, test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { Code, createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { defaultMaxWaitMs } from '@grapevine/shared/http/request-pacer.ts';
import { Cluster } from './generated/grapevine/v1/cluster_pb.ts';
import { ErrorDetailSchema } from './generated/grapevine/v1/error_pb.ts';
import { Messages } from './generated/grapevine/v1/messages_pb.ts';
import { Queues } from './generated/grapevine/v1/queues_pb.ts';
import { Health, HealthCheckResponse_ServingStatus as Status } from './generated/grpc/health/v1/health_pb.ts';
import { ServerReflection } from './generated/grpc/reflection/v1/reflection_pb.ts';
import { type ServiceUnderTest, startServiceUnderTest } from './service.fixture.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest(1);
});
after(() => service.stop());

test('reports its health to callers without an identity', async () => {
  const health = createClient(Health, createGrpcTransport({ baseUrl: service.url }));
  assert.equal((await health.check({})).status, Status.SERVING);
  assert.equal((await health.check({ service: 'grapevine.v1.Messages' })).status, Status.SERVING);
  await assert.rejects(health.check({ service: 'grapevine.v1.Nothing' }), /\[not_found\]/);
  const watch = health.watch({ service: 'grapevine.v1.Nothing' })[Symbol.asyncIterator]();
  assert.equal((await watch.next()).value.status, Status.SERVICE_UNKNOWN);
  await watch.return();
  for (const path of ['/healthz', '/readyz']) {
    const response = await fetch(service.url + path);
    assert.equal(response.status, 200);
    assert.ok(Number(response.headers.get('content-length')) > 0, 'gateways read only short responses of known length');
  }
});

test('reflection returns the schema, with the files that it imports', async () => {
  const reflection = createClient(ServerReflection, createGrpcTransport({ baseUrl: service.url }));
  const ask = async (...messageRequests) => {
    const responses = [];
    const requests = messageRequests.map((messageRequest) => ({ messageRequest }));
    for await (const { messageResponse } of reflection.serverReflectionInfo(Readable.from(requests)))
      responses.push(messageResponse);
    return responses;
  };
  const [services, file, unknown] = await ask(
    { case: 'listServices', value: '' },
    { case: 'fileContainingSymbol', value: 'grapevine.v1.Messages.Publish' },
    { case: 'fileByFilename', value: 'nothing.proto' },
  );
  assert.ok(services.value.service.some(({ name }) => name === 'grapevine.v1.Messages'));
  const names = file.value.fileDescriptorProto.map((bytes) => fromBinary(FileDescriptorProtoSchema, bytes).name);
  assert.deepEqual(names, [
    'grapevine/v1/messages.proto',
    'google/protobuf/timestamp.proto',
    'grapevine/v1/error.proto',
  ]);
  assert.equal(unknown.case, 'errorResponse');
});

test('a request with another HTTP method gets the allowed ones in Allow', async () => {
  for (const [name, allowed] of Object.entries({ PublishIf: 'POST', List: 'POST, GET' })) {
    const response = await fetch(`${service.url}/grapevine.v1.Messages/${name}`, { method: 'PUT' });
    assert.deepEqual([response.status, response.headers.get('allow')], [405, allowed]);
  }
});

test('metrics count calls by method and result', async () => {
  await service.messages('gRPC').publish({ message: { topic: 'a', body: 'x' } });
  await service
    .messages('gRPC')
    .publish({ message: { topic: 'a b', body: 'x' } })
    .catch(() => {});
  await fetch(`${service.url}/grapevine.v1.Messages/Publish`, { method: 'PUT' });
  const metrics = await (await fetch(`${service.url}/metrics`)).text();
  for (const code of ['OK', 'InvalidArgument', 'Unimplemented']) {
    assert.match(
      metrics,
      new RegExp(`rpc_duration_seconds_count\\{.*method="grapevine.v1.Messages/Publish",code="${code}"\\} 1`),
    );
  }
});

test('texts that would not fit into the URL of a request to a node are rejected', async () => {
  const text = 'x'.repeat(100_000);
  const [messages, queues, cluster] = [Messages, Queues, Cluster].map((one) => createClient(one, service.transport()));
  const calls = {
    list: () => messages.list({ topic: 'a', after: text }),
    count: () => messages.count({ topic: 'a', after: text }),
    inspect: () => queues.inspect({ group: 'a', after: text }),
    listGroups: () => queues.listGroups({ after: text }),
    listDeadLetters: () => queues.listDeadLetters({ group: 'a', after: text }),
    compare: () => cluster.compare({ a: 'node-1', b: text }),
  };
  const others = [];
  for (const [name, call] of Object.entries(calls)) {
    const { message } = await call().catch((error) => error);
    if (!message?.startsWith('[invalid_argument]')) others.push(`${name}: ${message}`);
  }
  assert.deepEqual(others, []);
});

test('calls for which it has no time get OVERLOADED as an error of gRPC, and health checks pass', async (t) => {
  const shedding = await startServiceUnderTest(1, {}, defaultMaxWaitMs);
  t.after(() => shedding.stop());
  const messages = shedding.messages('gRPC');
  const health = createClient(Health, createGrpcTransport({ baseUrl: shedding.url }));
  // Everything seems to take so long that each turn of the event loop has time for one call.
  let nowMs = performance.now();
  t.mock.method(performance, 'now', () => (nowMs += 10));
  const calls = Array.from({ length: 100 }, () => messages.publish({}).catch((error) => error));
  assert.equal((await health.check({})).status, Status.SERVING);
  const refused = (await Promise.all(calls)).filter(({ code }) => code === Code.Unavailable);
  assert.notEqual(refused.length, 0);
  assert.equal(refused[0].findDetails(ErrorDetailSchema)[0].code, 'OVERLOADED');
  assert.equal(refused[0].metadata.get('grapevine-partial-failure'), 'shed');
});
