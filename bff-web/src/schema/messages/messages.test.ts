import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { covers, decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { startWeb, type WebUnderTest } from '../../web.fixture.ts';

let web: WebUnderTest;
before(async () => {
  web = await startWeb();
});
after(() => web.stop());

const publishOne = `mutation ($input: PublishInput!) { publish(input: $input) {
  message { id topic author contentType body headers key origin seq createdAt } heldBy consistencyToken
} }`;

interface Published {
  readonly message: { readonly id: string; readonly body: string; readonly origin: string };
  readonly heldBy: number;
  readonly consistencyToken: string;
}

async function publish(input: Record<string, unknown>): Promise<Published> {
  const { data, errors } = await web.graph(publishOne, { input });
  assert.deepEqual(errors, []);
  return data?.['publish'] as Published;
}

test('publish returns the complete message, and reading it by id returns the same', async () => {
  const input = { topic: 'whole/one', body: 'grüße 🍇', contentType: 'text/x', key: 'k', headers: { a: 'b' } };
  const { message, heldBy } = await publish({ ...input, acks: 3, timeoutMs: 30_000 });
  assert.equal(heldBy, 3);
  const { data } = await web.graph(
    `query ($id: ID!) { message(id: $id) { id topic author contentType body headers key origin seq createdAt } }`,
    { id: message.id },
  );
  assert.deepEqual(data?.['message'], message);
  const { topic, body, contentType, key, headers } = input;
  assert.deepEqual(message, { ...message, topic, body, contentType, key, headers, author: 'ada' });
});

test('a page with a token includes the own write; pages in both directions have the same cursors', async () => {
  const { data } = await web.graph(
    `mutation ($input: [PublishInput!]!) { publishBatch(input: $input) { message { body } consistencyToken } }`,
    { input: Array.from({ length: 7 }, (_, i) => ({ topic: 'pages', body: `m${i}` })) },
  );
  const first = (data?.['publishBatch'] as { consistencyToken: string }[] | undefined)?.[0];
  const read = async (
    args: string,
  ): Promise<{ edges: { cursor: string; node: { body: string } }[]; pageInfo: unknown }> => {
    const answer = await web.graph(
      `query ($token: String) { messages(topic: "pages", consistencyToken: $token, ${args}) {
      edges { cursor node { body } } pageInfo { hasNextPage hasPreviousPage startCursor endCursor } totalCount consistencyToken
    } }`,
      { token: first?.consistencyToken },
    );
    assert.deepEqual(answer.errors, []);
    return answer.data?.['messages'] as Awaited<ReturnType<typeof read>>;
  };
  const bodies = ({ edges }: Awaited<ReturnType<typeof read>>) => edges.map(({ node }) => node.body).join(' ');
  const start = await read('first: 3');
  assert.equal(bodies(start), 'm0 m1 m2');
  const [, , last] = start.edges;
  assert.deepEqual(start.pageInfo, {
    hasNextPage: true,
    hasPreviousPage: false,
    startCursor: start.edges[0]?.cursor,
    endCursor: last?.cursor,
  });
  assert.equal(bodies(await read(`first: 100, after: "${last?.cursor}"`)), 'm3 m4 m5 m6');
  assert.equal(bodies(await read('last: 2')), 'm5 m6');
  assert.equal(bodies(await read(`last: 2, before: "${last?.cursor}"`)), 'm0 m1');
});

test('the token of a write also covers everything that the token of its request covers', async () => {
  const earlier = new Map([['ab'.repeat(16), 7]]);
  const fields = 'consistencyToken message { origin seq }';
  const documents = [
    `mutation { publish(input: { topic: "causal", body: "b" }) { ${fields} } }`,
    `mutation { publishBatch(input: [{ topic: "causal", body: "c" }]) { ${fields} } }`,
  ];
  for (const query of documents) {
    for (const accept of ['application/json', 'text/event-stream']) {
      const headers = { 'content-type': 'application/json', accept, 'grapevine-consistency': encodeToken(earlier) };
      const body = JSON.stringify({ query });
      const response = await web.request({ method: 'POST', headers: { ...headers, ...web.identity() }, body });
      const text = await response.text();
      const [, token = ''] = /"consistencyToken":"([^"]+)"/.exec(text) ?? [];
      const [, origin = '', seq = ''] = /"origin":"([^"]+)","seq":(\d+)/.exec(text) ?? [];
      assert.ok(covers(decodeToken(token), new Map([...earlier, [origin, Number(seq) + 1]])), text);
      if (accept === 'application/json') assert.equal(response.headers.get('grapevine-consistency'), token);
    }
  }
});

