/**
 * Users with different permissions read, publish and erase in a generated order. Each read is sent twice: as others
 * send it, and in a spelling that no cache has seen. Both must get the same. The nodes start with release
 * 0.7.0 and are upgraded one by one, so the BFFs follow old and new nodes, and have to change between them.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { page as libraryPage } from '@grapevine/client/documents/texts.ts';
import { covers, decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { root } from '../../../tools/runner/test-files.ts';
import { pageReadsAt } from '../../bench/chat-mix/page-reads.ts';
import { bearerToken, type TokenKey } from '../../bench/proxies/bearers.ts';
import { sharedKeyIn, withoutRateLimits } from '../../bench/publish-path/default-cluster.ts';
import { messagesPath } from '../../bench/publish-path/requests.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { MixedCluster } from '../operations/previous-release/mixed-cluster.ts';
import { bffs, nodes } from '../operations/previous-release/rolling-upgrade.ts';

const topics = ['rooms/a', 'rooms/b'];
const member = (topic) => `messages:read:${topic} messages:post:${topic}`;
const scopes = {
  ada: member('rooms/*'),
  bob: member('rooms/a'),
  cleo: `${member('rooms/a')} ${member('rooms/b')}`,
  outsider: member('elsewhere'),
  poster: 'messages:post:rooms/*',
  service: 'messages:read messages:write messages:erase',
};
/** Shorter than the life of a cached page, so that waiting cannot hide a wrong one. */
const noticeMs = 20_000;
const quotaBytes = 2_000_000;
/** Long enough to cache the pages of a message on a busy machine. */
const briefSeconds = 8;

const settings = {
  ...withoutRateLimits,
  GRAPEVINE_END_USERS__RESPONSE_BYTES_PER10_SECONDS: `${quotaBytes}`,
  GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'rooms/brief', maxAgeSeconds: briefSeconds }]),
};

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: MixedCluster;
let tokenKey: TokenKey;
before(async () => {
  const { path } = resources.use(await temporaryFolder());
  cluster = resources.use(await MixedCluster.create(path));
  tokenKey = sharedKeyIn(join(path, 'secrets/jwks.json'));
  await Promise.all(nodes.map((name) => cluster.run(name, releasedCheckout('0.7.0'), settings)));
  for (const layer of [bffs, ['gateway']]) await Promise.all(layer.map((name) => cluster.run(name, root, settings)));
});

async function call(token, path, { body, method = body ? 'POST' : 'GET', consistency } = {}) {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  if (consistency !== undefined) headers['grapevine-consistency'] = consistency;
  const response = await fetch(cluster.gateway + path, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  return { status: response.status, text, token: response.headers.get('grapevine-consistency') ?? undefined };
}

const pageReads = () => pageReadsAt(cluster.nodes.map(({ url }) => url));

/** Leaves out what differs between any two responses: ids of requests, and how far the node was in other topics. */
function contentOf({ status, text }) {
  const varying = ['token', 'consistencyToken', 'resume', 'next', 'endCursor', 'startCursor', 'requestId', 'instance'];
  return { status, body: JSON.parse(text, (name, value) => (varying.includes(name) ? undefined : value)) };
}

/** A client relies on each token of a response to cover the one that it has sent. */
function assertCovers({ text, token }, sent) {
  const inBody = text.matchAll(/"(?:token|consistencyToken)":"([^"]+)"/g).map(([, one]) => one);
  for (const one of [token, ...inBody]) assert.ok(covers(decodeToken(one), decodeToken(sent)), text);
}

const field = (topic, more = '') =>
  `messages(topic: "${topic}", last: 3 ${more}) { totalCount edges { node { id body } } consistencyToken }`;
