import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { checkResponse } from '@grapevine/test/fuzz/rest/described-response.ts';
import { commonErrors } from '../contract/errors.ts';
import type { Endpoint } from '../endpoint.ts';
import { endpoints as allEndpoints } from '../endpoints.ts';
import { type MobileUnderTest, post, startMobile, withScopes } from '../mobile.fixture.ts';
import { openApiDocument } from './document.ts';

/** A form with the name in the query has the handler and the responses of the other one. */
const endpoints = allEndpoints.filter(({ id }) => !id.endsWith('ByQuery'));

let mobile: MobileUnderTest;
let id: string;
let origin: string;
let erasedId: string;
let letterId: string;
before(async () => {
  mobile = await startMobile();
  ({ id, origin } = await mobile.publish('described', 'first'));
  ({ id: erasedId } = await mobile.publish('described', 'to be erased'));
  await mobile.call('/queues/removed', { ...post({ paused: true }), method: 'PATCH' });
});
after(() => mobile.stop());

const nodeWithLog = () => mobile.cluster.nodes.find((node) => node.service.origin === origin).name;

/** Returns a valid request for the operation. */
function requestFor(
  { method, path, query, body }: Endpoint,
  more: RequestInit = {},
  topic = 'described',
): [string, RequestInit] {
  const address = path
    .replace('{topic}', topic)
    .replace('{pattern}', 'sketched')
    .replace('{group}', method === 'delete' && path === '/queues/{group}' ? 'removed' : 'described')
    .replace('{node}', nodeWithLog())
    .replace('{origin}', origin)
    .replace('{session}', 'phone')
    .replace('dead-letters/{id}', `dead-letters/${letterId ?? id}`)
    .replace('{id}', method === 'delete' ? erasedId : id);
  const search = query?.shape['limit'] ? '?limit=5' : query?.shape['wait'] ? '?wait=0' : '';
  return [
    address + (query?.shape['to'] ? '?from=1&to=1' : search),
    { ...(body === undefined ? {} : post(body.example)), method: method.toUpperCase(), ...more },
  ];
}

async function call(operation: Endpoint, more: RequestInit = {}): Promise<Response> {
  return mobile.call(...requestFor(operation, more));
}

test('the document is equal to openapi.json, on which clients depend', () => {
  const committed: unknown = JSON.parse(readFileSync(new URL('../../openapi.json', import.meta.url), 'utf8'));
  assert.deepEqual(JSON.parse(JSON.stringify(openApiDocument())), committed);
});

