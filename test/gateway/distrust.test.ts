import assert from 'node:assert/strict';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { test } from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { sendProblem } from '@grapevine/shared/http/problem-handler.ts';
import { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '../fixtures/until.ts';
import { edgeKeys, startRunningGateway } from './support/running-gateway.ts';

/** Accepts callers as a BFF does, by `clock`. */
async function startVerifyingUpstream(clock: ManualClock, keys = edgeKeys): Promise<AsyncDisposable & { url: string }> {
  const verifier = new IdentityVerifier(keys, 'bff', clock);
  const handler = (request: IncomingMessage, response: ServerResponse): void => {
    try {
      response.end(verifier.verify(String(request.headers[identityHeader])).subject);
    } catch (error) {
      sendProblem(request, response, error);
    }
  };
  const server = await listen(createServer(handler), {
    name: 'bff',
    host: '127.0.0.1',
    port: 0,
    portFlag: '',
    drainMs: 0,
  });
  return { url: `http://127.0.0.1:${server.port}`, [Symbol.asyncDispose]: () => server.stop() };
}

const readiness = async (adminUrl: string): Promise<{ status: number; body: string }> => {
  const response = await fetch(`${adminUrl}/readyz`);
  return { status: response.status, body: await response.text() };
};

test('clocks may differ by 30 s in either direction; beyond that the gateway is not ready, and users never get 401', async () => {
  const clock = new ManualClock();
  await using upstream = await startVerifyingUpstream(clock);
  const gateway = await startRunningGateway({
    upstreams: { web: [upstream.url] },
    healthCheck: { intervalMs: 100, timeoutMs: 30_000 },
    retry: { attempts: 1 },
  });
  try {
    for (const skewMs of [29_000, -29_000]) {
      clock.jumpWall(skewMs);
      assert.equal(await (await gateway.fetch('/web/x')).text(), 'alice');
      clock.jumpWall(-skewMs);
    }
    for (const skewMs of [62_000, -62_000]) {
      clock.jumpWall(skewMs);
      const refused = await gateway.fetch('/web/x');
      assert.equal(refused.status, 503);
      const { code, detail } = (await refused.json()) as Record<string, string>;
      assert.equal(code, 'INTERNAL_AUTH_FAILED');
      assert.match(String(detail), /clock/);
      await until('the gateway is not ready', async () => (await readiness(gateway.adminUrl)).status === 503);
      assert.match((await readiness(gateway.adminUrl)).body, /"status":"distrusted","reason":"web: .*clock/);
      clock.jumpWall(-skewMs);
      await until('the gateway is ready', async () => (await readiness(gateway.adminUrl)).status === 200);
    }
  } finally {
    await gateway.stop();
  }
});

test('one instance with another key gets no requests, and the gateway stays ready', async () => {
  const clock = new ManualClock();
  await using good = await startVerifyingUpstream(clock);
  await using bad = await startVerifyingUpstream(clock, fixedKey(new Uint8Array(32).fill(7)));
  const gateway = await startRunningGateway({
    upstreams: { web: [good.url, bad.url] },
    healthCheck: { intervalMs: 100, timeoutMs: 30_000, unhealthyAfter: 1 },
  });
  try {
    await until('the instance is left out', async () => {
      const text = await (await fetch(`${gateway.adminUrl}/upstreams`)).text();
      return /"healthy":false,"distrust":"[^"]*secrets\.edgeKeyFile/.test(text);
    });
    for (let i = 0; i < 20; i++) {
      const response = await gateway.fetch('/web/x', { method: 'POST' });
      assert.equal(await response.text(), 'alice');
    }
    assert.equal((await readiness(gateway.adminUrl)).status, 200);
  } finally {
    await gateway.stop();
  }
});
