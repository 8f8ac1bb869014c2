import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { longDrain, readyPorts, startWorkers } from '@grapevine/test/gateway/support/gateway-process.ts';
import { Http2Client } from '@grapevine/test/gateway/support/http2-client.ts';
import { startRecordingUpstream } from '@grapevine/test/gateway/support/recording-upstream.ts';
import { signWithHmac } from '@grapevine/test/gateway/support/running-gateway.ts';

const patientMs = 60_000;
/** Response time of the upstream, so that some requests are always in flight. */
const answerMs = 30;
const clientCount = 4;
const unlimited = JSON.stringify({ perSecond: 1_000_000, burst: 1_000_000 });

test('SIGTERM under load by HTTP/2 loses no accepted request', async () => {
  const upstream = await startRecordingUpstream();
  upstream.respondWith((request, response) => {
    if (request.url === '/web/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
    else request.resume().once('end', () => setTimeout(() => response.end('whole'), answerMs));
  });
  const gateway = await startWorkers(2, {
    ...longDrain,
    GRAPEVINE_GATEWAY__UPSTREAMS__WEB: JSON.stringify([upstream.url]),
    GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: unlimited,
    GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: unlimited,
  });
  const { http } = await readyPorts(gateway);
  const headers = { authorization: `Bearer ${await signWithHmac('alice')}` };
  const clients = Array.from({ length: clientCount }, () => new Http2Client(`http://127.0.0.1:${http}`, headers));
  const events = clients.map((client) => client.open('/web/events', { ':method': 'GET' }).end());
  await Promise.all(events.map((stream) => once(stream, 'response')));
  const comments = events.map((stream) => text(stream));

  let answered = 0;
  let refused = 0;
  /** Sends one request after the other, until the gateway asks for another connection. */
  const load = async (client: Http2Client): Promise<void> => {
    while (!client.session.closed && !client.session.destroyed) {
      const stream = client.open('/web/x', { ':method': 'POST' }).end('a message');
      const body = text(stream).catch(() => 'broken');
      await new Promise((resolve) => stream.once('close', resolve));
      if ((await body) === 'whole') answered++;
      else if (stream.rstCode === constants.NGHTTP2_REFUSED_STREAM) refused++;
    }
  };
  const loads = clients.flatMap((client) => Array.from({ length: 5 }, () => load(client)));
  await until('the load flows', () => answered > 100, patientMs);
  gateway.child.kill('SIGTERM');
  await Promise.all(loads);
  assert.deepEqual(await gateway.exit, { code: 0, signal: null });
  await upstream.stop();

  const taken = upstream.received.filter(({ method }) => method === 'POST').length;
  assert.equal(answered, taken, `each request that was passed on got its response; ${refused} were refused`);
  for (const { goaways } of clients) assert.equal(goaways[0], constants.NGHTTP2_NO_ERROR);
  assert.deepEqual(new Set(await Promise.all(comments)), new Set([': the server goes away\n\n']));
  assert.equal(gateway.errors(), '');
  for (const client of clients) client.close();
});
