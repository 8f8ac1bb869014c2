import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { brotliCompressSync, gzipSync } from 'node:zlib';
import { create, toBinary } from '@bufbuild/protobuf';
import { createAsyncIterable, encodeEnvelope } from '@connectrpc/connect/protocol';
import { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { holdQuotaPeriods } from '@grapevine/test/fixtures/library-timers.ts';
import { PublishRequestSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { protocols, type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';
import { countFields } from './count-fields.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest(1);
});
after(() => service.stop());

let users = 0;
const newUser = () => ({ subject: `user-${users++}`, scopes: ['messages:read:a', 'messages:post:a'] });

/** Returns the status, the headers and the body of a response as one text. */
async function send(path, headers, body, user = newUser()): Promise<string> {
  const init = { method: body ? 'POST' : 'GET', headers: { ...headers, ...service.identity(user) }, body };
  const response = await fetch(`${service.url}/${path}`, init);
  const text = await response.text();
  const isBase64 = headers['content-type']?.endsWith('-text');
  return `${response.status} ${[...response.headers]} ${isBase64 ? atob(text) : text}`.replaceAll('%20', ' ');
}

const list = 'grapevine.v1.Messages/List';
/** Fields that no message has. */
const unknownFields = (count) => Buffer.alloc(2 * count, Buffer.from([0x78, 0]));
const binary = unknownFields(20_001);
const json = Buffer.from(JSON.stringify({ topic: Array(20_001).fill(0) }));
const inUrl = gzipSync(binary).toString('base64url');
const ways = {
  JSON: [list, { 'content-type': 'application/json' }, json],
  binary: [list, { 'content-type': 'application/proto' }, binary],
  brotli: [list, { 'content-type': 'application/proto', 'content-encoding': 'br' }, brotliCompressSync(binary)],
  'a URL': [`${list}?encoding=proto&base64=1&compression=gzip&message=${inUrl}`, {}, undefined],
  'gRPC-Web': [
    list,
    { 'content-type': 'application/grpc-web+json', 'grpc-encoding': 'gzip' },
    encodeEnvelope(1, gzipSync(json)),
  ],
  Base64: [list, { 'content-type': 'application/grpc-web-text' }, encodeEnvelope(0, binary).toBase64()],
  'a stream': [
    'grapevine.v1.Messages/Subscribe',
    { 'content-type': 'application/connect+proto', 'connect-content-encoding': 'gzip' },
    encodeEnvelope(1, gzipSync(binary)),
  ],
};

for (const [way, request] of Object.entries(ways)) {
  test(`an end user's message with too many values is not decoded: ${way}`, async () => {
    assert.match(await send(...request), /Expected at most 20000 values/);
  });
}

test('refused messages use up the quota for parsing, but only of their sender', async (t) => {
  holdQuotaPeriods(t);
  const [path, headers] = ways.binary;
  const user = newUser();
  const statusOf = async (sender) => (await send(path, headers, unknownFields(16_000), sender)).slice(0, 3);
  const statuses = [await statusOf(user), await statusOf(user), await statusOf(user), await statusOf(newUser())];
  assert.deepEqual(statuses, ['400', '400', '429', '400']);
});

test('the large messages of end users arrive unchanged by every protocol', async () => {
  const message = { topic: 'a', body: 'ä'.repeat(100_000), headers: { a: 'b' } };
  for (const protocol of protocols) {
    const client = service.messages(protocol, newUser());
    const { published } = await client.publish({ message, acks: 1 });
    assert.equal((await client.get({ id: published.id })).message.body, message.body);
  }
});

test('a stream that exceeds the quota for parsing is slowed down, and does not end', async (t) => {
  const parse = t.mock.method(Quotas.prototype, 'parse');
  const limited = new GrapevineError('RATE_LIMITED', '', { retryAfterSeconds: 0 });
  parse.mock.mockImplementationOnce(() => Promise.reject(limited), 1);
  const requests = createAsyncIterable(['1', '2'].map((body) => ({ message: { topic: 'a', body } })));
  const responses = await Array.fromAsync(service.messages('gRPC', newUser()).publishStream(requests));
  assert.deepEqual(
    [responses.map(({ result }) => result.case), parse.mock.callCount()],
    [['published', 'published'], 3],
  );
});

test('fields are counted at every level, and cannot hide behind a wrong wire type', () => {
  const request = create(PublishRequestSchema, { message: { topic: 'a', headers: { a: 'b' } }, acks: 1 });
  assert.equal(countFields(toBinary(PublishRequestSchema, request), PublishRequestSchema, 100), 6);
  const acksAsBytes = Uint8Array.of((PublishRequestSchema.field.acks.number << 3) | 2, 2, 0x78, 0);
  assert.throws(() => countFields(acksAsBytes, PublishRequestSchema, 100), { code: 'BAD_REQUEST' });
});

test('the public services take only short messages', async () => {
  const [, headers, body] = ways.brotli;
  assert.match(await send('grpc.health.v1.Health/Check', headers, body), /^413 /);
});