const rest = (path) => ({ api: 'mobile', spelled: (variant) => [path + '&'.repeat(variant)] });
const graph = (query) => ({ api: 'web', spelled: (variant) => ['/web/graphql', { query, variables: { variant } }] });
const library = (topic) => ({
  api: 'web',
  hasTokenVariable: true,
  spelled: (variant, consistencyToken) => [
    '/web/graphql',
    { query: libraryPage, variables: { topic, last: 3, consistencyToken, variant } },
  ],
});
const pagesOf = (topic) => [
  rest(`${messagesPath(topic)}?before=end&limit=3`),
  graph(`{ ${field(topic)} }`),
  library(topic),
];
const reads = [
  ...topics.flatMap((topic) => [...pagesOf(topic), rest(`/mobile/v1/topics/~/state?topic=${topic}&key=mood`)]),
  graph(`{ a: ${field('rooms/a', 'filter: { key: "mood" }')} b: ${field('rooms/b')} }`),
];

function send(token, { spelled, hasTokenVariable }, variant, consistency) {
  const [path, body] = spelled(variant, consistency);
  return call(token, path, { body, consistency: hasTokenVariable ? undefined : consistency });
}

/** Returns a consistency token that is newer than all cached pages, once all nodes have what it covers. */
function newToken() {
  const bearer = bearerToken('service', scopes.service, tokenKey);
  return until('all nodes have a message', async () => {
    const { text, token } = await publish('mobile', bearer, { topic: 'elsewhere', body: 'advances the token' });
    return text.includes('"heldBy":3') && token;
  });
}

function publish(api, token, input) {
  const { topic, ...body } = input;
  if (api === 'mobile') return call(token, `${messagesPath(topic)}?acks=3`, { body });
  const query = 'mutation ($input: PublishInput!) { publish(input: $input) { message { id } } }';
  return call(token, '/web/graphql', { body: { query, variables: { input: { ...input, acks: 3 } } } });
}

/**
 * A BFF hears of an expiry only if its feed of changes is open at that time, and closes a feed that no cached page
 * needs. So reads of another topic keep the feeds open.
 */
async function checkExpiryIsNoticed(bearer) {
  const readAll = async (topic, consistency?) => {
    const pages = await Promise.all(pagesOf(topic).map((read) => send(bearer, read, 0, consistency)));
    for (const { status, body } of pages.map(contentOf)) assert.deepEqual([status, body.errors], [200, undefined]);
    return pages;
  };
  const showsMessage = ({ text }) => text.includes('expires');

  const cachesBeforeExpiry = async () => {
    await readAll('rooms/a');
    const expiresAtMs = Date.now() + briefSeconds * 1_000;
    const { token } = await publish('web', bearer, { topic: 'rooms/brief', body: 'expires' });
    await readAll('rooms/brief', token);
    await readAll('rooms/brief');
    // If a feed closes on a slow machine, this write makes the next feed invalidate the pages.
    await newToken();
    const readsBefore = await pageReads();
    const pages = await readAll('rooms/brief');
    return pages.every(showsMessage) && (await pageReads()) === readsBefore && Date.now() < expiresAtMs;
  };
  await until('all pages are cached before the message expires', cachesBeforeExpiry, 15 * briefSeconds * 1_000);
  await until('all nodes have erased the message', async () => {
    await readAll('rooms/a');
    const held = await Promise.all(cluster.nodes.map((node) => node.topic('rooms/brief')));
    return held.flat().length === 0;
  });
  const isGone = async (consistency?) => !(await readAll('rooms/brief', consistency)).some(showsMessage);
  await until('the expiry is noticed', () => isGone(), noticeMs);
  await until('the expiry is noticed with a token', async () => isGone(await newToken()), noticeMs);
}

