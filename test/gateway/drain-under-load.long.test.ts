import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, request as httpRequest } from 'node:http';
import { test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { echoWebSocket } from './support/echo-websockets.ts';
import { longDrain, readyPorts, startWorkers } from './support/gateway-process.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { signWithHmac } from './support/running-gateway.ts';

const patientMs = 60_000;
/** 500 requests per second: five every ten milliseconds, however long the responses take. */
const intervalMs = 10;
const atOnce = 5;
/**
 * The gateway serves idle connections for one second. If this process stalls, it must read which of them have closed
 * before it sends again. That takes some rounds of the event loop.
 */
const stalledMs = 500;
/** Response time of the upstream, so that some requests are always in flight. */
const answerMs = 30;
const streamCount = 5;

interface Counts {
  sent: number;
  answered: number;
  /** Responses that told the client to open another connection. */
  told: number;
  /** Failures on a connection that had already carried a response. */
  brokenReused: number;
  brokenFresh: number;
}

for (const workers of [1, 2]) {
  test(`SIGTERM under load loses no accepted request, with ${workers} process(es)`, async () => {
    const upstream = await startRecordingUpstream();
    upstream.upgradeWith(echoWebSocket);
    upstream.respondWith((request, response) => {
      if (request.url === '/web/events')
        response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
      else request.resume().once('end', () => setTimeout(() => response.end('whole'), answerMs));
    });
    const unlimited = JSON.stringify({ perSecond: 1_000_000, burst: 1_000_000 });
    const gateway = await startWorkers(workers, {
      ...longDrain,
      GRAPEVINE_GATEWAY__UPSTREAMS__WEB: JSON.stringify([upstream.url]),
      GRAPEVINE_GATEWAY__RATE_LIMIT__PRINCIPAL: unlimited,
      GRAPEVINE_GATEWAY__RATE_LIMIT__ADDRESS: unlimited,
    });
    const { http } = await readyPorts(gateway);
    const authorization = `Bearer ${await signWithHmac('alice')}`;
    const url = `http://127.0.0.1:${http}`;
    const streams = await Promise.all(
      Array.from({ length: streamCount }, () => fetch(`${url}/web/events`, { headers: { authorization } })),
    );
    // Node's WebSocket accepts headers, but its type is that of the browser's.
    const options = { headers: { authorization } } as unknown as string[];
    const sockets = Array.from({ length: streamCount }, () => new WebSocket(`ws://127.0.0.1:${http}/web/x`, options));
    await Promise.all(sockets.map((socket) => once(socket, 'open')));
    const closes = sockets.map((socket) => once(socket, 'close') as Promise<[CloseEvent]>);

    const counts: Counts = { sent: 0, answered: 0, told: 0, brokenReused: 0, brokenFresh: 0 };
    const agent = new Agent({ keepAlive: true });
    let pending = 0;
    const send = (): void => {
      counts.sent++;
      pending++;
      const headers = { authorization, 'content-type': 'text/plain' };
      // A publish is not safe to retry, so every one that reached the upstream must have got its response.
      const outgoing = httpRequest(`${url}/web/x`, { method: 'POST', agent, headers }, (response) => {
        let body = '';
        response.on('data', (chunk) => {
          body += String(chunk);
        });
        response.once('close', () => {
          if (response.statusCode === 200 && body === 'whole') counts.answered++;
          if (response.headers.connection === 'close') counts.told++;
        });
      });
      outgoing.once('error', () => {
        if (outgoing.reusedSocket) counts.brokenReused++;
        else counts.brokenFresh++;
      });
      outgoing.once('close', () => pending--);
      outgoing.end('a message');
    };
    let lastTickMs = performance.now();
    let ticksToSkip = 0;
    const load = setInterval(() => {
      if (performance.now() - lastTickMs > stalledMs) ticksToSkip = 5;
      lastTickMs = performance.now();
      if (ticksToSkip-- > 0) return;
      for (let count = 0; count < atOnce; count++) send();
    }, intervalMs);
    await until('the load flows', () => counts.answered > 500, patientMs);

    gateway.child.kill('SIGTERM');
    const ended = await gateway.exit;
    clearInterval(load);
    await until('every request has ended', () => pending === 0, patientMs);
    agent.destroy();
    await upstream.stop();

    assert.deepEqual(ended, { code: 0, signal: null });
    const taken = upstream.received.filter(({ method }) => method === 'POST').length;
    assert.equal(counts.answered, taken, `${JSON.stringify(counts)}: each request that was passed on got its answer`);
    assert.equal(counts.brokenReused, 0, `${JSON.stringify(counts)}: clients were told before their connection closed`);
    assert.ok(counts.told > 0, `${JSON.stringify(counts)}: clients are told to take another connection`);
    assert.equal(counts.sent, counts.answered + counts.brokenFresh);
    for (const stream of streams) assert.equal(await stream.text(), ': the server goes away\n\n');
    for (const close of closes) assert.equal((await close)[0].code, 1001);
    assert.equal(gateway.errors(), '');
  });
}
