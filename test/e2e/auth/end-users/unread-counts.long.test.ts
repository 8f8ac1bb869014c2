/** One request can make a node count in 100 topics, so every API charges an end user for that work. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { startGrapevine, type TestServer } from '../../../../bin/package/testing.ts';

let server: TestServer;
let service: string;
before(async () => {
  server = await startGrapevine({ config: { endUsers: { countedMessagesPer10Seconds: 500 } } });
  service = await server.token({ scope: 'messages:read messages:write' });
  const counts = { quiet: 1, busy: 100 };
  for (const [topic, length] of Object.entries(counts)) {
    const items = Array.from({ length }, (_, i) => ({ topic, body: 'x', idempotencyKey: `${topic}${i}` }));
    assert.equal(await outcomeOf(service, ['/mobile/v1/outbox', { items }]), 'ok');
  }
});
after(() => server.stop());

async function outcomeOf(token, [path, body]): Promise<string> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(server.url + path, { method: 'POST', headers, body: JSON.stringify(body) });
  const { detail, errors } = await response.json();
  const problem = detail ?? errors?.[0].message ?? 'ok';
  return problem.includes('(endUsers.countedMessagesPer10Seconds)') ? 'limited' : problem;
}

const ways = {
  'unread by REST': (topic) => ['/mobile/v1/unread', { items: [{ topic }] }],
  'unread by GraphQL': (topic) => [
    '/web/graphql',
    { query: `{ unread(positions: [{ topic: "${topic}" }]) { count } }` },
  ],
  'the first screen by REST': (topic) => ['/mobile/v1/overview', { topics: [topic] }],
  'the first screen by GraphQL': (topic) => [
    '/mobile/graphql',
    { query: `{ overview(topics: ["${topic}"]) { next } }` },
  ],
};

let users = 0;
const newUser = () => server.token({ subject: `user-${users++}`, scope: 'messages:read:quiet messages:read:busy' });

for (const [way, requestFor] of Object.entries(ways)) {
  test(`${way} counts for each topic and each message that the node examines, but not for services`, async () => {
    const fiveTimes = async (token, topic) => {
      const outcomes = [];
      for (let i = 0; i < 5; i++) outcomes.push(await outcomeOf(token, requestFor(topic)));
      return outcomes.join(' ');
    };
    assert.equal(await fiveTimes(await newUser(), 'quiet'), 'ok ok ok ok limited');
    assert.equal(await fiveTimes(await newUser(), 'busy'), 'ok ok limited limited limited');
    assert.equal(await fiveTimes(service, 'busy'), 'ok ok ok ok ok');
  });
}