test('all references have a target', () => {
  const document = openApiDocument();
  const references = JSON.stringify(document).match(/#\/[\w/]+/g) ?? [];
  assert.ok(references.length > 20);
  for (const reference of references) {
    const found = reference
      .split('/')
      .slice(1)
      .reduce((at: unknown, key) => (at as Record<string, unknown> | undefined)?.[key], document);
    assert.ok(found !== undefined, reference);
  }
});

test('objects have names, and there are no alternatives, as code generators for Swift and Kotlin need it', () => {
  const { schemas } = openApiDocument().components;
  const unnamed = [];
  for (const [name, schema] of Object.entries(schemas)) {
    JSON.stringify(schema, (field, part) => {
      if (part !== schema && part?.type === 'object' && part.properties !== undefined) unnamed.push(`${name}.${field}`);
      assert.ok(field !== 'anyOf' && field !== 'oneOf', `${name} has alternatives`);
      return part;
    });
  }
  assert.deepEqual(unnamed, []);
  assert.deepEqual(schemas.Delta.properties.items.items, { $ref: '#/components/schemas/Message' });
});

test('generators get 64-bit integers, booleans, and only patterns that they can copy', async () => {
  const document = openApiDocument();
  JSON.stringify(document, (name, part) => {
    const isLarge = [part?.type].flat().includes('integer') && !(part.maximum < 2 ** 31);
    if (isLarge) assert.equal(part.format, 'int64', name);
    if (typeof part?.pattern === 'string') assert.doesNotMatch(part.pattern, /"|30042/);
    assert.notDeepEqual(part?.enum, ['true', 'false'], name);
    return part;
  });
  const { schema } = document.paths['/sync'].get.parameters.find(({ name }) => name === 'erasures');
  assert.equal(schema.type, 'boolean');
  for (const [flag, erased] of Object.entries({ true: [], True: [], false: undefined, False: undefined })) {
    const response = await mobile.call(`/sync?topics=none&erasures=${flag}`);
    assert.deepEqual([response.status, (await response.json()).erased], [200, erased], flag);
  }
});

test('every optional field of a request can be null', async () => {
  const { schemas } = openApiDocument().components;
  const withNulls = (example, { $ref, properties, required = [], items }) => {
    if ($ref !== undefined) return withNulls(example, schemas[$ref.replace(/.*\//, '')]);
    if (items !== undefined) return example.map((item) => withNulls(item, items));
    if (properties === undefined) return example;
    const fieldOf = (name) =>
      name in example || required.includes(name) ? withNulls(example[name], properties[name]) : null;
    return Object.fromEntries(Object.keys(properties).map((name) => [name, fieldOf(name)]));
  };
  for (const operation of endpoints.filter(({ body }) => body !== undefined)) {
    const body = withNulls(operation.body.example, schemas[operation.body.name]);
    const response = await call(operation, { body: JSON.stringify(body) });
    const text = await response.text();
    assert.ok(response.ok && !text.includes('"error"'), `${operation.id}: ${text}`);
  }
  assert.equal((await mobile.call(`/sync?filter=${encodeURIComponent('{"key":null}')}`)).status, 200);
});

test('every operation responds as described, and with 304 to its own ETag', async () => {
  for (const operation of endpoints) {
    // Each of these uses its dead letter up.
    if (operation.path.includes('dead-letters/')) letterId = (await mobile.publish('described.dead', 'failed')).id;
    const response = await call(operation);
    const [first] = operation.responses;
    assert.equal(response.status, first?.status, operation.id);
    let etag = response.headers.get('etag');
    await checkResponse(operation, response);
    if (!operation.responses.some(({ status }) => status === 304)) continue;
    // Reports on groups change with time, and only their owner knows some of their numbers.
    const again = await until(`${operation.id} responds with 304`, async () => {
      const next = await call(operation, { headers: { 'if-none-match': String(etag) } });
      if (next.status === 304) return next;
      etag = next.headers.get('etag');
      await checkResponse(operation, next);
      return false;
    });
    await checkResponse(operation, again);
  }
});

test('every name in a path can be in the query instead, and a missing one is an error', async () => {
  const named = endpoints.filter(({ path }) => /\{(topic|group|pattern)\}/.test(path));
  assert.ok(named.length > 20);
  for (const operation of named) {
    const [placeholder, name] = /\{(topic|group|pattern)\}/.exec(operation.path);
    const form = allEndpoints.find(({ id }) => id === `${operation.id}ByQuery`);
    const [address, init] = requestFor({ ...operation, path: operation.path.replace(placeholder, '~') });
    // The idempotency key of the example has been used for another topic.
    const asOther = { ...init, headers: { ...init.headers, ...mobile.identity({ subject: 'bob' }) } };
    const send = (value) => mobile.call(`${address}${address.includes('?') ? '&' : '?'}${name}=${value}`, asOther);
    assert.equal((await mobile.call(address, init)).status, 400, form.id);
    const [inPath] = requestFor({ ...operation, path: operation.path.replace(placeholder, 'a%20b') });
    const [invalid, expected] = [await (await send('a%20b')).json(), await (await mobile.call(inPath, init)).json()];
    assert.deepEqual([invalid.code, invalid.detail], [expected.code, expected.detail], form.id);
    const response = await send('in/query');
    assert.notEqual(response.status, 400, `${form.id}: ${await response.clone().text()}`);
    await checkResponse(form, response);
  }
});

test('pages with the topic in the query link to the next one, and are validated for their own topic', async () => {
  for (const body of ['1', '2']) await mobile.call('/topics/~/messages?topic=in/pages', post({ body }));
  const first = await mobile.call('/topics/~/messages?topic=in/pages&limit=1');
  const second = await mobile.call(/<\/mobile\/v1(.*)>/.exec(first.headers.get('link'))[1]);
  assert.deepEqual([(await first.json()).items[0].body, (await second.json()).items[0].body], ['1', '2']);
  const headers = { 'if-none-match': first.headers.get('etag') };
  assert.equal((await mobile.call('/topics/~/messages?topic=in/pages&limit=1', { headers })).status, 304);
  assert.equal((await mobile.call('/topics/~/messages?topic=other&limit=1', { headers })).status, 200);
  assert.equal((await mobile.call('/topics/~/messages?topic=other&before=end&after=x')).status, 400);
});

test('a link to the next page keeps the parameters after a question mark in a value', async () => {
  for (const body of ['1', '2']) await mobile.publish('asking', body, { key: 'why?' });
  const first = await mobile.call('/topics/~/messages?key=why?&limit=1&topic=asking');
  const second = await mobile.call(/<\/mobile\/v1(.*)>/.exec(first.headers.get('link'))[1]);
  assert.equal((await second.json()).items?.[0].body, '2');
});

test('the document describes a publish that too few nodes have in time', async () => {
  const publish = endpoints.find((operation) => operation.id === 'publish');
  assert.ok(publish !== undefined);
  const response = await mobile.call('/topics/described/messages?acks=64&timeoutMs=0', post({ body: 'held by few' }));
  assert.equal(response.status, 202);
  await checkResponse(publish, response);
});

test('for every error of a node, clients get a response that the document describes', async () => {
  for (const operation of endpoints) {
    for (const code of [...commonErrors, ...operation.errors]) {
      for (const node of mobile.cluster.nodes) {
        node.failure = new GrapevineError(code, 'for the test', { retryAfterSeconds: 1 });
      }
      // For a few seconds after a read, the BFF serves the signals and members of a topic without asking a node.
      const response = await mobile.call(...requestFor(operation, {}, `${operation.id}-${code}`));
      for (const node of mobile.cluster.nodes) node.failure = undefined;
      // Unreachable nodes are part of the consistency report, so it does not fail.
      assert.ok(response.status >= 400 || operation.id === 'getConsistency', `${operation.id} ${code}`);
      await checkResponse(operation, response);
    }
  }
});

test('the document describes the errors for invalid requests', async () => {
  for (const operation of endpoints) {
    const { method, path, query, body, scope } = operation;
    const other = scopes.find((one) => ![scope].flat().includes(one)) ?? 'messages:read';
    await checkResponse(operation, await call(operation, { headers: { 'grapevine-identity': 'none' } }));
    const refused = withScopes(mobile, other);
    await checkResponse(operation, await call(operation, refused));
    const [address, init] = requestFor(operation);
    const separator = address.includes('?') ? '&' : '?';
    // A key or a principal can be any text but an empty one.
    const invalid = (name: string): string => (name === 'key' || name === 'id' ? `${name}=` : `${name}=%00`);
    for (const search of ['unknown=1', ...Object.keys(query?.shape ?? {}).map(invalid)]) {
      const response = await mobile.call(`${address}${separator}${search}`, init);
      assert.equal(response.status, 400, `${operation.id} ${search}`);
      await checkResponse(operation, response);
    }
    if (path.includes('{id}')) {
      for (const unknown of ['f'.repeat(64), 'x']) {
        const response = await mobile.call(path.replace('{group}', 'jobs').replace('{id}', unknown), init);
        assert.equal(response.status, 404);
        await checkResponse(operation, response);
      }
    }
    if (path.includes('{topic}'))
      await checkResponse(operation, await mobile.call(path.replace('{topic}', '%00'), init));
    for (const bad of body === undefined ? [] : ['', '{', '[]', '"\ud800"', `"${'x'.repeat(600_000)}"`]) {
      for (const type of ['application/json', 'text/plain']) {
        const request = { ...post(bad, { 'content-type': type }), method: method.toUpperCase() };
        await checkResponse(operation, await mobile.call(address, request));
      }
    }
  }
});

test('document and page need no authentication, and the page may run only its own script', async () => {
  const open = (path: string): Promise<Response> => fetch(`http://127.0.0.1:${mobile.port}/mobile/v1${path}`);
  const document = await open('/openapi.json');
  assert.equal(document.headers.get('content-type'), 'application/json; charset=utf-8');
  assert.deepEqual(await document.json(), JSON.parse(JSON.stringify(openApiDocument())));
  const page = await open('/docs');
  assert.match(String(page.headers.get('content-security-policy')), /^default-src 'none'; script-src 'sha256-[^ ]+'; /);
  assert.match(await page.text(), /<rapi-doc spec-url="openapi.json"/);
  assert.equal((await fetch(page.url, { method: 'POST' })).status, 405);
});
