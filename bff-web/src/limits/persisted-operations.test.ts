import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { documents } from '@grapevine/client/documents/documents.ts';
import { parse, print } from 'graphql';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';
import { PersistedOperations } from './persisted-operations.ts';

let directory: string;
let web: WebUnderTest;
before(async () => {
  directory = mkdtempSync(join(tmpdir(), 'grapevine-persisted-'));
  web = await startWeb(1);
});
after(async () => {
  await web.stop();
  rmSync(directory, { recursive: true });
});

const text = '{ topics { edges { node { name } } } }';
const sha256 = (document: string): string => hash('sha256', document, 'hex');
const naming = (sha256Hash: string) => ({ extensions: { persistedQuery: { version: 1, sha256Hash } } });

const accept = 'application/graphql-response+json';

async function post(
  body: object,
  at = web,
): Promise<{ status: number; body: { data?: unknown; errors?: { message: string; extensions: { code: string } }[] } }> {
  const headers = { 'content-type': 'application/json', accept, ...at.identity() };
  const response = await at.request({ method: 'POST', headers, body: JSON.stringify(body) });
  return { status: response.status, body: (await response.json()) as Awaited<ReturnType<typeof post>>['body'] };
}

test('a client registers a document by sending it once, and then sends only its hash, also in a GET', async () => {
  const unknown = await post(naming(sha256(text)));
  assert.equal(unknown.status, 404);
  assert.deepEqual(
    unknown.body.errors?.map(({ message, extensions }) => [message, extensions.code]),
    [['PersistedQueryNotFound', 'PERSISTED_QUERY_NOT_FOUND']],
  );
  const data = { topics: { edges: [] } };
  assert.deepEqual((await post({ query: text, ...naming(sha256(text)) })).body, { data });
  assert.deepEqual((await post(naming(sha256(text)))).body, { data });
  const query = `?extensions=${encodeURIComponent(JSON.stringify(naming(sha256(text)).extensions))}`;
  const get = await web.request({ query, headers: web.identity() });
  assert.deepEqual([get.status, await get.json()], [200, { data }]);
});

test('rejects malformed hashes and hashes of other documents', async () => {
  for (const body of [
    { query: text, ...naming(sha256('other')) },
    naming('xyz'),
    { extensions: { persistedQuery: { version: 2, sha256Hash: sha256(text) } } },
    { extensions: { persistedQuery: null } },
    { extensions: {} },
  ]) {
    const { status, body: answer } = await post(body);
    assert.deepEqual([status, answer.errors?.[0]?.extensions.code], [400, 'BAD_REQUEST'], JSON.stringify(body));
  }
});

test('if only listed documents are allowed, all but the client library’s are rejected, however they are sent', async () => {
  const file = join(directory, 'listed.json');
  writeFileSync(file, JSON.stringify({ [sha256(text)]: text }));
  const own = await startWeb(1, { persistedOperationsFile: file, persistedOnly: true });
  try {
    assert.equal((await post(naming(sha256(text)), own)).status, 200);
    assert.equal((await post({ query: text }, own)).status, 200);
    assert.equal((await post({ query: documents.topics }, own)).status, 200);
    const ofApolloLink = { query: print(parse(documents.present)), variables: { topic: 'a' } };
    assert.equal((await post(ofApolloLink, own)).status, 200);
    const other = '{ name: __typename }';
    for (const body of [{ query: other }, { query: other, ...naming(sha256(other)) }]) {
      const { status, body: answer } = await post(body, own);
      assert.deepEqual([status, answer.errors?.[0]?.extensions.code], [403, 'OPERATION_NOT_ALLOWED']);
    }
    assert.equal((await post(naming(sha256(other)), own)).status, 404);
    const headers = { accept, ...own.identity() };
    const get = await own.request({ query: `?query=${encodeURIComponent(other)}`, headers });
    assert.equal(get.status, 403);
  } finally {
    await own.stop();
  }
});

test('the service does not start with an invalid file', () => {
  const file = join(directory, 'bad.json');
  for (const content of ['{', '[]', '{"x":"y"}', JSON.stringify({ [sha256('a')]: 'b' })]) {
    writeFileSync(file, content);
    assert.throws(() => new PersistedOperations({ file, only: false }), { code: 'CONFIG_INVALID' }, content);
  }
  assert.throws(() => new PersistedOperations({ file: join(directory, 'none'), only: false }), {
    code: 'CONFIG_INVALID',
  });
});

test('the number of registered documents is limited; the oldest is removed first', () => {
  const operations = new PersistedOperations({ file: undefined, only: false });
  for (let i = 0; i < 1_001; i++) operations.resolve({ query: `{ a${i} }`, ...naming(sha256(`{ a${i} }`)) });
  assert.throws(() => operations.resolve(naming(sha256('{ a0 }'))), { code: 'PERSISTED_QUERY_NOT_FOUND' });
  assert.equal(operations.resolve(naming(sha256('{ a1000 }')))['query'], '{ a1000 }');
});