test('a filter by author, key and time works over pages that end early, in both directions', async () => {
  const keyOf = (i: number): string => (i % 25 === 0 ? 'rare' : 'usual');
  const input = Array.from({ length: 50 }, (_, i) => ({ topic: 'searched', body: `m${i}`, key: keyOf(i) }));
  const batch = 'mutation ($input: [PublishInput!]!) { publishBatch(input: $input) { heldBy } }';
  assert.deepEqual((await web.graph(batch, { input })).errors, []);
  // Keys have an index, but authors have none.
  for (const author of ['ada', ...Array(6).fill('bob'), 'ada']) {
    const messages = Array(author === 'ada' ? 1 : 100).fill({ topic: 'crowded', body: author });
    await web.cluster.nodes[0].publish(author, { messages });
  }
  const read = async (filter: object, page: object) => {
    const { data, errors } = await web.graph(
      `query ($topic: String = "searched", $filter: MessageFilter, $first: Int, $after: String, $last: Int, $before: String) {
        messages(topic: $topic, filter: $filter, first: $first, after: $after, last: $last, before: $before) {
          edges { node { body createdAt } } pageInfo { hasNextPage hasPreviousPage startCursor endCursor } } }`,
      { filter, ...page },
    );
    assert.deepEqual(errors, []);
    return data?.['messages'] as {
      edges: { node: { body: string; createdAt: string } }[];
      pageInfo: { hasNextPage: boolean; hasPreviousPage: boolean; startCursor: string; endCursor: string };
    };
  };
  const all = async (filter: object, forward: boolean, topic = 'searched') => {
    const found: string[] = [];
    for (let place: string | undefined, pages = 1; ; pages++) {
      const page = await read(filter, {
        topic,
        ...(forward ? { first: 30, after: place } : { last: 30, before: place }),
      });
      const { hasNextPage, hasPreviousPage, startCursor, endCursor } = page.pageInfo;
      const bodies = page.edges.map(({ node }) => node.body);
      if (forward) found.push(...bodies);
      else found.unshift(...bodies);
      if (!(forward ? hasNextPage : hasPreviousPage)) return { found, pages };
      place = forward ? endCursor : startCursor;
    }
  };
  for (const forward of [true, false]) {
    assert.deepEqual((await all({ key: 'rare' }, forward)).found, ['m0', 'm25']);
    const { found, pages } = await all({ author: 'ada' }, forward, 'crowded');
    assert.deepEqual(found, ['ada', 'ada']);
    assert.ok(pages > 1, 'a node looks at few messages at once');
    assert.deepEqual((await all({ key: 'rare', author: 'nobody' }, forward)).found, []);
    assert.equal((await all({ author: 'ada' }, forward)).found.length, 50);
  }
  const times = (await read({}, { first: 50 })).edges.map(({ node }) => node.createdAt);
  const [first = '', last = ''] = [times.at(0), times.at(-1)];
  const after = new Date(Date.parse(last) + 1).toISOString();
  const expected = { [first]: 0, [after]: 50 };
  for (const forward of [true, false]) {
    for (const [until, count] of Object.entries(expected)) {
      assert.equal((await all({ from: first, until }, forward)).found.length, count);
    }
    assert.equal((await all({ from: after }, forward)).found.length, 0);
  }
  assert.equal((await all({ until: '1960-01-01T00:00:00+01:00' }, true)).found.length, 0);
  for (const filter of [
    { author: 'a'.repeat(257) },
    { key: '\ud800' },
    { headers: { colour: 1 } },
    { headers: 'red' },
  ]) {
    const asked = 'query ($filter: MessageFilter) { messages(topic: "searched", filter: $filter) { totalCount } }';
    const { status, errors } = await web.graph(asked, { filter });
    assert.deepEqual([status, errors[0]?.extensions.code], [200, 'INVALID_ARGUMENT']);
  }
  const wrong = await web.graph('{ messages(topic: "searched", filter: { from: "yesterday" }) { totalCount } }');
  assert.deepEqual([wrong.status, wrong.errors[0]?.extensions.code], [400, 'GRAPHQL_VALIDATION_FAILED']);
});

