import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { covers, decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { getIntrospectionQuery } from 'graphql';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

describe('repeated operations', () => {
  let web: WebUnderTest;
  before(async () => {
    web = await startWeb();
    await until(() => web.changes.live);
  });
  after(() => web.stop());

  const page = `query ($topic: String!) { messages(topic: $topic, last: 5) {
  edges { cursor node { id body seq createdAt headers } } totalCount consistencyToken
} }`;

  async function publish(topic: string, body: string): Promise<string> {
    const document = `mutation ($t: String!, $b: String!) { publish(input: { topic: $t, body: $b }) { consistencyToken } }`;
    const { data, errors, headers } = await web.graph(document, { t: topic, b: body });
    assert.deepEqual(errors, []);
    const token = (data?.['publish'] as { consistencyToken: string } | undefined)?.consistencyToken;
    assert.ok(token !== undefined);
    assert.equal(headers.get('grapevine-consistency'), token);
    return token;
  }

  /** Calls for pages of topics that the nodes have had. */
  const pageCalls = (): number =>
    web.cluster.nodes.flatMap(({ requests }) => requests).filter(({ url }) => /^\/v1\/topics\/.*\/messages/.test(url))
      .length;

  async function read(topic: string, headers: Record<string, string> = {}) {
    const response = await web.request({
      method: 'POST',
      headers: { 'content-type': 'application/json', ...web.identity(), ...headers },
      body: JSON.stringify({ query: page, variables: { topic } }),
    });
    const { data } = (await response.json()) as { data: { messages: { edges: { node: { body: string } }[] } } };
    return { bodies: data.messages.edges.map(({ node }) => node.body), headers: response.headers };
  }

  test('a query for the present, which selects a token without messages, is never cached', async () => {
    const field = 'messages(topic: "quiet", last: 1)';
    const queries = [
      `{ now: ${field} { consistencyToken } }`,
      `{ now: ${field} { ...Position totalCount } } fragment Position on MessageConnection { consistencyToken }`,
      `{ now: ${field} { consistencyToken } page: ${field} { edges { cursor } } }`,
    ];
    for (const query of queries) {
      const present = async () => (await web.graph(query)).data.now.consistencyToken;
      await present();
      const written = decodeToken(await publish('busy', 'x'));
      // The wait is shorter than the life of a cached page.
      await until(query, async () => covers(decodeToken(await present()), written), 20_000);
    }
  });

  test('a response is cached until its topic changes', async () => {
    await publish('kept', 'one');
    const first = await read('kept');
    await until(() => web.changes.live);
    const before = pageCalls();
    const again = await read('kept');
    assert.deepEqual(again.bodies, ['one']);
    assert.equal(again.headers.get('grapevine-cost'), first.headers.get('grapevine-cost'));
    assert.equal(again.headers.get('grapevine-consistency'), first.headers.get('grapevine-consistency'));
    assert.equal(again.headers.get('content-type'), first.headers.get('content-type'));
    assert.equal(pageCalls(), before);
    await publish('other', 'x');
    assert.deepEqual((await read('kept')).bodies, ['one']);
    assert.equal(pageCalls(), before);
    await publish('kept', 'two');
    assert.deepEqual((await read('kept')).bodies, ['one', 'two']);
    assert.equal(pageCalls(), before + 1);
    const metrics = await (await fetch(`${web.url}/metrics`)).text();
    assert.match(metrics, /grapevine_kept_answers_total\{outcome="hit",.*\} 2/);
  });

  test('requests share a response across values of $consistencyToken only if it is a valid token, used as one', async () => {
    const [first, second] = [await publish('variable', 'x'), await publish('variable', 'y')];
    await publish(first, 'x');
    const asTopic = 'query ($consistencyToken: String!) { messages(topic: $consistencyToken) { totalCount } }';
    assert.equal((await web.graph(asTopic, { consistencyToken: first })).data.messages.totalCount, 1);
    assert.equal((await web.graph(asTopic, { consistencyToken: second })).data.messages.totalCount, 0);
    const required = `query ($consistencyToken: String!) {
      messages(topic: "variable", consistencyToken: $consistencyToken) { totalCount } }`;
    assert.deepEqual((await web.graph(required, { consistencyToken: second })).errors, []);
    for (const consistencyToken of [undefined, null, 'no token', 7]) {
      assert.equal((await web.graph(required, { consistencyToken })).errors.length, 1, `${consistencyToken}`);
    }
  });

  test('a read with the token of a write includes it, however new it is', async () => {
    for (let i = 0; i < 50; i++) {
      const token = await publish('own', `m${i}`);
      const { bodies } = await read('own', { 'grapevine-consistency': token });
      assert.equal(bodies.at(-1), `m${i}`);
    }
  });

  test('a read after a write that all nodes have includes it, also without a token', async () => {
    const document =
      'mutation ($b: String!) { publish(input: { topic: "shown", body: $b, acks: 3, timeoutMs: 30000 }) { message { id } } }';
    for (let i = 0; i < 50; i++) {
      const { data } = await web.graph(document, { b: `m${i}` });
      const { bodies } = await read('shown');
      assert.equal(bodies.at(-1), `m${i}`);
      const published = data?.['publish'] as { readonly message: { readonly id: string } } | undefined;
      await web.graph('mutation ($id: ID!) { eraseMessage(id: $id, acks: 3, timeoutMs: 30000) { heldBy } }', {
        id: published?.message.id,
      });
      assert.ok(!(await read('shown')).bodies.includes(`m${i}`));
    }
  });

  test('fields that do not depend on topics only are not cached', async () => {
    await publish('proved', 'x');
    const proofs = '{ messages(topic: "proved") { edges { node { inclusionProof { treeSize } } } } }';
    const before = pageCalls();
    for (const document of [
      proofs,
      proofs,
      '{ messages(topic: "proved") { totalCount } topics { edges { cursor } } }',
    ]) {
      assert.deepEqual((await web.graph(document)).errors, []);
    }
    assert.equal(pageCalls(), before + 3);
  });

  test('mutations are never cached, and their fields are executed in order', async () => {
    const document = `mutation {
    one: publish(input: { topic: "ordered", body: "1" }) { message { seq } }
    two: publish(input: { topic: "ordered", body: "2" }) { message { seq } }
  }`;
    for (let i = 0; i < 5; i++) assert.deepEqual((await web.graph(document)).errors, []);
    const { data } = await web.graph('{ messages(topic: "ordered", last: 20) { edges { node { body } } } }');
    const { edges = [] } = (data?.['messages'] ?? {}) as { edges?: { node: { body: string } }[] };
    assert.equal(edges.map(({ node }) => node.body).join(''), '12'.repeat(5));
  });

  test('a request that is too deep for a key of the cache is no failure of the server', async () => {
    // With such names, `JSON.stringify` is recursive.
    const deep = `${'{"0":'.repeat(20_000)}1${'}'.repeat(20_000)}`;
    const headers = { 'content-type': 'application/json', accept: 'application/graphql-response+json' };
    const statuses = [];
    for (const body of [
      `{"query":"{ __typename }","variables":${deep}}`,
      `{"query":"query ($h: JSON) { messages(topic: \\"t\\", filter: { headers: $h }) { totalCount } }","variables":{"h":${deep}}}`,
      `{"query":${deep}}`,
    ]) {
      const response = await web.request({ method: 'POST', headers: { ...headers, ...web.identity() }, body });
      statuses.push([response.status, (await response.json()).errors?.[0].extensions.code]);
    }
    assert.deepEqual(statuses, [
      [200, undefined],
      [200, 'INVALID_ARGUMENT'],
      [400, 'BAD_REQUEST'],
    ]);
  });

  test('cached responses require the same scope', async () => {
    await publish('scoped', 'x');
    assert.equal((await web.graph(page, { topic: 'scoped' })).status, 200);
    const { status, errors } = await web.graph(page, { topic: 'scoped' }, { scopes: ['messages:write'] });
    assert.deepEqual([status, errors[0]?.extensions.code], [403, 'FORBIDDEN']);
  });

  test('nothing is cached while no node reports changes', async () => {
    const own = await startWeb(1);
    try {
      await until(() => own.changes.live);
      assert.equal((await own.graph(page, { topic: 't' })).status, 200);
      await own.cluster.nodes[0]?.stop();
      await until(() => !own.changes.live);
      const { errors } = await own.graph(page, { topic: 't' });
      assert.equal(errors[0]?.extensions.code, 'UNAVAILABLE');
    } finally {
      await own.stop();
    }
  });

  test('the gateway learns of server errors inside a result, and not of mistakes of the client', async () => {
    const own = await startWeb(1);
    try {
      const isMarked = async (...request) => (await own.graph(...request)).headers.has('grapevine-failure');
      assert.equal(await isMarked(page, { topic: 't' }), false);
      assert.equal(await isMarked(page, { topic: 'not a topic!' }), false);
      assert.equal(await isMarked('{ missing }'), false);
      await own.cluster.nodes[0]?.stop();
      assert.equal(await isMarked(page, { topic: 'other' }), true);
    } finally {
      await own.stop();
    }
  });

  test('a repeated operation gets the same response when it is cached', async () => {
    await publish('alike', 'grüße');
    const asked: readonly (readonly [string, Record<string, unknown>?])[] = [
      ['{ __typename }'],
      ['{ messages(topic: "alike") { edges { node { body createdAt seq headers key } } } }'],
      [page, { topic: 'alike' }],
      [page, {}],
      [page, { topic: 5 }],
      [page, { topic: 'a b' }],
      ['{ topic(name: "a b") { name } }'],
      ['{ good: topic(name: "alike") { count } bad: topic(name: "a b") { count } }'],
      ['{ constructor: topics { toString: edges { hasOwnProperty: cursor } } }'],
      [getIntrospectionQuery()],
      ['{ nope }'],
      ['{'],
      ['query A { __typename } query B { __typename }'],
      [
        `{ messages(topic: "alike", first: 100) { ${'edges { node { inclusionProof { path } } } '} } topics(first: 100) { edges { node { messages(first: 100) { edges { cursor } } } } } }`,
      ],
      ['mutation { publish(input: { topic: "", body: "" }) { heldBy } }'],
      ['mutation ($b: String!) { publish(input: { topic: "alike", body: $b }) { heldBy } }', { b: 5 }],
      [
        'mutation { publish(input: { topic: "alike", body: "x", acks: 1 }) { heldBy idMayChange message { body createdBy: author key } } }',
      ],
    ];
    const accepts = ['application/json', 'application/graphql-response+json'];
    for (const [query, variables] of asked) {
      for (const [i, accept] of accepts.entries()) {
        const headers = { 'content-type': 'application/json', accept, ...web.identity() };
        const responses: unknown[] = [];
        // The comment makes it a new document. An unused variable makes it miss the cache, until the last request.
        for (const unused of [1, 2, 3, 3]) {
          const body = JSON.stringify({ query: `${query} # ${i}`, variables: { ...variables, unused } });
          const response = await web.request({ method: 'POST', headers, body });
          const kept = ['content-type', 'grapevine-cost', 'cache-control', 'allow'].map((name) =>
            response.headers.get(name),
          );
          responses.push({ status: response.status, kept, body: await response.json() });
        }
        for (const response of responses) assert.deepEqual(response, responses[0], `${query} ${accept}`);
      }
    }
  });

  const posting = (headers: string) =>
    `publish(input: { topic: "inputs", body: "x", headers: ${headers} }) { message { headers } }`;
  const inputs = {
    'a variable inside a JSON value': `mutation ($v: String!) { ${posting('{ name: $v }')} }`,
    'the member __proto__ of a JSON value': `mutation { ${posting('{ __proto__: "x" }')} }`,
    'the default of a required variable': 'query ($n: Int! = 1) { topics(first: $n) { __typename } }',
    'the default of a time': 'query ($t: DateTime = "2026-01-01T00:00:00Z") { cluster { figures(since: $t) { at } } }',
    'a variable with the name of a method': 'query ($valueOf: Int) { topics(first: $valueOf) { __typename } }',
    'a text that graphql-jit uses as a placeholder': `mutation {
      publish(input: { topic: "inputs", body: "__MAGIC_DATE__33a9e76d_02e0_4128_8e92_3530ad3da74d0" }) { message { body } }
    }`,
    'a name that graphql-jit uses as a placeholder': `{
      messages(topic: "inputs", filter: { headers: __MAGIC_DATE__33a9e76d_02e0_4128_8e92_3530ad3da74dx }) { totalCount }
    }`,
  };
  for (const [name, document] of Object.entries(inputs)) {
    test(`${name} means the same in every execution`, async () => {
      const ask = async () => {
        const { data, errors } = await web.graph(document, { v: 'value' });
        return { data, errors };
      };
      const first = await ask();
      for (let i = 0; i < 3; i++) assert.deepEqual(await ask(), first);
    });
  }

  test('fragments that spread each other many times do not block the server when they are repeated', async () => {
    const chain = Array.from({ length: 40 }, (_, i) => `fragment F${i} on Topic { ...F${i + 1} ...F${i + 1} }`);
    const document = `{ topic(name: "none") { ...F0 } } ${chain.join(' ')} fragment F40 on Topic { __typename }`;
    for (let i = 0; i < 4; i++) assert.deepEqual((await web.graph(document)).data, { topic: null });
  });

  test('the fields of a mutation after one that has failed are never executed', async () => {
    const fields = `bad: publish(input: { topic: "a b", body: "1" }) { heldBy }
      later: publish(input: { topic: "unreached", body: "2", acks: 3 }) { heldBy }`;
    for (const document of [`mutation { ${fields} }`, `mutation { ... { ${fields} } }`]) {
      for (let i = 0; i < 4; i++) assert.equal((await web.graph(document)).data, null);
    }
    assert.deepEqual((await web.graph('{ topic(name: "unreached") { count } }')).data, { topic: null });
  });

  test('the cache serves every form of a request, and adds the cost only for clients that ask for it', async () => {
    await publish('forms', 'x');
    const request = { query: page, variables: { topic: 'forms' } };
    const send = (body: object, headers: Record<string, string> = {}): Promise<Response> =>
      web.request({
        method: 'POST',
        headers: { 'content-type': 'application/json', ...web.identity(), ...headers },
        body: JSON.stringify({ ...request, ...body }),
      });
    const withCost = await until(async () => {
      const before = pageCalls();
      const response = await send({ extensions: { cost: true } });
      const result = await response.json();
      assert.equal(response.headers.get('grapevine-cost'), String(result.extensions.cost.total));
      return pageCalls() === before && result;
    });
    assert.deepEqual(Object.keys(withCost), ['data', 'extensions']);
    const before = pageCalls();
    const query = `?${new URLSearchParams({ query: page, variables: JSON.stringify(request.variables), from: 'x' })}/health`;
    for (const response of [
      await send({ extensions: { clientLibrary: { name: '@apollo/client' } } }),
      await send({}, { 'content-type': 'Application/JSON; charset=utf-8' }),
      await web.request({ headers: web.identity(), query }),
    ]) {
      assert.deepEqual(await response.json(), { data: withCost.data });
    }
    const events = await (await send({}, { accept: 'text/event-stream' })).text();
    assert.ok(events.includes(`data: ${JSON.stringify({ data: withCost.data })}\n`), events);
    assert.equal(pageCalls(), before);
  });

  test('a repeated query returns the error of an overloaded cluster', async () => {
    for (const node of web.cluster.nodes)
      node.failure = new GrapevineError('OVERLOADED', 'Full.', { retryAfterSeconds: 7 });
    try {
      const { errors } = await web.graph(page, { topic: 'never/asked' });
      assert.deepEqual(errors[0]?.extensions, { code: 'OVERLOADED', retryable: true, retryAfter: 7 });
    } finally {
      for (const node of web.cluster.nodes) node.failure = undefined;
    }
  });
});
