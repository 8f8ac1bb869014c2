import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { test } from 'node:test';
import { newPrivateKey } from '@grapevine/shared/http/pem.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { decodeProtectedHeader } from 'jose';
import { AccountSession } from './account-session.ts';

const badNonce = JSON.stringify({ type: 'urn:ietf:params:acme:error:badNonce' });

/** Opens a session with an authority at which `respond` handles `path`. Returns the session, or the error. */
async function outcomeOf(t, path, respond, signal = t.signal) {
  const server = createServer((request, response) => {
    response.setHeader('replay-nonce', 'first');
    if (request.url === path) respond(request, response);
    else response.end(JSON.stringify({ newNonce: `${url}/nonce`, newAccount: `${url}/account`, newOrder: url }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${server.address().port}`;
  const clock = new ManualClock(0);
  const outcomes = [];
  const note = (outcome) => outcomes.push(outcome);
  const ports = { clock, random: new SeededRandom(1), signal };
  AccountSession.open({ directory: url, privateKey: newPrivateKey() }, ports).then(note, note);
  await until('the session is open or has failed', () => outcomes[0] ?? clock.advance(60_000));
  return outcomes[0];
}

test('a refusal keeps its status and Retry-After, whatever its body and whichever request gets it', async (t) => {
  for (const path of ['/account', '/nonce', '/']) {
    for (const body of ['<h1>Not now</h1>', '', 'null', badNonce]) {
      const refuse = t.mock.fn((_request, response) => response.writeHead(429, { 'retry-after': 3_600 }).end(body));
      const { status, waitMs } = await outcomeOf(t, path, refuse);
      assert.deepEqual([status, waitMs, refuse.mock.callCount()], [429, 3_600_000, 1], `${path} ${body}`);
    }
  }
});

test('a request with a bad nonce is retried a few times, each with the nonce of the last refusal', async (t) => {
  const nonces = [];
  const { status } = await outcomeOf(t, '/account', async (request, response) => {
    nonces.push(decodeProtectedHeader(await json(request)).nonce);
    response.writeHead(400, { 'replay-nonce': nonces.length }).end(badNonce);
  });
  assert.deepEqual([status, nonces], [400, ['first', '1', '2', '3', '4']]);
});

test('the signal ends a request that gets no response', async (t) => {
  const stopping = new AbortController();
  const { name } = await outcomeOf(t, '/account', () => stopping.abort(), stopping.signal);
  assert.equal(name, 'AbortError');
});

test('each request names the program and its version', async (t) => {
  for (const path of ['/account', '/nonce', '/']) {
    const agents = [];
    await outcomeOf(t, path, ({ headers }, response) => {
      agents.push(headers['user-agent']);
      response.writeHead(403).end();
    });
    assert.match(agents.join(), /^Grapevine\/\d+\.\d+\.\d+ node$/, path);
  }
});
