import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { after, before, beforeEach, describe, test } from 'node:test';
import { listen } from '@grapevine/shared/http/listen.ts';
import { z } from 'zod';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { until } from '../../fixtures/until.ts';
import { type RecordingUpstream, startRecordingUpstream } from '../support/recording-upstream.ts';
import { engines, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

/**
 * Errors of a connection on which a request was sent. Most of them also occur for connections that were never opened.
 */
const endings = ['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH', 'ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'ENOTFOUND'];

/** Number of connections opened by this process. */
const made = new Set<Socket>();
const onMade = (message: unknown): void => void made.add((message as { readonly socket: Socket }).socket);
before(() => subscribe('net.client.socket', onMade));
after(() => unsubscribe('net.client.socket', onMade));

for (const engine of engines) {
  describe(`a connection that is lost after the request was sent, by ${engine}`, () => {
    let gateway: RunningGateway;
    let upstreams: RecordingUpstream[];
    let ending = '';

    before(async () => {
      upstreams = [await startRecordingUpstream(), await startRecordingUpstream()];
      // Neither the breaker nor the ejection of an instance may prevent a second attempt.
      const settings = { breaker: { failureRatio: 1, volume: 10_000 }, ejection: { failures: 1_000 } };
      gateway = await startRunningGateway({ upstreams: { web: upstreams.map(({ url }) => url) }, ...settings }, engine);
    });
    after(async () => {
      await gateway.stop();
      for (const upstream of upstreams) await upstream.stop();
    });
    beforeEach(() => {
      let lost = false;
      for (const upstream of upstreams) {
        upstream.respondWith((request, response) => {
          request.resume().once('end', () => {
            if (lost) return void response.end();
            lost = true;
            const error = Object.assign(new Error(`read ${ending}`), { code: ending, syscall: 'read' });
            for (const socket of made) if (socket.localPort === request.socket.remotePort) socket.destroy(error);
          });
        });
      }
    });

    test('a connection that was never opened: any request is retried elsewhere', async () => {
      const web = [`http://127.0.0.1:${await lastingPort()}`, upstreams[0]?.url ?? ''];
      const pair = await startRunningGateway({ upstreams: { web } }, engine);
      upstreams[0]?.respondWith((request, response) => void request.resume().once('end', () => response.end()));
      try {
        const init = { method: 'POST', body: 'x' };
        for (let count = 0; count < 10; count++) assert.equal((await pair.fetch('/web/x', init)).status, 200);
      } finally {
        await pair.stop();
      }
    });

    const begun = (): number => upstreams.reduce((sum, upstream) => sum + upstream.started(), 0);

    for (const code of endings) {
      test(`${code}: only idempotent requests are retried`, async () => {
        ending = code;
        const before = begun();
        assert.equal((await gateway.fetch('/web/x', { method: 'POST', body: 'x' })).status, 502);
        assert.equal(begun(), before + 1);
      });

      test(`${code}: requests with an idempotency key are retried`, async () => {
        ending = code;
        const before = begun();
        const headers = { 'idempotency-key': 'k' };
        assert.equal((await gateway.fetch('/web/x', { method: 'POST', body: 'x', headers })).status, 200);
        assert.equal(begun(), before + 2);
      });
    }
  });
}

/** Private text, which can appear anywhere in a response. */
const secret = 'fourteen-crates';
/** How loggers write the bytes of a buffer. */
const asNumbers = [...Buffer.from(secret)].join(',');

const malformed: Readonly<Record<string, string>> = {
  'no HTTP at all': `${secret}\r\n\r\n`,
  'a status line with more': `HTTP/1.1 2x0 ${secret}\r\n\r\n`,
  'a status that does not exist': `HTTP/1.1 099 ${secret}\r\nX-Name: ${secret}\r\nContent-Length: 0\r\n\r\n`,
  'a header name with a space': `HTTP/1.1 200 OK\r\n${secret} x: ${secret}\r\n\r\n`,
  'a header value with a null byte': `HTTP/1.1 200 OK\r\nX-Name: ${secret}\0\r\n\r\n`,
  'a length that is none': `HTTP/1.1 200 OK\r\nContent-Length: ${secret}\r\n\r\n${secret}`,
  'two lengths': `HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n${secret}`,
  'a chunk without a size': `HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n${secret}\r\n`,
  'headers that never end': `HTTP/1.1 200 OK\r\nX-Name: ${secret.repeat(10_000)}`,
  'a body that breaks off': `HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n${secret}`,
  'a switch of protocols': `HTTP/1.1 101 Switching Protocols\r\nUpgrade: ${secret}\r\nConnection: upgrade\r\n\r\n${secret}`,
};

for (const engine of engines) {
  describe(`the log contains nothing of a malformed response, by ${engine}`, () => {
    let gateway: RunningGateway;
    before(async () => {
      gateway = await startRunningGateway({ breaker: { failureRatio: 1, volume: 10_000 } }, engine);
    });
    after(() => gateway.stop());

    for (const [name, bytes] of Object.entries(malformed)) {
      test(name, async () => {
        gateway.web.respondWith((_request, response) => void response.socket?.end(bytes, 'latin1'));
        const before = gateway.logs.length;
        const response = await gateway.fetch('/web/x', { method: 'POST', body: 'x' });
        // A valid head may already have been sent; then the response is aborted.
        if (response.status === 200) await assert.rejects(response.text());
        else assert.equal(response.status, 502);
        const lines = (): string => JSON.stringify(gateway.logs.slice(before));
        await until('it is logged', () => lines().includes('"msg":"request"'));
        assert.doesNotMatch(lines(), new RegExp(`${secret}|${asNumbers}`, 'i'));
      });
    }
  });
}

const instanceSchema = z.object({ url: z.string(), healthy: z.boolean() });
const statusSchema = z.object({ upstreams: z.array(z.object({ instances: z.array(instanceSchema) })) });

for (const engine of engines) {
  test(`an instance that announces its stop gets no further requests on idle connections, by ${engine}`, async () => {
    const waiting: (() => void)[] = [];
    const ports: (number | undefined)[] = [];
    const start = () => {
      const server = createServer((request, response) => {
        request.resume();
        ports.push(request.socket.localPort);
        waiting.push(() => response.end());
      });
      const options = { name: 'instance', host: '127.0.0.1', port: 0, portFlag: '-' };
      return listen(server, { ...options, drainMs: 60_000, idleGraceMs: 60_000 });
    };
    const instances = [await start(), await start()];
    const [stopping] = instances;
    assert.ok(stopping !== undefined);
    const web = instances.map(({ url }) => url);
    // Only requests may show the gateway that an instance stops.
    const gateway = await startRunningGateway({ upstreams: { web }, healthCheck: { intervalMs: 3_600_000 } }, engine);
    const send = async (count: number): Promise<void> => {
      const responses = Array.from({ length: count }, () => gateway.fetch('/web/x', { method: 'POST', body: 'x' }));
      await until('all arrived', () => waiting.length === count);
      for (const respond of waiting.splice(0)) respond();
      for (const response of await Promise.all(responses)) assert.equal(response.status, 200);
    };
    try {
      await send(8);
      const stopped = stopping.stop();
      // The load is balanced at random: several requests may be necessary until one reaches the instance.
      do await send(1);
      while (ports.at(-1) !== stopping.port);
      const isKnown = async (): Promise<boolean> => {
        const { upstreams } = statusSchema.parse(await (await fetch(`${gateway.adminUrl}/upstreams`)).json());
        const all = upstreams.flatMap((upstream) => upstream.instances);
        return all.some(({ url, healthy }) => url === stopping.url && !healthy);
      };
      await until('the gateway knows it', isKnown);
      await gateway.stop();
      await stopped;
    } finally {
      await gateway.stop();
      for (const instance of instances) await instance.stop();
    }
  });
}
