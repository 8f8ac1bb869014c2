import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { memoryStorage } from '../publishing/memory-storage.fixture.ts';
import { jwt, startGateway } from '../transport/gateway.fixture.ts';
import { GrapevineProvider, useStores } from './provider.ts';
import { useTopicState } from './use-topic-state.ts';

/** Renders the hook once. Its server takes `delayMs` for a plain publish, and no time for a conditional one. */
function start(t, hasOutbox, delayMs) {
  const { gateway, clientWith, pass } = startGateway(t);
  const fetch = async (url, init) => {
    if (url.endsWith('/outbox')) await new Promise((resolve) => setTimeout(resolve, delayMs));
    if (!url.endsWith('/state')) return gateway.fetch(url, init);
    gateway.stored.push(`ada: ${JSON.parse(init.body).body}`);
    return Response.json({ id: '1', token: 'AQAA' });
  };
  const client = clientWith({ token: jwt('ada'), fetch });
  const outbox = hasOutbox ? client.outbox({ storage: memoryStorage() }) : undefined;
  const results = [];
  function Cards() {
    results.push(useTopicState('cards'), useStores());
    return null;
  }
  renderToString(createElement(GrapevineProvider, { client, outbox }, createElement(Cards)));
  const [cards, stores] = results;
  t.after(stores.start());
  return { cards, stored: gateway.stored, pass };
}

for (const hasOutbox of [false, true]) {
  test(`update is not overwritten by an earlier set, ${hasOutbox ? 'with' : 'without'} an outbox`, async (t) => {
    const { cards, stored, pass } = start(t, hasOutbox, 500);
    await Promise.all([cards.set('a', 'first'), cards.set('a', 'second'), cards.update('a', () => 'third'), pass(3)]);
    assert.deepEqual(stored, ['ada: first', 'ada: second', 'ada: third']);
  });
}

test('update gives up if an earlier set of its key stays in the outbox', async (t) => {
  const { cards, stored, pass } = start(t, true, 60_000);
  await cards.set('a', 'first');
  const [same, other] = ['a', 'b'].map((key) => cards.update(key, () => key));
  await Promise.all([assert.rejects(same, /earlier write/), other, pass(32)]);
  assert.deepEqual(stored, ['ada: b']);
});
