import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { FairClusterClient } from '@grapevine/bff-core/quotas/fair-cluster-client.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

const userOf = (subject) => ({ subject, scopes: ['messages:read', 'messages:post'] });
const publish =
  'mutation ($topic: String!, $body: String!) { publish(input: { topic: $topic, body: $body }) { heldBy } }';
const body = 'x'.repeat(200_000);
const bodies = (count) => Array.from({ length: count }, (_, i) => `b${i}: body`).join(' ');

let web: WebUnderTest;
before(async () => {
  web = await startWeb(1, { maxResponseBytes: 12_000_000 }, { storedBytesPerHour: 300_000 });
});
after(() => web.stop());

test('an end user is refused after their quota of storage, others are not, and operators see who it is', async () => {
  const subject = 'e"ve';
  const post = async (who) => (await web.graph(publish, { topic: 'b', body }, who)).errors[0];
  assert.deepEqual([await post(userOf(subject)), await post(userOf(subject))], [undefined, undefined]);
  const { message, extensions } = await post(userOf(subject));
  assert.match(message, /endUsers.storedBytesPerHour/);
  assert.deepEqual([extensions.code, extensions.retryable, extensions.retryAfter > 0], ['RATE_LIMITED', true, true]);
  assert.deepEqual([await post(userOf('ada')), await post({ subject })], [undefined, undefined]);
  assert.deepEqual((await web.graph('{ limitedPrincipals { principal limit refusals } }')).data, {
    limitedPrincipals: [{ principal: subject, limit: 'endUsers.storedBytesPerHour', refusals: 1 }],
  });
});

test('aliases cannot multiply bodies beyond the limit of a response', async () => {
  for (let i = 0; i < 3; i++) await web.graph(publish, { topic: 'a', body });
  const read = async (count, who) =>
    (await web.graph(`{ messages(topic: "a") { edges { node { ${bodies(count)} } } } }`, {}, who)).errors[0]?.extensions
      .code;
  assert.deepEqual([await read(2, userOf('eve')), await read(15, userOf('eve'))], [undefined, 'QUERY_TOO_COMPLEX']);
  assert.deepEqual([await read(15, {}), await read(25, {})], [undefined, 'QUERY_TOO_COMPLEX']);
});

test('neither can they in the events of an end user', async () => {
  const query = `subscription { messageAdded(topic: "a") { a: message { ...F } b: message { ...F } } } fragment F on Message { ${bodies(2)} }`;
  const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...web.identity(userOf('eve')) };
  const signal = AbortSignal.timeout(30_000);
  const response = await web.request({ method: 'POST', headers, body: JSON.stringify({ query }), signal });
  assert.match(await response.text(), /field body at most 3 times/);
});

test('a result counts as a whole if it is above 256 KiB', async (t) => {
  const small = await startWeb(1, {}, { responseBytesPer10Seconds: 700_000 });
  t.after(() => small.stop());
  await small.graph(publish, { topic: 'a', body: 'x'.repeat(100_000) });
  const read = async (count) => {
    const query = `{ messages(topic: "a") { edges { node { ${bodies(count)} } } } }`;
    return (await small.graph(query, {}, userOf('eve'))).errors[0]?.extensions.code;
  };
  assert.equal(await read(8), undefined);
  // A new period may begin between two reads. The messages of all these reads together are within the quota.
  const later = [await read(8), await read(8), await read(8), await read(8)];
  assert.ok(later.includes('RATE_LIMITED'));

  // A page that is larger than the whole quota is not refused because of its own read.
  for (let i = 0; i < 4; i++) await small.graph(publish, { topic: 'b', body });
  const page = await small.graph('{ messages(topic: "b") { edges { node { body } } } }', {}, userOf('ada'));
  assert.equal(page.errors[0]?.extensions.code, undefined);
});

test('the paths of errors count for the size of a response', async (t) => {
  const edges = 100;
  const messages = Array(edges).fill({ topic: 'c', body: 'x', contentType: 'text/plain', headers: {} });
  await web.cluster.nodes[0].publish('ada', { messages, acks: 1, timeoutMs: 0 });
  t.mock.method(FairClusterClient.prototype, 'proof', () => Promise.reject(new GrapevineError('ERASED', 'Erased.')));
  const query = `{ ${'a'.repeat(150_000)}: messages(topic: "c", first: ${edges}) { edges { node { inclusionProof { id } } } } }`;
  const { errors } = await web.graph(query);
  assert.deepEqual([errors.length, errors[0].extensions.code], [1, 'QUERY_TOO_COMPLEX']);
});

test('a subscription that fails at its start takes nothing from the quota of its user', async (t) => {
  const small = await startWeb(1, {}, { maxSubscriptions: 1 });
  t.after(() => small.stop());
  const query =
    'subscription ($short: Boolean = false) { oldestMessage(topic: "a") { id createdAt @skip(if: $short) } }';
  const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...small.identity(userOf('eve')) };
  const body = JSON.stringify({ query, variables: { short: null } });
  // The connection stays open, like that of a gateway.
  for (let i = 0; i < 2; i++) {
    assert.match(await (await small.request({ method: 'POST', headers, body })).text(), /GRAPHQL_VALIDATION_FAILED/);
  }
});

test('checks of a body count as reads, so that aliases cannot multiply their work at the nodes', async (t) => {
  const small = await startWeb(1, {}, { maxWaitingReads: 5 });
  t.after(() => small.stop());
  const checks = Array.from({ length: 6 }, (_, i) => `c${i}: checkMessage(pattern: "a", body: $body) { version }`);
  const { errors } = await small.graph(`query ($body: String!) { ${checks.join(' ')} }`, { body }, userOf('eve'));
  assert.match(errors[0].message, /endUsers.maxWaitingReads/);
});