test('messages and topics can be read by their ids as nodes', async () => {
  const { message } = await publish({ topic: 'nodes/one', body: 'x' });
  const { data } = await web.graph('{ topic(name: "nodes/one") { id } }');
  const id = (data?.['topic'] as { id: string } | undefined)?.id ?? '';
  const node = `query ($id: ID!) { node(id: $id) { __typename id ... on Message { body } ... on Topic { name count } } }`;
  const read = async (asked: string) => (await web.graph(node, { id: asked })).data?.['node'];
  for (let i = 0; i < 4; i++) {
    assert.deepEqual(await read(id), { __typename: 'Topic', id, name: 'nodes/one', count: 1 });
    assert.deepEqual(await read(message.id), { __typename: 'Message', id: message.id, body: 'x' });
  }
  assert.equal(await read('f'.repeat(64)), null);
  assert.equal(await read(Buffer.from('Topic:unheard-of').toString('base64url')), null);
  for (const wrong of ['', 'nonsense', Buffer.from('Topic:a b').toString('base64url')]) {
    const { status, errors } = await web.graph(node, { id: wrong });
    assert.deepEqual([status, errors.length], [200, 1]);
  }
});

test('a topic without messages has an empty page, but does not exist', async () => {
  const { data, errors } = await web.graph(`{
    topic(name: "nothing") { name }
    messages(topic: "nothing") { edges { cursor } totalCount pageInfo { hasNextPage endCursor } }
  }`);
  assert.deepEqual(errors, []);
  assert.deepEqual(data, {
    topic: null,
    messages: { edges: [], totalCount: 0, pageInfo: { hasNextPage: false, endCursor: null } },
  });
});

test('topics are returned in order of their names, in pages, with their messages', async () => {
  for (const topic of ['z/1', 'z/2', 'z/3']) await publish({ topic, body: `in ${topic}` });
  const read = async (after: string | null): Promise<{ edges: { cursor: string; node: { name: string } }[] }> => {
    const { data, errors } = await web.graph(
      `query ($after: String) { topics(first: 2, after: $after) {
        edges { cursor node { name count digest lastMessageAt messages(last: 1) { edges { node { body } } } } }
        pageInfo { hasNextPage hasPreviousPage endCursor }
      } }`,
      { after },
    );
    assert.deepEqual(errors, []);
    return data?.['topics'] as Awaited<ReturnType<typeof read>>;
  };
  const names: string[] = [];
  for (let after: string | null = null; ;) {
    const { edges } = await read(after);
    names.push(...edges.map(({ node }) => node.name));
    after = edges.at(-1)?.cursor ?? null;
    if (after === null) break;
  }
  assert.deepEqual(names, names.toSorted());
  assert.deepEqual(names.slice(-3), ['z/1', 'z/2', 'z/3']);
});

test('the verifier accepts the inclusion proof of GraphQL', async () => {
  for (let i = 0; i < 5; i++) await publish({ topic: 'proved', body: `p${i}` });
  const { message } = await publish({ topic: 'proved', body: 'the one' });
  const { data } = await web.graph(
    `query ($id: ID!) { message(id: $id) { inclusionProof {
      id origin seq treeSize path entry head { origin size root hlc publicKey signature }
    } } }`,
    { id: message.id },
  );
  const inclusionProof = (data?.['message'] as { inclusionProof: object } | undefined)?.inclusionProof;
  const verified = verifyMessageProof(inclusionProof);
  assert.ok(verified.valid);
  assert.equal(new TextDecoder().decode(verified.entry?.body), 'the one');
  assert.equal(verifyMessageProof({ ...inclusionProof, id: 'f'.repeat(64) }).valid, false);
});

test('a message has a proof also while most nodes lack it', async (t) => {
  const large = await startWeb(4);
  t.after(() => large.stop());
  for (const node of large.cluster.nodes) node.connected = false;
  const document = 'mutation { publish(input: { topic: "new", body: "x" }) { message { id inclusionProof { id } } } }';
  for (let i = 0; i < 16; i++) {
    const { data, errors } = await large.graph(document);
    assert.deepEqual(errors, []);
    const { message } = (data as { publish: { message: { id: string } } }).publish;
    assert.deepEqual(message, { id: message.id, inclusionProof: { id: message.id } });
  }
});

