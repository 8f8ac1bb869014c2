import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import { test } from 'node:test';
import { traceRequests } from './trace-requests.ts';

const headers = { traceparent: `00-${'1'.repeat(32)}-${'1'.repeat(16)}-01` };

/** `get` returns the request, and what ends its connection. */
const protocols = {
  'HTTP/1.1': {
    createServer: http.createServer,
    get(url: string) {
      const request = http.get(url, { headers, agent: false });
      return { request, connection: request };
    },
  },
  'HTTP/2': {
    createServer: http2.createServer,
    get(url: string) {
      const connection = http2.connect(url);
      return { request: connection.request(headers), connection };
    },
  },
};

const cases = [
  ['a complete response', false, (response) => response.end('a')],
  ['a stream that the client leaves', false, (response, leave) => response.write('a', leave)],
  ['status 503', true, (response) => response.writeHead(503).end()],
  ['an aborted response', true, (response) => response.write('a', () => response.destroy(new Error('aborted')))],
];

for (const [protocol, { createServer, get }] of Object.entries(protocols)) {
  test(`the span of a request by ${protocol} fails only if the server has failed`, async () => {
    for (const [name, expected, respond] of cases) {
      const ended = Promise.withResolvers();
      const trace = traceRequests({ begin: () => ({ end: ended.resolve }) });
      const leave = () => connection.destroy();
      const server = createServer((request, response) => trace(request, response, () => respond(response, leave)));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { request, connection } = get(`http://127.0.0.1:${server.address().port}`);
      request.on('error', () => {});
      const { failed } = await ended.promise;
      leave();
      await new Promise((resolve) => server.close(resolve));
      assert.equal(failed, expected, name);
    }
  });
}
