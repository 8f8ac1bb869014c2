/** The manual's lists during an outage that outlasts the retries of a query, in simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { apolloGuide } from '../client-contract/clients.ts';
import { blockWith, runBlocks } from '../client-contract/manual-code.ts';

const guides = {
  'Apollo Client 3': (url, getToken) => apolloGuide(3, 'apolloHandler', { url, getToken }),
  'Apollo Client 4': (url, getToken) => apolloGuide(4, 'apolloHandler', { url, getToken }),
  urql: (GATEWAY, getToken) =>
    runBlocks([blockWith('urql', 'connect('), blockWith('urql', 'function follow')], { GATEWAY, getToken }),
};

const tokenWith = (scope) => `e30.${Buffer.from(JSON.stringify({ sub: 'ada', scope })).toString('base64url')}.x`;

/** A connection that never opens. */
class Socket extends EventTarget {
  close() {}
}

/** Returns a function that lets seconds pass. */
function simulateTime(t) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  return async (seconds) => {
    for (let i = 0; i < seconds; i++) await nextTurn().then(() => t.mock.timers.tick(1_000));
  };
}

for (const [name, start] of Object.entries(guides)) {
  test(`the list of ${name} is read again after permissions have changed in a long outage`, async (t) => {
    let body = 'before';
    let isDown = false;
    let refuses = false;
    t.mock.property(globalThis, 'WebSocket', Socket);
    t.mock.method(globalThis, 'fetch', async () => {
      if (isDown) throw new TypeError('fetch failed');
      if (refuses) return Response.json({ errors: [{ message: 'No.', extensions: { code: 'FORBIDDEN' } }] });
      const edges = [{ __typename: 'MessageEdge', node: { __typename: 'Message', id: body, body } }];
      const pageInfo = { __typename: 'PageInfo', hasPreviousPage: false, startCursor: null };
      const messages = { __typename: 'MessageConnection', edges, pageInfo, consistencyToken: body };
      return Response.json({ data: { messages, messageCount: { count: 0 } } });
    });
    let scope = 'messages:read';
    const { grapevine, follow } = await start('http://gateway.invalid', () => tokenWith(scope));
    const wait = simulateTime(t);
    let shown: string | undefined;
    const show = (messages) => {
      shown = messages.map((message) => message.body).join();
    };
    t.after(follow('room', 50, show, () => undefined));
    t.after(() => grapevine.close());
    await wait(10);
    assert.equal(shown, 'before');

    isDown = true;
    scope += ' messages:post';
    await grapevine.renewToken();
    await wait(300);
    body = 'after';
    isDown = false;
    await wait(30);
    assert.equal(shown, 'after');

    refuses = true;
    scope = 'messages:post';
    await grapevine.renewToken();
    await wait(10);
    assert.equal(shown, '');
  });
}

for (const [name, start] of Object.entries(guides).filter(([name]) => name !== 'urql')) {
  test(`closing the client in an outage ends the retries of a list of ${name}`, async (t) => {
    const { mock } = t.mock.method(globalThis, 'fetch', () => Promise.reject(new TypeError('fetch failed')));
    const { grapevine, follow } = await start('http://gateway.invalid', () => tokenWith('messages:read'));
    const wait = simulateTime(t);
    const ignore = () => undefined;
    t.after(follow('room', 50, ignore, ignore));
    await wait(10);
    grapevine.close();
    await wait(60);
    mock.resetCalls();
    await wait(60);
    assert.equal(mock.callCount(), 0);
  });
}