test('an erased message has its own error, and its proof is still valid', async () => {
  const { message } = await publish({ topic: 'brief', body: 'gone soon' });
  await web.cluster.nodes[0].erase(message.id);
  const { data, errors } = await web.graph(
    `query ($id: ID!) { message(id: $id) { body } inclusionProof(id: $id) {
      id origin seq treeSize path entry head { origin size root hlc publicKey signature }
    } }`,
    { id: message.id },
  );
  assert.deepEqual([data?.['message'], errors.map(({ extensions }) => extensions.code)], [null, ['ERASED']]);
  const verified = verifyMessageProof(data?.['inclusionProof']);
  assert.ok(verified.valid);
  assert.deepEqual([verified.origin, verified.entry], [message.origin, undefined]);
});

test('publishing again with the same idempotency key returns the first message', async () => {
  const first = await publish({ topic: 'once', body: 'first', idempotencyKey: 'k-1' });
  const again = await publish({ topic: 'once', body: 'second', idempotencyKey: 'k-1' });
  assert.deepEqual(again.message, first.message);
});

test('messages that are requested one by one are fetched in one call', async () => {
  const ids: string[] = [];
  for (let i = 0; i < 5; i++) ids.push((await publish({ topic: 'batched', body: `b${i}` })).message.id);
  const calls = (): number => {
    const urls = web.cluster.nodes.flatMap(({ requests }) => requests.map(({ url }) => url));
    return urls.filter((url) => url.startsWith('/v1/messages?ids=')).length;
  };
  const before = calls();
  const { data } = await web.graph(
    `{ ${[...ids, ids[0]].map((id, i) => `m${i}: message(id: "${id}") { body }`).join(' ')} }`,
  );
  assert.deepEqual(
    Object.values(data ?? {}),
    ['b0', 'b1', 'b2', 'b3', 'b4', 'b0'].map((body) => ({ body })),
  );
  assert.equal(calls() - before, 1);
});

test('errors for invalid input say what was found and what is allowed', async () => {
  const refused: readonly (readonly [document: string, code: string, message: RegExp])[] = [
    ['{ topic(name: "a b") { name } }', 'INVALID_TOPIC', /1 to 200 characters of A-Z a-z 0-9 .*"a b"/],
    ['mutation { publish(input: { topic: "", body: "" }) { heldBy } }', 'INVALID_TOPIC', /1 to 200 characters/],
    ['subscription { messageAdded(topic: "ü") { consistencyToken } }', 'INVALID_TOPIC', /1 to 200 characters/],
    ['{ message(id: "xyz") { id } }', 'INVALID_ARGUMENT', /64 hexadecimal digits/],
    ['{ messages(topic: "t", first: 0) { totalCount } }', 'INVALID_ARGUMENT', /first: expected 1 to 100, found 0/],
    ['{ messages(topic: "t", first: -1) { totalCount } }', 'INVALID_ARGUMENT', /found -1/],
    ['{ messages(topic: "t", first: 1, last: 1) { totalCount } }', 'INVALID_ARGUMENT', /either first or last/],
    ['{ messages(topic: "t", after: "x") { totalCount } }', 'INVALID_CURSOR', /^after: expected a cursor/],
    [
      '{ messages(topic: "t", before: "AQAA") { totalCount } }',
      'INVALID_CURSOR',
      /^before: .* found a consistency token/,
    ],
    [
      `{ messageCount(topic: "t", since: "${'A'.repeat(40)}") { count } }`,
      'INVALID_CURSOR',
      /^since: .* found a cursor/,
    ],
    ['{ messages(topic: "t", consistencyToken: "x") { totalCount } }', 'INVALID_CURSOR', /^consistencyToken: /],
    ['subscription { messageAdded(topic: "t", since: "x") { consistencyToken } }', 'INVALID_CURSOR', /^since: /],
    ['{ topics(after: "%%%") { edges { cursor } } }', 'INVALID_CURSOR', /cursor/],
    ['mutation { publish(input: { topic: "t", body: "", acks: 0 }) { heldBy } }', 'INVALID_ARGUMENT', /acks/],
    [
      'mutation { publish(input: { topic: "t", body: "", headers: { A: 1 } }) { heldBy } }',
      'INVALID_ARGUMENT',
      /headers/,
    ],
    ['mutation { publish(input: { topic: "t", body: "", headers: "x" }) { heldBy } }', 'INVALID_ARGUMENT', /headers/],
    ['mutation { publish(input: { topic: "t", body: "\\uD800" }) { heldBy } }', 'GRAPHQL_PARSE_FAILED', /escape/],
    ['mutation { publishBatch(input: []) { heldBy } }', 'INVALID_ARGUMENT', /^input: expected 1 to 256 messages/],
    [
      'mutation { publish(input: { topic: "t", body: "", key: "" }) { heldBy } }',
      'INVALID_ARGUMENT',
      /^input: key: found 0 bytes of UTF-8, expected 1 to 256\.$/,
    ],
    [
      'mutation { publishBatch(input: [{ topic: "t", body: "" }, { topic: "t", body: "", contentType: "\\u0000" }]) { heldBy } }',
      'INVALID_ARGUMENT',
      /^input: 1\.contentType: expected a media type/,
    ],
    ['{ cluster { compare(a: "node-1", b: "nobody") { verdict } } }', 'NOT_FOUND', /^There is no node called "nobody"/],
  ];
  for (const [document, code, message] of refused) {
    const headers = { 'content-type': 'application/json', ...web.identity() };
    const response = await web.request({ method: 'POST', headers, body: JSON.stringify({ query: document }) });
    const text = await response.text();
    assert.equal(response.status, 200, `${document}: ${text}`);
    assert.ok(text.includes(`"code":"${code}"`), `${document}: ${text}`);
    assert.match(JSON.parse(text.slice(text.indexOf('{'), text.lastIndexOf('}') + 1)).errors[0].message, message);
  }
});

