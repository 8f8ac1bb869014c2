/**
 * Nodes lag, erase late and are replaced as the followed one, in a generated order. A page from the cache must have
 * exactly the messages that its token covers, so that a subscription from that token misses and repeats nothing.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { publishRequestSchema } from '@grapevine/shared/contracts/messages/publish.ts';
import { covers, decodeToken, encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, startClient } from '../cluster-client/cluster-client.fixture.ts';
import { PageCache, sourceOf } from './page-cache.ts';

const topics = ['a', 'b', 'c', 'd'];
const steps = 120;
/** What a node erases in the transaction of a request. It hides further messages, and their digest stays. */
const erasedAtOnce = 16;

test('a cached page has what its token covers, and that token covers the requested one', async (t) => {
  await using under = await startClient();
  const { client, cluster } = under;
  const { nodes } = cluster;
  for (const { service } of nodes) t.mock.method(service.log.erasures, 'takeDue', () => []);
  const changes = client.followChanges(3_600_000);
  t.after(() => changes.stop());
  const cache = new PageCache({ changes, clock: systemClock });
  const random = new SeededRandom(1);
  const pick = (items) => items[random.below(items.length)];
  /** Each with the place of its entry as a vector, and that of its erasure. */
  const messages = [];
  const tokens = [];
  let laterTokens = 0;

  const endOf = ({ service }) => new Map([[service.origin, service.views.vector().get(service.origin)]]);
  const publish = async (node, topic) => {
    const { results } = await node.publish('ada', { messages: [{ topic, body: 'x' }] });
    messages.push({ id: results[0].id, topic, node, published: endOf(node) });
  };
  const eraseLate = async (node) => {
    const message = pick(messages.filter((one) => one.node === node && one.erased === undefined));
    if (message === undefined) return;
    const { results } = await node.publish('ada', {
      messages: Array(erasedAtOnce).fill({ topic: 'filler', body: 'x' }),
    });
    await node.service.erase('operator', [...results.map(({ id }) => id), message.id], { acks: 1, timeoutMs: 0 });
    message.erased = endOf(node);
    await node.real.replicated();
  };
  const followed = () => until(() => changes.live && nodes.find(({ openFeeds }) => openFeeds === 1));
  const replaceFollowed = async () => {
    const node = await followed();
    await node.stop();
    await until(() => !changes.live);
    await publish(node, pick(topics));
    await node.start(Number(new URL(node.url).port));
  };
  const readInto = async (node, topic) => {
    const page = (await node.real.get(`/v1/topics/${topic}/messages?limit=100`)).body;
    cache.keep(ada.identity, topic, { page, sources: [sourceOf(page, 0)], bytes: 1, takesToken: true });
  };
  const check = async (topic, required) => {
    const hit = await cache.find(ada.identity, topic, [required]);
    if (hit === undefined) return readInto(pick(nodes), topic);
    const { page } = hit.response;
    const vector = decodeToken(hit.laterToken ?? page.token);
    if (hit.laterToken !== undefined) laterTokens++;
    assert.ok(covers(vector, decodeToken(required)));
    const isShown = ({ published, erased }) => covers(vector, published) && !(erased && covers(vector, erased));
    const expected = messages.filter((message) => message.topic === topic && isShown(message));
    assert.deepEqual(new Set(page.items.map(({ id }) => id)), new Set(expected.map(({ id }) => id)));
  };

  changes.need();
  for (let step = 0; step < steps; step++) {
    const node = pick(nodes);
    if (step % 40 === 39) await replaceFollowed();
    else if (step % 8 === 7) await eraseLate(node);
    else await publish(node, pick(topics));
    if (step % 5 === 0) {
      const isLagging = random.below(2) === 0;
      for (const one of nodes) one.connected = !isLagging || one !== node;
    }
    // The feed catches up, so that most reads could get a later token.
    const { service } = await followed();
    await service.publish('ada', publishRequestSchema.parse({ messages: [{ topic: 'elsewhere', body: 'x' }] }));
    const reached = service.views.vector();
    await until(() => covers(changes.positionOf([])?.vector ?? new Map(), reached));
    tokens.push(encodeToken(reached), encodeToken(node.service.views.vector()));
    for (const topic of topics) for (const token of [...tokens.slice(-2), pick(tokens)]) await check(topic, token);
  }
  assert.ok(laterTokens > 50, `only ${laterTokens} pages got a later token`);
});
