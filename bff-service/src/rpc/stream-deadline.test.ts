import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { after, before, test } from 'node:test';
import { type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest(1);
  // The first call to a node is slow. The deadline has to pass after a stream has begun.
  await service.messages().list({ topic: 'quiet' });
});
after(() => service.stop());

const streams = [
  { path: '/grapevine.v1.Messages/Subscribe', message: '\n\x05quiet', isEnded: true },
  { path: '/grapevine.v1.Messages/PublishStream', message: '\n\x03\n\x01a', isEnded: false },
  { path: '/grapevine.v1.Queues/Work', message: '', isEnded: false },
  { path: '/grpc.health.v1.Health/Watch', message: '', isEnded: true },
  { path: '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo', message: ':\x00', isEnded: false },
];

// Generated clients end a call at its deadline themselves, and would hide what the server does.
for (const { path, message, isEnded } of streams) {
  test(`${path} ends with DEADLINE_EXCEEDED after the client's timeout`, { timeout: 30_000 }, async (context) => {
    const session = connect(service.url);
    context.after(() => session.destroy());
    const headers = { 'content-type': 'application/grpc', 'grpc-timeout': '500m', ...service.identity() };
    const stream = session.request({ ':method': 'POST', ':path': path, ...headers }).resume();
    if (isEnded || message !== '') stream.write(Buffer.from([0, 0, 0, 0, message.length, ...Buffer.from(message)]));
    if (isEnded) stream.end();
    const [trailers] = await once(stream, 'trailers');
    assert.equal(trailers['grpc-status'], '4');
  });
}
