import assert from 'node:assert/strict';
import { Agent, type IncomingMessage, request } from 'node:http';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { startWeb, type WebUnderTest } from './web.fixture.ts';

/** Limit for all files of the console, compressed: it must open quickly over a slow connection. */
const maxConsoleBytes = 150_000;

let web: WebUnderTest;
before(async () => {
  web = await startWeb();
});
after(() => web.stop());

const topics = '{ topics { edges { cursor } } }';
const json = (): Record<string, string> => ({ 'content-type': 'application/json', ...web.identity() });
const graphqlJson = { accept: 'application/graphql-response+json' };
const post = (body: string | Buffer<ArrayBuffer>, headers: Record<string, string> = {}): Promise<Response> =>
  web.request({ method: 'POST', headers: { ...json(), ...headers }, body });

test('requests without an identity from the gateway get no data', async () => {
  const body = JSON.stringify({ query: topics });
  const type = { 'content-type': 'application/json' };
  const [mine] = Object.values(web.identity());
  const forged = [
    {},
    { 'grapevine-identity': 'v1.e30.e30' },
    { 'grapevine-identity': `${mine}x` },
    { authorization: 'Bearer x' },
  ];
  for (const headers of forged) {
    const response = await web.request({
      method: 'POST',
      headers: { ...type, ...headers } as Record<string, string>,
      body,
    });
    assert.equal(response.status, 401);
    assert.equal(response.headers.get('content-type'), 'application/problem+json');
    assert.equal(((await response.json()) as { code: string }).code, 'UNAUTHENTICATED');
  }
});

test('an operation without the required scope is rejected before anything is executed', async () => {
  const count = (): number => web.cluster.nodes.reduce((sum, { service }) => sum + service.views.count(), 0);
  const before = count();
  const documents: readonly (readonly [string, string])[] = [
    ['mutation { publish(input: { topic: "t", body: "x" }) { heldBy } }', 'messages:write'],
    [
      'mutation { ...F } fragment F on Mutation { publish(input: { topic: "t", body: "x" }) { heldBy } }',
      'messages:write',
    ],
    ['{ topics { edges { cursor } } cluster { nodes { name } } }', 'cluster:read'],
    ['{ ... { cluster { nodes { name } } } }', 'cluster:read'],
    ['subscription { clusterChanged { nodes { name } } }', 'cluster:read'],
  ];
  for (const [query, scope] of documents) {
    const headers = { ...json(), ...graphqlJson, ...web.identity({ scopes: ['messages:read'] }) };
    const response = await web.request({ method: 'POST', headers, body: JSON.stringify({ query }) });
    assert.equal(response.status, 403, query);
    const text = await response.text();
    assert.match(text, /"code":"FORBIDDEN"/);
    assert.match(text, new RegExp(`requires the scope ${scope}`));
  }
  assert.equal(count(), before);
});

test('requests that are not GraphQL get a 400 problem with a code', async () => {
  const bodies: readonly (readonly [string | Buffer<ArrayBuffer>, string])[] = [
    ['{bad', 'INVALID_JSON'],
    ['', 'INVALID_JSON'],
    [Buffer.from('{"query":"\xff"}', 'latin1'), 'INVALID_JSON'],
    ['null', 'BAD_REQUEST'],
    ['5', 'BAD_REQUEST'],
    ['[]', 'BAD_REQUEST'],
    [`[{"query":"${topics}"}]`, 'BAD_REQUEST'],
    ['{}', 'BAD_REQUEST'],
  ];
  for (const [body, code] of bodies) {
    const response = await post(body);
    assert.equal(response.status, 400, String(body));
    assert.equal(response.headers.get('content-type'), 'application/problem+json');
    assert.equal(((await response.json()) as { code: string }).code, code, String(body));
  }
});

