import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { WebSocket } from 'ws';
import { startWeb } from '../web.fixture.ts';

test("only the bodies that a subscription selects count for an end user's share", async (t) => {
  const web = await startWeb(1, {}, { responseBytesPer10Seconds: 300_000 });
  t.after(() => web.stop());
  const publish = (body) =>
    web.graph('mutation ($body: String!) { publish(input: { topic: "a", body: $body }) { consistencyToken } }', {
      body,
    });
  const since = (await publish('before')).data.publish.consistencyToken;
  const query = `subscription ($since: String, $full: Boolean!) {
    messageAdded(topic: "a", since: $since) { message { id ...Body @include(if: $full) } }
  } fragment Body on Message { body }`;
  const openTabs = async (subject, full) => {
    const headers = web.identity({ subject, scopes: ['messages:read:a'] });
    const socket = new WebSocket(`${web.url}/web/graphql`, 'graphql-transport-ws', { headers });
    t.after(() => socket.terminate());
    const outcomes = [];
    socket.on('message', (data) => outcomes.push(/RATE_LIMITED|messageAdded|$/.exec(String(data))[0]));
    await once(socket, 'open');
    socket.send('{"type":"connection_init"}');
    const payload = { query, variables: { since, full } };
    for (const id of 'abcd') socket.send(JSON.stringify({ id, type: 'subscribe', payload }));
    return () => outcomes.filter(Boolean);
  };
  const [bob, eve] = [await openTabs('bob', false), await openTabs('eve', true)];
  await publish('small');
  await until(() => bob().length === 4 && eve().length === 4);
  await publish('x'.repeat(200_000));
  await until(() => bob().length === 8 && eve().length === 8);
  assert.deepEqual([bob().includes('RATE_LIMITED'), eve().includes('RATE_LIMITED')], [false, true]);
});
