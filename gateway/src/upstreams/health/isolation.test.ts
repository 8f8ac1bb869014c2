import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startRecordingUpstream } from '@grapevine/test/gateway/support/recording-upstream.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';
import { isIsolated } from './isolation.ts';

const of = (reached, known) => ({ reached, known });

for (const [situation, own, other, expected] of [
  ['its host is cut off', of(1, 3), of(2, 3), true],
  ['its host has never heard of the others', of(1, 1), of(2, 2), true],
  ['two hosts of five are cut off', of(2, 5), of(3, 5), true],
  ['it is the first to notice a dead node', of(2, 3), of(3, 3), false],
  ['most nodes are down', of(1, 3), of(1, 3), false],
  ['two nodes have lost each other', of(1, 2), of(1, 2), false],
  ['its seeds name removed nodes', of(1, 3), of(1, 1), false],
  ['there is one node', of(1, 1), of(1, 1), false],
]) {
  test(`a BFF is ${expected ? '' : 'not '}isolated if ${situation}`, () => {
    assert.deepEqual([isIsolated(own, [other]), isIsolated(other, [own])], [expected, false]);
  });
}

async function startBff(t, name, nodes) {
  const bff = { ...(await startRecordingUpstream()), nodes, status: 200 };
  t.after(() => bff.stop());
  bff.respondWith(({ url }, response) => {
    if (url === '/readyz') response.end(JSON.stringify({ nodes: bff.nodes }));
    else if (url.endsWith('/stream')) response.writeHead(200, { 'content-type': 'text/event-stream' }).write(':\n\n');
    else response.writeHead(bff.status).end(name);
  });
  return bff;
}

/** The gateway prefers the local BFF, because the remote one is a standby. */
async function start(t, remoteNodes) {
  const [local, remote] = [await startBff(t, 'local', of(3, 3)), await startBff(t, 'remote', remoteNodes)];
  const gateway = await startRunningGateway({
    upstreams: { mobile: [local.url, { url: remote.url, weight: 0 }] },
    healthCheck: { intervalMs: 100, timeoutMs: 60_000 },
  });
  t.after(() => gateway.stop());
  const untilStates = (expected) =>
    until(expected, async () => {
      const { upstreams } = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
      const { instances } = upstreams.find(({ name }) => name === 'mobile');
      return instances.map(({ state, release }) => release && state).join() === expected;
    });
  await untilStates('sound,sound');
  const served = async () => (await gateway.fetch('/mobile/v1/topics')).text();
  return { gateway, local, remote, untilStates, served };
}

test('requests and streams leave an isolated BFF, until it reaches a majority again', async (t) => {
  const { gateway, local, untilStates, served } = await start(t, of(2, 3));
  const stream = await gateway.fetch('/mobile/v1/topics/chat/stream');
  local.nodes = of(1, 3);
  await untilStates('isolated,sound');
  assert.equal(await served(), 'remote');
  await stream.text();
  local.nodes = of(3, 3);
  await untilStates('sound,sound');
  assert.equal(await served(), 'local');
});

test('an isolated BFF gets no retries, but serves once it is the last', async (t) => {
  const { local, remote, untilStates, served } = await start(t, of(2, 3));
  local.nodes = of(1, 1);
  await untilStates('isolated,sound');
  remote.status = 503;
  for (let count = 0; count < 5; count++) assert.equal(await served(), 'remote');
  await remote.stop();
  assert.equal(await served(), 'local');
});

test('an instance that reports no nodes stays in use', async (t) => {
  const { local, served } = await start(t, of(3, 3));
  local.nodes = undefined;
  const before = local.checks();
  await until('two checks', () => local.checks() > before + 1);
  assert.equal(await served(), 'local');
});
