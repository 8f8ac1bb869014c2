import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { startVanishingHost, type VanishingHost } from '../fixtures/vanishing-host.ts';
import { type RecordingUpstream, startRecordingUpstream } from './support/recording-upstream.ts';
import { type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

/** Far longer than a test may take: anything that ends sooner was detected. */
const never = 600_000;

describe('an upstream whose host vanishes without a word', { timeout: 120_000 }, () => {
  let gateway: RunningGateway;
  let behind: RecordingUpstream;
  let other: RecordingUpstream;
  let host: VanishingHost;

  before(async () => {
    [behind, other] = await Promise.all([startRecordingUpstream(), startRecordingUpstream()]);
    host = await startVanishingHost(behind.port);
  });
  after(() => Promise.all([host.stop(), behind.stop(), other.stop()]));
  afterEach(() => gateway.stop());
  beforeEach(async () => {
    host.comeBack();
    // A new gateway, because connections that the last test began can still be completed.
    const settings = { upstreamTimeoutMs: never, deadlineMs: never, breaker: { failureRatio: 1, volume: 10_000 } };
    gateway = await startRunningGateway({ upstreams: { web: [host.url, other.url] }, ...settings });
    const begun = behind.started();
    await until('it is used', async () => {
      assert.equal((await gateway.fetch('/web/x')).status, 200);
      return behind.started() > begun;
    });
  });

  async function isHealthy(): Promise<boolean | undefined> {
    const { upstreams } = (await (await fetch(`${gateway.adminUrl}/upstreams`)).json()) as {
      upstreams: { name: string; instances: { url: string; healthy: boolean }[] }[];
    };
    const instances = upstreams.find(({ name }) => name === 'web')?.instances ?? [];
    return instances.find(({ url }) => url === host.url)?.healthy;
  }

  test('idempotent requests are retried at another instance, which also gets the next ones', async () => {
    await host.vanish();
    const responses = await Promise.all(Array.from({ length: 20 }, () => gateway.fetch('/web/x')));
    assert.deepEqual(new Set(responses.map(({ status }) => status)), new Set([200]));
    await until('it counts as ill', async () => (await isHealthy()) === false);
    for (let count = 0; count < 20; count++) {
      assert.equal((await gateway.fetch('/web/x', { method: 'POST', body: 'x' })).status, 200);
    }
  });

  test('other requests are retried if they were not sent, and otherwise end with 504', async () => {
    await host.vanish();
    const begun = other.started();
    const init = { method: 'POST', body: 'x' };
    const responses = await Promise.all(Array.from({ length: 20 }, () => gateway.fetch('/web/x', init)));
    const statuses = responses.map(({ status }) => status);
    const unknown = statuses.filter((status) => status === 504);
    assert.equal(statuses.filter((status) => status === 200).length, 20 - unknown.length);
    assert.equal(other.started(), begun + 20 - unknown.length, 'none was carried out twice');
    // At most one connection was open before.
    assert.ok(unknown.length <= 1, `${unknown.length} requests ended with 504`);
  });

  test('event streams end, so that clients reconnect', async () => {
    behind.respondWith((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: a\n\n');
    });
    let stream: Response | undefined;
    await until('a stream is open there', async () => {
      const response = await gateway.fetch('/web/x');
      if (response.headers.get('content-type') === 'text/event-stream') stream = response;
      else await response.text();
      return stream !== undefined;
    });
    behind.respondWith((_request, response) => void response.end());
    await host.vanish();
    await Promise.all(Array.from({ length: 20 }, () => gateway.fetch('/web/x')));
    await assert.rejects(stream?.text() ?? Promise.resolve());
  });
});