test('every invalid GraphQL request gets 400 and a code', async () => {
  const bodies: readonly (readonly [string, string])[] = [
    ['{"query":5}', 'BAD_REQUEST'],
    ['{"query":null}', 'BAD_REQUEST'],
    [`{"query":"${topics}","variables":"x"}`, 'BAD_REQUEST'],
    ['{"query":"{"}', 'GRAPHQL_PARSE_FAILED'],
    ['{"query":""}', 'GRAPHQL_PARSE_FAILED'],
    ['{"query":"{ nope }"}', 'GRAPHQL_VALIDATION_FAILED'],
    ['{"query":"{ __proto__ }"}', 'GRAPHQL_VALIDATION_FAILED'],
    [`{"query":"query A ${topics} query B ${topics}"}`, 'GRAPHQL_VALIDATION_FAILED'],
    [`{"query":"${topics}","operationName":"X"}`, 'GRAPHQL_VALIDATION_FAILED'],
    [`{"query":"${topics}","operationName":5}`, 'BAD_REQUEST'],
    ['{"query":"query ($n: Int!) { topics(first: $n) { edges { cursor } } }"}', 'GRAPHQL_VALIDATION_FAILED'],
    ['{"query":"{ topics(first: 99999999999) { edges { cursor } } }"}', 'GRAPHQL_VALIDATION_FAILED'],
  ];
  for (const [body, code] of bodies) {
    const response = await post(body, graphqlJson);
    const answer = (await response.json()) as { errors: { extensions: { code: string } }[] };
    assert.equal(response.status, 400, body);
    assert.equal(answer.errors[0]?.extensions.code, code, body);
  }
  const get = await web.request({ headers: json(), query: `?query=${topics}&variables={bad` });
  assert.equal(get.status, 400);
  assert.match(await get.text(), /INVALID_JSON/);
});

test('ignores an empty operation name and unknown members', async () => {
  const requests = [
    { query: topics, operationName: '' },
    { query: topics, operationName: '', extensions: {} },
    { query: topics, surprise: 1 },
    { query: topics, operationName: null, variables: null, extensions: null },
  ];
  for (const request of requests) {
    const response = await post(JSON.stringify(request), graphqlJson);
    assert.deepEqual([response.status, await response.json()], [200, { data: { topics: { edges: [] } } }]);
  }
  const query = `?query=${encodeURIComponent(topics)}&operationName=&variables=&extensions=`;
  const get = await web.request({ headers: { ...json(), ...graphqlJson }, query });
  assert.deepEqual([get.status, await get.json()], [200, { data: { topics: { edges: [] } } }]);
});

test('a well-formed GraphQL request gets 200 as application/json, even if it has errors', async () => {
  const bodies = [
    '{"query":"{"}',
    '{"query":"{ nope }"}',
    '{"query":"{ topic(name: \\"a b\\") { name } }"}',
    `{"extensions":{"persistedQuery":{"version":1,"sha256Hash":"${'a'.repeat(64)}"}}}`,
  ];
  for (const accept of [
    'application/json',
    '*/*',
    'application/json; charset=utf-8',
    'application/json;q=0.9, image/png',
  ]) {
    for (const body of bodies) {
      const response = await post(body, { accept });
      assert.equal(response.status, 200, `${accept} ${body}`);
      assert.equal(response.headers.get('content-type'), 'application/json; charset=utf-8');
      assert.equal(response.headers.get('cache-control'), 'no-store');
      assert.match(await response.text(), /"errors":\[\{.*"code":/);
    }
    assert.equal((await post('{"query":5}', { accept })).status, 400);
    assert.equal((await post(`{"query":"${topics}","operationName":5}`, { accept })).status, 400);
    assert.equal((await post('{bad', { accept })).status, 400);
  }
});

test('ignores parameters of accepted media types except q', async () => {
  const accepted: readonly (readonly [accept: string, type: string])[] = [
    ['application/json; charset=utf-8', 'application/json'],
    ['application/json;charset=UTF-8;q=0.5, application/graphql-response+json;q=0.4', 'application/json'],
    ['application/graphql-response+json;profile="a,b;c"', 'application/graphql-response+json'],
    ['multipart/mixed;deferSpec=20220824,application/json', 'application/json'],
    ['application/json;q=0, */*;q=0.1', 'application/graphql-response+json'],
  ];
  for (const [accept, type] of accepted) {
    const response = await post(JSON.stringify({ query: topics }), { accept });
    assert.deepEqual([response.status, response.headers.get('content-type')], [200, `${type}; charset=utf-8`], accept);
  }
  assert.equal((await post(JSON.stringify({ query: topics }), { accept: 'application/json;q=0' })).status, 406);
  const page = await web.request({ headers: { accept: 'text/html;charset=utf-8' } });
  assert.equal(page.headers.get('content-type'), 'text/html; charset=utf-8');
});

test('a too large body gets 413, with or without Content-Length, and the connection stays usable', async () => {
  const { port } = new URL(web.url);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const send = (body: string, headers: Record<string, string | number>): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const options = { port, agent, method: 'POST', path: '/web/graphql', headers: { ...json(), ...headers } };
      const sending = request(options, (response) => response.resume().once('end', () => resolve(response.statusCode)));
      sending.once('error', reject).end(body);
    });
  const large = JSON.stringify({ query: topics, variables: { x: 'x'.repeat(3_000_000) } });
  const small = JSON.stringify({ query: topics });
  assert.equal(await send(large, { 'transfer-encoding': 'chunked' }), 413);
  assert.equal(await send(small, {}), 200);
  assert.equal(await send(large, { 'content-length': large.length }), 413);
  assert.equal(await send(small, {}), 200);
  agent.destroy();
});