test('a lone surrogate in a variable is rejected, not replaced', async () => {
  const headers = { 'content-type': 'application/json', ...web.identity() };
  const body = `{"query":${JSON.stringify(publishOne)},"variables":{"input":{"topic":"t","body":"\\ud800"}}}`;
  const response = await web.request({ method: 'POST', headers, body });
  assert.match(await response.text(), /INVALID_ARGUMENT.*surrogate|surrogate.*INVALID_ARGUMENT/);
});

test('the error for a too large message contains the limit', async () => {
  const answer = await web.graph(publishOne, { input: { topic: 't', body: 'x'.repeat(300_000) } });
  assert.equal(answer.errors[0]?.extensions.code, 'PAYLOAD_TOO_LARGE');
  assert.match(String(answer.errors[0]?.message), /262144/);
  assert.equal('message' in (answer.errors[0]?.extensions ?? {}), false, 'there is no batch');
});

test('an error in one field does not affect others', async () => {
  await publish({ topic: 'beside', body: 'x' });
  const { status, data, errors } = await web.graph(
    '{ good: topic(name: "beside") { count } bad: topic(name: "a b") { count } }',
  );
  assert.equal(status, 200);
  assert.deepEqual(data, { good: { count: 1 }, bad: null });
  assert.deepEqual(
    errors.map(({ path, extensions }) => [path, extensions.code]),
    [[['bad'], 'INVALID_TOPIC']],
  );
});

test('newestPerKey returns the newest message of each key, and an empty body deletes a key', async () => {
  const messages = ['a1', 'b1', 'c1', 'a2', 'b'].map(([key, body = '']) => ({ topic: 'states', key, body }));
  const { data } = await web.graph(
    `mutation ($input: [PublishInput!]!) { publishBatch(input: $input) { consistencyToken } }`,
    { input: [...messages, { topic: 'states', body: 'no key' }] },
  );
  const [last] = (data?.['publishBatch'] ?? []) as { consistencyToken: string }[];
  const read = async (args: string): Promise<string[]> => {
    const query = `query ($token: String) {
      messages(topic: "states", newestPerKey: true, consistencyToken: $token, ${args}) { edges { node { key body } } } }`;
    const answer = await web.graph(query, { token: last?.consistencyToken });
    assert.deepEqual(answer.errors, []);
    const page = answer.data?.['messages'] as { edges: { node: { key: string; body: string } }[] } | undefined;
    return page?.edges.map(({ node }) => node.key + node.body) ?? [];
  };
  assert.deepEqual(await read('first: 9'), ['c1', 'a2']);
  assert.deepEqual(await read('last: 1'), ['a2']);
  assert.deepEqual(await read('first: 9, filter: { key: "c" }'), ['c1']);
});