test('with warm caches, every caller gets what it would get with cold ones', async () => {
  const random = new SeededRandom(1);
  const pick = (items) => items[random.below(items.length)];
  const tokens = new Map(Object.entries(scopes).map(([name, of]) => [name, bearerToken(name, of, tokenKey)]));
  const ids = [];
  let variants = 0;
  let hits = 0;

  const readBoth = async (caller, read, consistency?) => {
    const warm = await send(tokens.get(caller), read, 0, consistency);
    const cold = await send(tokens.get(caller), read, ++variants, consistency);
    // A page from a cache usually has the token of its time.
    if (warm.token !== cold.token) hits++;
    if (consistency !== undefined && cold.token !== undefined) assertCovers(warm, consistency);
    return [contentOf(warm), contentOf(cold)];
  };
  /** A write shows at once at its own BFF, and with its token. The other BFF hears of it from a node. */
  const checkAfterWrite = async (caller, api, { token }) => {
    for (const read of reads) {
      if (read.api === api) assert.deepEqual(...(await readBoth(caller, read)));
      if (random.below(2) === 0) assert.deepEqual(...(await readBoth(caller, read, token)));
      for (const reader of ['ada', 'service']) {
        await until('the write is noticed', async () => isDeepStrictEqual(...(await readBoth(reader, read))), noticeMs);
      }
    }
  };

  await newToken();
  // An invalid request would get the same error twice, and show nothing.
  for (const read of reads) {
    const [{ status, body }] = await readBoth('ada', read);
    assert.deepEqual([status, body.errors], [200, undefined]);
  }

  for (let round = 0; round < 12; round++) {
    const upgraded = nodes[round - 4];
    if (upgraded !== undefined) {
      await cluster.run(upgraded, root, settings);
      await newToken();
    }
    if (round % 4 === 3) {
      const query = `mutation { eraseMessage(id: "${ids.pop()}", acks: 3) { heldBy } }`;
      const erased = await call(tokens.get('service'), '/web/graphql', { body: { query } });
      assert.match(erased.text, /"heldBy":3/);
      await checkAfterWrite('service', 'web', erased);
    } else {
      const api = pick(['web', 'mobile']);
      // Until the service writes the key, each user reads their own.
      const author = round === 8 ? 'service' : pick(['ada', 'cleo']);
      const published = await publish(api, tokens.get(author), { topic: pick(topics), body: `${round}`, key: 'mood' });
      ids.push(/"id":"(\w+)"/.exec(published.text)[1]);
      await checkAfterWrite(author, api, published);
    }
    const consistency = await newToken();
    for (let i = 0; i < 15; i++) {
      assert.deepEqual(...(await readBoth(pick([...tokens.keys()]), pick(reads), pick([consistency, undefined]))));
    }
  }
  assert.ok(hits > 50, `only ${hits} responses came from a cache`);

  for (const read of pagesOf('rooms/a')) {
    await until('a read with a new token reaches no node', async () => {
      const [consistency, before] = [await newToken(), await pageReads()];
      assertCovers(await send(tokens.get('ada'), read, 0, consistency), consistency);
      return (await pageReads()) === before;
    });
  }

  await checkExpiryIsNoticed(tokens.get('ada'));

  await call(bearerToken('operator', 'cluster:revoke', tokenKey), '/mobile/v1/revocations', {
    body: { token: tokens.get('cleo') },
  });
  await until('the revocation holds', async () => (await readBoth('cleo', reads[0]))[1].status === 401);
  for (const read of reads) assert.equal((await readBoth('cleo', read))[0].status, 401);
});

test('a user who reads a cached page again and again reaches the quota, and others still get it', async () => {
  const tokenOf = (name) => bearerToken(name, member('large'), tokenKey);
  await publish('mobile', tokenOf('author'), { topic: 'large', body: 'x'.repeat(quotaBytes / 20) });
  for (const { spelled } of [rest(`${messagesPath('large')}?before=end`), graph(`{ ${field('large')} }`)]) {
    const [path, body] = spelled(0);
    const isRefused = async (name) => (await call(tokenOf(name), path, { body })).text.includes('responseBytesPer10');
    await until('the quota is used up', () => isRefused('greedy'));
    assert.equal(await isRefused('modest'), false);
  }
});
