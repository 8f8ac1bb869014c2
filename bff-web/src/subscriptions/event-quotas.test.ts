import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { WebSocket } from 'ws';
import { startWeb, type WebUnderTest } from '../web.fixture.ts';

test("only the bodies that a subscription selects count for an end user's quota", async (t) => {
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

const aliases = (count, field) => Array.from({ length: count }, (_, i) => `a${i}: ${field}`).join(' ');
const outcomeOf = (text) => /RATE_LIMITED|QUERY_TOO_COMPLEX/.exec(text)?.[0] ?? 'event';

/** Each starts a subscription, and returns a list that gets the outcome of each of its results. */
const transports = {
  async WebSocket(t, web, headers, query) {
    const socket = new WebSocket(`${web.url}/web/graphql`, 'graphql-transport-ws', { headers });
    t.after(() => socket.terminate());
    const outcomes = [];
    socket.on('message', (data) => data.includes('"payload"') && outcomes.push(outcomeOf(String(data))));
    await once(socket, 'open');
    socket.send('{"type":"connection_init"}');
    socket.send(JSON.stringify({ id: '1', type: 'subscribe', payload: { query } }));
    return outcomes;
  },
  async 'server-sent events'(_t, web, identity, query) {
    const headers = { 'content-type': 'application/json', accept: 'text/event-stream', ...identity };
    const { body } = await web.request({ method: 'POST', headers, body: JSON.stringify({ query }) });
    const outcomes = [];
    createInterface({ input: Readable.fromWeb(body) })
      .on('line', (line) => line.startsWith('data: {') && outcomes.push(outcomeOf(line)))
      // The server cuts open streams when it stops.
      .on('error', () => {});
    return outcomes;
  },
};

describe('an event is measured like a response', () => {
  let web: WebUnderTest;
  before(async () => {
    web = await startWeb(1, { maxResponseBytes: 10_000_000 }, { responseBytesPer10Seconds: 190_000 });
  });
  after(() => web.stop());
  const send = (mutation) => web.graph(`mutation { ${mutation} }`);
  const publish = async (topic, body) =>
    (await send(`publish(input: { topic: "${topic}", body: "${body}" }) { consistencyToken }`)).data.publish
      .consistencyToken;
  const added = async (topic, selection) =>
    `subscription { messageAdded(topic: "${topic}", since: "${await publish(topic, 'first')}") { ${selection} } }`;

  for (const [name, subscribe] of Object.entries(transports)) {
    const newUser = () => web.identity({ subject: randomUUID(), scopes: ['messages:read', 'messages:post'] });

    test(`for its size, by ${name}`, async (t) => {
      const topic = randomUUID();
      const proofs = (count) => `message { ${aliases(count, 'inclusionProof { ...F }')} }`;
      const entries = `fragment F on InclusionProof { ${aliases(11, 'entry')} }`;
      // These events have 8.8 and 10.3 MB.
      const [large, larger] = [await added(topic, proofs(6)), await added(topic, proofs(7))];
      const all = await Promise.all([
        subscribe(t, web, newUser(), large + entries),
        subscribe(t, web, web.identity(), large + entries),
        subscribe(t, web, web.identity(), larger + entries),
      ]);
      await publish(topic, 'x'.repeat(100_000));
      // The first two also get the message that the last one starts after.
      await until(() => all[0].length === 2 && all[1].length === 2 && all[2].length === 1);
      assert.deepEqual(
        all.map((outcomes) => outcomes.at(-1)),
        ['QUERY_TOO_COMPLEX', 'event', 'QUERY_TOO_COMPLEX'],
      );
    });

    test(`for the quota of its user, whichever fields make it large, by ${name}`, async (t) => {
      const topic = randomUUID();
      const long = 'a'.repeat(200_000);
      const messages = await subscribe(t, web, newUser(), await added(topic, `${long}: consistencyToken`));
      const signals = await subscribe(
        t,
        web,
        newUser(),
        `subscription { ${long}: signals(topic: "${topic}") { topic } }`,
      );
      await until(() => signals.length === 1);
      // One event uses up the quota, but a new period may begin before the next one.
      for (let count = 1; count <= 7; count++) {
        await Promise.all([publish(topic, 'x'), send(`signal(topic: "${topic}")`)]);
        await until(() => signals.length > count || signals.includes('RATE_LIMITED'));
      }
      await until(() => messages.length === 7 || messages.includes('RATE_LIMITED'));
      assert.deepEqual([messages.at(-1), signals.at(-1)], ['RATE_LIMITED', 'RATE_LIMITED']);
    });
  }
});