test('rejects forms and other content types that pages of other origins can post', async () => {
  for (const type of [
    'application/x-www-form-urlencoded',
    'multipart/form-data; boundary=x',
    'text/plain',
    'application/graphql',
  ]) {
    assert.equal((await post(`query=${topics}`, { 'content-type': type })).status, 415, type);
  }
});

test('compresses long results, also cached ones, and neither short ones nor event streams', async () => {
  const text = 'lunch '.repeat(1_000);
  await web.graph('mutation ($text: String!) { publish(input: { topic: "long", body: $text }) { heldBy } }', { text });
  const page = '{ messages(topic: "long") { edges { node { body } } } }';
  const ask = async (params: object, headers: Record<string, string>) => {
    const response = await post(JSON.stringify(params), headers);
    const header = (name: string) => response.headers.get(name);
    return { encoding: header('content-encoding'), length: header('content-length'), text: await response.text() };
  };
  for (const encoding of ['br', 'gzip']) {
    const headers = { 'accept-encoding': encoding };
    // The second response makes the copy, and the third one uses it.
    for (let i = 0; i < 3; i++) {
      const response = await ask({ query: page }, headers);
      assert.equal(response.encoding, encoding);
      assert.equal(JSON.parse(response.text).data.messages.edges[0].node.body, text);
      assert.ok(Number(response.length) > 0 && Number(response.length) < text.length / 10);
    }
    const withCost = await ask({ query: page, extensions: { cost: true } }, headers);
    assert.equal(withCost.encoding, encoding);
    assert.ok('extensions' in JSON.parse(withCost.text));
    assert.equal((await ask({ query: '{ __typename }' }, headers)).encoding, null);
    assert.equal((await ask({ query: page }, { ...headers, accept: 'text/event-stream' })).encoding, null);
  }
  const plain = await ask({ query: page }, { 'accept-encoding': 'identity' });
  assert.deepEqual([plain.encoding, plain.text.includes(text)], [null, true]);
});

test('unread has a cost for each position, however they are passed, and names an invalid one', async () => {
  const outcome = async (query: string, variables = {}) => {
    const { headers, errors } = await web.graph(query, variables);
    return [Number(headers.get('grapevine-cost')), errors[0]?.message];
  };
  const byVariable =
    'query ($p: [ReadPositionInput!]! = [{topic: "a"}, {topic: "b"}]) { unread(positions: $p) { count } }';
  const many = (length: number) => ({ p: Array.from({ length }, () => ({ topic: 'a' })) });
  assert.deepEqual(await outcome(byVariable), [23, undefined]);
  assert.deepEqual(await outcome(byVariable, many(3)), [34, undefined]);
  assert.deepEqual(await outcome(byVariable, { p: { topic: 'a' } }), [12, undefined]);
  assert.deepEqual(await outcome(byVariable, many(101)), [1_101, 'positions: expected at most 100, found 101.']);
  const [cost, message] = await outcome(
    '{ unread(positions: [{topic: "a"}, {topic: "a", since: "?"}]) { __typename } }',
  );
  assert.equal(cost, 21);
  assert.match(String(message), /^positions\.1\.since: expected a consistency token/);
});

