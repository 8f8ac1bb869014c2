import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeGateway, runCommand, sendJson } from '../command.fixture.ts';

const message = (key: string | null, body: string) => ({
  node: { id: 'i', author: 'ada', createdAt: '2026-01-01T00:00:00.000Z', key, body },
});

function page(edges: readonly object[], endCursor: string | null) {
  const pageInfo = { hasNextPage: endCursor !== null, endCursor, hasPreviousPage: false, startCursor: null };
  return { data: { messages: { edges, pageInfo, consistencyToken: `after-${edges.length}` } } };
}

test('prints all pages, each with the token of the one before', async () => {
  await using gateway = await fakeGateway(({ body }, response) => {
    const { variables } = body as { variables: { after?: string } };
    const isFirst = variables.after === undefined;
    sendJson(response, 200, isFirst ? page([message(null, 'one')], 'c') : page([message('k', 'two\u001b[31m')], null));
  });
  const { code, stdout } = await runCommand(['messages', 'hello', ...gateway.target]);
  assert.equal(code, 0);
  assert.deepEqual(stdout.trim().split('\n'), [
    '2026-01-01T00:00:00.000Z ada  one',
    '2026-01-01T00:00:00.000Z ada  two\\u001b[31m',
  ]);
  const [, second] = gateway.requests.map(({ body }) => body as { query: string; variables: object });
  assert.deepEqual(second?.variables, { topic: 'hello', first: 100, after: 'c', consistencyToken: 'after-1' });
});

test('waits for the rate limit between pages, but reports a refusal of the first page', async () => {
  const refusal = [429, { code: 'RATE_LIMITED', detail: 'Too many requests.' }];
  const responses = [
    refusal,
    [200, page([message(null, 'one')], 'c')],
    refusal,
    [200, page([message(null, 'two')], null)],
  ];
  await using gateway = await fakeGateway((_request, response) => sendJson(response, ...responses.shift()));
  const print = () => runCommand(['messages', 'hello', ...gateway.target]);
  assert.match((await print()).stderr, /RATE_LIMITED/);
  const { code, stdout } = await print();
  assert.deepEqual([code, stdout.match(/\w+$/gm)], [0, ['one', 'two']]);
});

test('--newest-per-key prints the state with its keys', async () => {
  await using gateway = await fakeGateway((_request, response) =>
    sendJson(response, 200, page([message('order-17', '4 crates')], null)),
  );
  const { stdout } = await runCommand(['messages', 'orders', '--newest-per-key', '--last', '5', ...gateway.target]);
  assert.equal(stdout, '2026-01-01T00:00:00.000Z ada order-17  4 crates\n');
  const sent = gateway.requests[0]?.body as { query: string; variables: object } | undefined;
  assert.match(String(sent?.query), /newestPerKey: \$newestPerKey/);
  assert.deepEqual(sent?.variables, { topic: 'orders', newestPerKey: true, last: 5 });
});

test('--last continues after short and empty pages', async () => {
  const pages = [['four', 'five'], [], ['two', 'three'], ['one']];
  await using gateway = await fakeGateway(({ body }, response) => {
    const { last, before = '0' } = (body as { variables: { last: number; before?: string } }).variables;
    const edges = pages[Number(before)]?.slice(-last).map((text) => message(null, text));
    const next = Number(before) + 1;
    const pageInfo = { hasNextPage: false, endCursor: null, hasPreviousPage: next < 4, startCursor: `${next}` };
    sendJson(response, 200, { data: { messages: { edges, pageInfo, consistencyToken: 'AQ' } } });
  });
  const last = async (count: string) =>
    (await runCommand(['messages', 'hello', '--last', count, ...gateway.target])).stdout.match(/\w+$/gm)?.join(' ');
  assert.equal(await last('3'), 'three four five');
  assert.equal(await last('9'), 'one two three four five');
});

test('--key prints the history of a key', async () => {
  await using gateway = await fakeGateway((_request, response) => sendJson(response, 200, page([], null)));
  assert.equal((await runCommand(['messages', 'orders', '--key', 'order-17', ...gateway.target])).code, 0);
  const sent = gateway.requests[0]?.body as { query: string; variables: object } | undefined;
  assert.match(String(sent?.query), /filter: \$filter.* origin seq /s);
  assert.deepEqual(sent?.variables, { topic: 'orders', filter: { key: 'order-17' }, first: 100 });
});

test('a message cannot pass for another one or control the terminal, also with --json', async () => {
  const forged = 'hi \u009b\u202e\u2028\n2026-01-01T00:00:00.000Z bob  approved';
  await using gateway = await fakeGateway((_request, response) =>
    sendJson(response, 200, page([message('k\nl', forged)], null)),
  );
  const text = await runCommand(['messages', 'a', '--newest-per-key', ...gateway.target]);
  assert.deepEqual(text.stdout.split('\n'), [
    '2026-01-01T00:00:00.000Z ada k\\u000al  hi \\u009b\\u202e\\u2028',
    '    2026-01-01T00:00:00.000Z bob  approved',
    '',
  ]);
  const json = await runCommand(['messages', 'a', '--json', ...gateway.target]);
  assert.match(json.stdout, /^[ -~]+\n$/);
  assert.equal(JSON.parse(json.stdout).body, forged);
});
