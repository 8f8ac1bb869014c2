import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type ServiceUnderTest, startServiceUnderTest } from '../service.fixture.ts';

let service: ServiceUnderTest;
before(async () => {
  service = await startServiceUnderTest(1);
});
after(() => service.stop());

const type = 'application/grpc-web-text';
/** A request for the topic `a`, with its prefix and the message padded separately. */
const request = btoa('\0\0\0\0\x03') + btoa('\n\x01a');

/** The decoded response, until it contains `expected`. */
async function call(method: string, body: string, expected: RegExp): Promise<void> {
  const headers = { 'content-type': type, ...service.identity() };
  const response = await fetch(`${service.url}/grapevine.v1.Messages/${method}`, { method: 'POST', headers, body });
  assert.deepEqual([response.status, response.headers.get('content-type')], [200, type]);
  let text = '';
  const decoded = () => (text.match(/.{4}/g) ?? []).map((group) => atob(group)).join('');
  for await (const chunk of response.body) {
    text += Buffer.from(chunk).toString();
    if (expected.test(decoded())) return;
    if (method === 'Subscribe') await service.messages().publish({ message: { topic: 'a', body: 'live' } });
  }
  assert.match(decoded(), expected);
}

test('a call in Base64 gets its response in Base64', async () => {
  await service.messages().publish({ message: { topic: 'a', body: 'stored' } });
  await call('List', request, /stored.*grpc-status: 0/s);
});

test('a stream delivers its messages while it is open', () => call('Subscribe', request, /live/));

test('a body that is not Base64 is an invalid argument', () =>
  call('List', '{"a": 1}', /Base64.*grpc-status: 3|grpc-status: 3.*Base64/s));

test('a body that is padded after every byte is refused', () =>
  call('List', btoa('\0\0\0\x10\0') + btoa('a').repeat(4_096), /at%20most%201000%20padded%20parts/));