test('rejects a compressed body without decompressing it', async () => {
  const query = `{ __typename }${' '.repeat(10_000_000)}`;
  const bomb = gzipSync(JSON.stringify({ query }));
  for (const encoding of ['gzip', 'br', 'deflate', 'zstd']) {
    const headers = { ...json(), 'content-encoding': encoding };
    assert.equal((await web.request({ method: 'POST', headers, body: bomb })).status, 415, encoding);
  }
});

test('accepts GET for queries but not for mutations, and rejects other methods', async () => {
  const query = await web.request({ headers: json(), query: `?query=${encodeURIComponent(topics)}` });
  assert.equal(query.status, 200);
  const document = encodeURIComponent('mutation { publish(input: { topic: "t", body: "x" }) { heldBy } }');
  const write = await web.request({ headers: json(), query: `?query=${document}` });
  assert.equal(write.status, 405);
  assert.equal(write.headers.get('allow'), 'POST');
  for (const method of ['PUT', 'DELETE', 'PATCH', 'QUERY']) {
    assert.equal((await web.request({ method, headers: json(), body: '{}' })).status, 405, method);
  }
});

test('HEAD returns the headers of a GET, also for a stream', async () => {
  const subscription = 'subscription { messageAdded(topic: "t") { consistencyToken } }';
  const asked: readonly (readonly [accept: string, query: string])[] = [
    ['application/json', topics],
    ['text/html', ''],
    ['text/event-stream', subscription],
  ];
  for (const [accept, query] of asked) {
    const headers = { accept, ...web.identity() };
    const response = await web.request({ method: 'HEAD', headers, query: `?${new URLSearchParams({ query })}` });
    assert.equal(response.status, 200);
    assert.ok(response.headers.get('content-type')?.startsWith(accept), accept);
    assert.equal(await response.text(), '');
  }
});

test('OPTIONS needs no identity', async () => {
  const response = await web.request({ method: 'OPTIONS' });
  assert.deepEqual([response.status, response.headers.get('allow')], [204, 'GET, HEAD, POST, OPTIONS']);
});

test('temporary errors of the cluster contain the time for a retry', async () => {
  for (const node of web.cluster.nodes)
    node.failure = new GrapevineError('OVERLOADED', 'Full.', { retryAfterSeconds: 7 });
  const answer = await web.graph(topics);
  for (const node of web.cluster.nodes) node.failure = undefined;
  assert.deepEqual(answer.errors[0]?.extensions, { code: 'OVERLOADED', retryable: true, retryAfter: 7 });
});

test('passes the caller and the request id on to the node, and logs them', async () => {
  const headers = { ...json(), 'x-request-id': 'find-me' };
  await web.request({ method: 'POST', headers, body: JSON.stringify({ query: topics }) });
  const requests = web.cluster.nodes
    .flatMap((node) => node.requests)
    .filter(({ requestId }) => requestId === 'find-me');
  assert.deepEqual(
    requests.map(({ caller, url }) => [caller.subject, url]),
    [['ada', '/v1/topics?limit=20']],
  );
  const line = web.logged.find(({ requestId }) => requestId === 'find-me');
  assert.deepEqual([line?.['principal'], line?.['status'], line?.['path']], ['ada', 200, '/web/graphql']);
});

test('health checks and metrics need no identity; unknown paths get a problem document', async () => {
  assert.equal((await fetch(`${web.url}/healthz`)).status, 200);
  assert.equal((await fetch(`${web.url}/readyz`)).status, 200);
  const metrics = await (await fetch(`${web.url}/metrics`)).text();
  assert.match(metrics, /grapevine_graphql_operations_total\{type="query",.*\} \d+/);
  assert.match(metrics, /grapevine_graphql_errors_total\{code="INVALID_TOPIC",.*\} \d+/);
  assert.match(metrics, /grapevine_node_call_duration_seconds_count\{.*outcome="ok".*\} \d+/);
  const unknown = await fetch(`${web.url}/web/other`);
  assert.equal(unknown.status, 404);
  assert.equal(((await unknown.json()) as { code: string }).code, 'NOT_FOUND');
});

test('the service is not ready while no node responds', async () => {
  const lonely = await startWeb(1, { seeds: [`http://127.0.0.1:${await lastingPort()}`] });
  try {
    const response = await fetch(`${lonely.url}/readyz`);
    assert.equal(response.status, 503);
    assert.equal(response.headers.get('retry-after'), '1');
    assert.equal((await fetch(`${lonely.url}/healthz`)).status, 200);
  } finally {
    await lonely.stop();
  }
});

test('the console is static, needs no identity, and may load nothing from other servers', async () => {
  const directory = `${web.url}/console`;
  const moved = await fetch(directory, { redirect: 'manual' });
  assert.deepEqual([moved.status, moved.headers.get('location')], [301, '/console/']);
  const html = await (await fetch(`${directory}/`)).text();
  const assets = [...html.matchAll(/(?:src|href)="\.\/(assets\/[^"]+)"/g)].map(([, path]) => String(path));
  assert.deepEqual(assets.map((path) => path.split('.').at(-1)).sort(), ['css', 'js']);
  let bytes = 0;
  for (const file of ['', ...assets]) {
    const response = await fetch(`${directory}/${file}`);
    assert.equal(response.status, 200, file);
    assert.match(String(response.headers.get('content-security-policy')), /^default-src 'none'; script-src 'self';/);
    bytes += gzipSync(await response.arrayBuffer()).length;
  }
  assert.ok(bytes < maxConsoleBytes, `${bytes} bytes, compressed`);
  assert.doesNotMatch(html, /https?:\/\/|<script>|style="/);
  for (const path of ['../src/main.ts', '..%2fsrc%2fmain.ts', '%2e%2e/package.json', 'none', 'assets?{']) {
    assert.equal((await fetch(`${directory}/${path}`, { redirect: 'manual' })).status, 404, path);
  }
});

test('in development, browsers that open the GraphQL URL get GraphiQL, which loads nothing from other servers', async () => {
  const page = await web.request({ headers: { accept: 'text/html' } });
  assert.equal(page.status, 200);
  assert.match(String(page.headers.get('content-security-policy')), /default-src 'none'.*connect-src 'self'/);
  const html = await page.text();
  assert.match(html, /Grapevine GraphiQL/);
  assert.doesNotMatch(html, /<(script|link)[^>]+(src|href)="?https?:/);
  for (const [accepted, encoding] of [
    ['gzip, deflate, br, zstd', 'br'],
    ['gzip', 'gzip'],
  ] as const) {
    const headers = { accept: 'text/html', 'accept-encoding': accepted };
    const { promise, resolve } = Promise.withResolvers<IncomingMessage>();
    request(`${web.url}/web/graphql`, { headers }, resolve).end();
    const compressed = await promise;
    assert.equal(compressed.headers['content-encoding'], encoding);
    const bytes = (await buffer(compressed)).length;
    assert.ok(bytes < 3_000_000, `${bytes} bytes as ${encoding}`);
  }
  const production = await startWeb(1, { mode: 'production' });
  try {
    assert.equal((await production.request({ headers: { accept: 'text/html' } })).status, 401);
  } finally {
    await production.stop();
  }
});

test('bytes that are not HTTP get a response and do no harm', async () => {
  const { port } = new URL(web.url);
  const socket = connect(Number(port), '127.0.0.1');
  socket.end('\x16\x03\x01 nonsense\r\n\r\n');
  const chunks = await Array.fromAsync(socket as AsyncIterable<Buffer>);
  assert.match(Buffer.concat(chunks).toString(), /^HTTP\/1\.1 400 /);
  assert.equal((await web.graph(topics)).status, 200);
});
