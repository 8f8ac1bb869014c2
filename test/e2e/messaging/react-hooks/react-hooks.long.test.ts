/** The hooks, mounted in React, against a real cluster. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import type { Grapevine } from '@grapevine/client/connect.ts';
import { encryption } from '@grapevine/client/encryption/encryption.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import {
  GrapevineProvider,
  useConnection,
  useGrapevine,
  useJob,
  useMessages,
  usePresence,
  useSignals,
  useTopicState,
  useUnread,
  useUser,
} from '@grapevine/client/react/hooks.ts';
import { createElement } from 'react';
import { createRoot, hydrateRoot } from 'react-dom/client';
import { renderToString } from 'react-dom/server';
import ts from 'typescript';
import { codeBlock } from '../../../fixtures/code-blocks.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { Relay } from '../../../fixtures/relay.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type HooksCluster, startHooksCluster } from './hooks-cluster.ts';
import { installWindow, mount, pageOf } from './mount.ts';
import { playScenario } from './scenario.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: HooksCluster;
let ada: Grapevine;
let bob: Grapevine;

before(async () => {
  resources.use(installWindow());
  cluster = await startHooksCluster(resources);
  [ada, bob] = await Promise.all([clientOf('ada'), clientOf('bob')]);
});

const clientOf = async (subject, scope, options) =>
  cluster.connect({ token: await cluster.token(subject, scope), ...options });
const sharing = 'messages:read messages:post messages:share';
const numbers = (from, count) => Array.from({ length: count }, (_, i) => `${from + i}`);
const publishAll = (topic, bodies) => bob.publishAll(bodies.map((body) => ({ topic, body, key: body })));
const bodiesOf = ({ messages }) => messages.map(({ body }) => body);
const entriesOf = ({ state }) => state && Array.from(state, ([key, { body }]) => `${key}=${body}`);
const stored = async (topic) => bodiesOf(await cluster.operator.messages(topic, { last: 100 })).filter(Boolean);

/** Waits until `read` returns `expected`. */
function shows(read, expected) {
  return until(`the hook shows ${JSON.stringify(expected)}`, async () => !assert.deepEqual(await read(), expected));
}

async function openRoom(client, topic, options) {
  const room = mount({ client }, () => useMessages(topic, options));
  await until('the first page', () => !room.now.isLoading);
  return room;
}

/** Returns options for `connect` that record the bodies of requests, and the subscriptions that are open. */
function recording() {
  const [requests, open] = [[], new Map()];
  const options = {
    fetch: (url, init) => {
      requests.push(String(init.body));
      return fetch(url, init);
    },
    WebSocket: class extends WebSocket {
      send(text) {
        const { type, id, payload } = JSON.parse(text);
        if (type === 'subscribe') open.set(id, /event: (\w+)/.exec(payload.query)?.[1]);
        if (type === 'complete') open.delete(id);
        super.send(text);
      }
      close(...reason) {
        open.clear();
        super.close(...reason);
      }
    },
  };
  return { options, requests, subscriptions: () => [...open.values()].sort() };
}

for (const [name, subject, scope, code] of [
  ['its author', 'ada'],
  ['a moderator', 'mod', 'messages:read messages:post messages:erase'],
  ['an operator', 'root', 'messages:read messages:write messages:erase'],
  ['a service without messages:erase', 'ada', 'messages:read messages:write', 'FORBIDDEN'],
  ['another user', 'bob', undefined, 'NOT_FOUND'],
]) {
  test(`${name} removes ${code ? 'no version' : 'all versions'} of a message`, async () => {
    const topic = `rooms/${crypto.randomUUID()}`;
    using room = await openRoom(ada, topic);
    await room.now.send('first');
    await shows(() => bodiesOf(room.now), ['first']);
    const [unedited] = room.now.messages;
    await room.now.edit(unedited, 'second');
    await room.now.edit(unedited, 'third');
    using other = await openRoom(await clientOf(subject, scope), topic);
    // The caller has not seen the last edit.
    const { id } = (await ada.messages(topic, { first: 2 })).messages[1];
    const removal = other.now.remove({ ...unedited, id });
    await (code ? assert.rejects(removal, { code }) : removal);
    assert.deepEqual(await stored(topic), code ? ['first', 'second', 'third'] : []);
    await bob.publish(topic, 'later');
    await shows(() => bodiesOf(room.now), code ? ['third', 'later'] : ['later']);
  });
}

test('a long history is erased as a whole, but not by a user who has written only a part of it', async () => {
  const topic = 'boards/history';
  const [one, other] = await Promise.all([clientOf('ada', sharing), clientOf('bob', sharing)]);
  await other.publish(topic, 'by bob', { key: 'card' });
  const [{ id }] = await Promise.all(numbers(0, 250).map((body) => one.publish(topic, body, { key: 'card' })));
  await one.publish(topic, 'stays', { key: 'other' });
  await assert.rejects(one.erase(id, { allVersions: true }), { code: 'FORBIDDEN' });
  assert.equal((await one.count(topic)).count, 252);
  const headers = { authorization: `Bearer ${await cluster.token('mod', 'messages:erase')}` };
  const url = `${cluster.gateway}/mobile/v1/messages/${id}?allVersions=true`;
  assert.equal((await fetch(url, { method: 'DELETE', headers })).status, 204);
  await shows(() => stored(topic), ['stays']);
});

test('an edit keeps the headers, and the content type unless the kind of body changes', async () => {
  using room = await openRoom(ada, 'rooms/edits');
  await room.now.send('*Hi*', { contentType: 'text/markdown', headers: { thread: '7' } });
  const edited = async (body, options) => {
    await room.now.edit(await until(() => room.now.messages[0]), body, options);
    const [message] = (await ada.messages('rooms/edits', { last: 1 })).messages;
    await until(() => room.now.messages[0].id === message.id);
    return [message.body, message.contentType, message.headers.thread];
  };
  assert.deepEqual(await edited('*Hello*'), ['*Hello*', 'text/markdown', '7']);
  assert.deepEqual(await edited(Uint8Array.of(1)), ['AQ==', 'application/octet-stream', '7']);
  assert.deepEqual(await edited({ a: 1 }), [{ a: 1 }, 'application/json', '7']);
  assert.deepEqual(await edited('12', { headers: {} }), ['12', 'text/plain; charset=utf-8', undefined]);
});

test('a message with very many edits takes one place in a list, and its erased edit gives way', async () => {
  const topic = 'rooms/progress';
  using open = await openRoom(ada, topic);
  for (const text of ['one', 'two', 'progress']) await open.now.send(text);
  await shows(() => bodiesOf(open.now), ['one', 'two', 'progress']);
  await Promise.all(numbers(0, 1_600).map((text) => open.now.edit(open.now.messages[2], text)));
  using fresh = await openRoom(bob, topic);
  assert.deepEqual(bodiesOf(fresh.now), ['one', 'two', '1599']);
  await shows(
    () => open.now.messages.map(({ id }) => id),
    fresh.now.messages.map(({ id }) => id),
  );
  await cluster.operator.erase(fresh.now.messages[2].id);
  for (const room of [open, fresh]) await shows(() => bodiesOf(room.now), ['one', 'two', '1598']);
});

test('older messages take the place of removed ones', async () => {
  const results = await publishAll('rooms/refill', numbers(0, 6));
  using room = await openRoom(ada, 'rooms/refill', { pageSize: 2 });
  assert.deepEqual(bodiesOf(room.now), ['4', '5']);
  // One after the other: an erasure during a refill makes that read a larger page.
  await bob.erase(results[4].id);
  await shows(() => bodiesOf(room.now), ['3', '5']);
  await bob.erase(results[5].id);
  await shows(() => bodiesOf(room.now), ['2', '3']);
});

test('a list that has dropped messages reads each of them again, with its edits', async () => {
  const topic = 'rooms/busy';
  using list = await openRoom(ada, topic, { pageSize: 100 });
  for (let from = 0; from < 1_100; from += 100) await publishAll(topic, numbers(from, 100));
  const [{ createdAt }] = (await bob.messages(topic, { first: 1 })).messages;
  await bob.publish(topic, 'edited', { key: '0', headers: { 'edit-of': createdAt.toISOString() } });
  await publishAll(topic, ['last']);
  await until(() => list.now.messages.at(-1)?.body === 'last');
  const bodies = () => bodiesOf(list.now);
  // It keeps all messages of a millisecond, so their number can vary.
  assert.ok(bodies().length < 1_000);
  assert.deepEqual(bodies(), [...numbers(0, 1_100), 'last'].slice(-bodies().length));

  await until(() => {
    list.now.loadOlder();
    return !list.now.hasOlder;
  });
  assert.deepEqual(bodies(), ['edited', ...numbers(1, 1_099), 'last']);
});

test('a list that is no longer live still shows what waits in the outbox', async () => {
  const topic = 'rooms/expired';
  const client = cluster.connect({ token: 'expired' });
  const outbox = client.outbox({ storage: memoryStorage() });
  using list = mount({ client, outbox }, () => useMessages(topic));
  await until(() => list.now.error?.code === 'UNAUTHENTICATED');
  await outbox.publish(topic, 'Hello', { idempotencyKey: 'first', headers: { 'write-id': 'first' } });
  await until(() => list.now.waiting.length === 1);
  assert.deepEqual([list.now.waiting[0].body, list.now.isLoading], ['Hello', false]);
});

test('erasures and expiry change a state as they change a new read', async () => {
  const topic = 'small/state';
  const write = (key, body) => cluster.operator.publish(topic, body, { key });
  const [, newest, only, , end] = [
    await write('a', 'old'),
    await write('a', 'new'),
    await write('b', 'secret'),
    await write('c', 'ended'),
    await write('c', ''),
  ];
  using page = mount({ client: ada }, () => ({ ...useTopicState(topic), ...useMessages(topic), ...useUnread(topic) }));
  const seen = () => ({ state: entriesOf(page.now), listedKeys: page.now.messages.filter(({ key }) => key).length });
  await shows(seen, { state: ['a=new', 'b=secret'], listedKeys: 2 });
  const state = await bob.state(topic);
  const changes = state.changes();
  for (const { id } of [newest, only, end]) await cluster.operator.erase(id);
  await shows(seen, { state: ['a=old', 'c=ended'], listedKeys: 2 });
  const next = async () => (await changes.next()).value;
  assert.partialDeepStrictEqual(
    [await next(), await next(), await next()],
    [{ body: 'old' }, { key: 'b', body: '', endsKey: true }, { body: 'ended' }],
  );
  await shows(() => page.now.count, 2);
  await cluster.flood(topic);
  await shows(seen, { state: [], listedKeys: 0 });
  await shows(() => page.now.count, 8);
  assert.deepEqual([(await next()).endsKey, (await next()).endsKey, state.messages.size], [true, true, 0]);
  await changes.return();
});

test('components share one read and one set of subscriptions, which end with the last of them', async () => {
  const { options, requests, subscriptions } = recording();
  const client = await clientOf('ada', undefined, options);
  await bob.publish('boards/shared', 'one', { key: 'k' });
  let topic = 'boards/shared';
  using page = mount({ client }, () => numbers(0, 150).map(() => useTopicState(topic).state));
  await shows(subscriptions, ['messageAdded', 'messageErased', 'oldestMessage']);
  await until(() => page.now[0]?.size === 1);
  assert.equal(new Set(page.now).size, 1);
  assert.equal(requests.filter((body) => body.includes('"newestPerKey":true')).length, 1);
  topic = undefined;
  page.render();
  assert.deepEqual(new Set(page.now), new Set([undefined]));
  await shows(subscriptions, []);
});

for (const none of [undefined, null, '']) {
  test(`hooks with ${JSON.stringify(none)} as topic read nothing and cannot write`, async () => {
    const { options, requests } = recording();
    using page = mount({ client: await clientOf('ada', undefined, options) }, () => [
      useMessages(none),
      useTopicState(none),
      useUnread(none),
      usePresence(none, {}),
      useSignals(none, assert.fail),
      useJob('reports', none),
    ]);
    const [list, board] = page.now;
    assert.deepEqual([list.isLoading, list.messages, board.state], [false, [], undefined]);
    for (const write of [() => list.send('Hi'), () => board.set('k', 1)]) await assert.rejects(write, /no topic/);
    assert.deepEqual(requests, []);
  });
}

for (const hasOutbox of [false, true]) {
  const how = hasOutbox ? 'with an outbox' : 'without an outbox';
  const providedFor = (client) => ({
    client,
    outbox: hasOutbox ? client.outbox({ storage: memoryStorage(), onRefused() {} }) : undefined,
  });

  test(`writes show at once, in order, and a refused one is taken back, ${how}`, async () => {
    const [topic, room] = [`boards/${hasOutbox}`, `rooms/${hasOutbox}`];
    using page = mount(providedFor(await clientOf('ada', sharing)), () => [useTopicState(topic), useMessages(room)]);
    const [board, list] = [() => page.now[0], () => page.now[1]];
    await shows(() => entriesOf(board()), []);
    const writes = [board().set('gone', 0), ...numbers(0, 300).map((n) => board().set('card', n))];
    writes.push(board().remove('gone'), list().send('Hello'));
    // No response can arrive within microtasks.
    for (let i = 0; i < 5; i++) await undefined;
    const first = page.renders.length;
    assert.deepEqual([entriesOf(board()), board().state.get('card').isWaiting], [['card=299'], true]);
    assert.deepEqual(bodiesOf({ messages: list().waiting }), ['Hello']);
    await Promise.all(writes);
    await until('all are stored', () => !board().state.get('card').isWaiting && list().messages.length === 1);
    for (const [state, { messages, waiting }] of page.renders.slice(first)) {
      assert.deepEqual([entriesOf(state), messages.length + waiting.length], [['card=299'], 1]);
    }

    const refused = board().set('card', 'refused', { headers: { 'grapevine-priority': 'high' } });
    await (hasOutbox ? refused : assert.rejects(refused, { code: 'FORBIDDEN' }));
    await shows(
      () => [entriesOf(board()), board().refused.map(({ error }) => error.code)],
      [['card=299'], hasOutbox ? ['FORBIDDEN'] : []],
    );
    for (const write of board().refused) board().dismiss(write);
    await shows(() => board().refused, []);
  });

  test(`a message is not removed while an edit waits, also by an object from before it, ${how}`, async () => {
    const topic = `rooms/removing-${hasOutbox}`;
    await ada.publish(topic, 'first', { key: 'text' });
    await ada.publish(topic, 'first', { key: 'blob' });
    using room = mount(providedFor(await clientOf('ada')), () => useMessages(topic));
    await shows(() => bodiesOf(room.now), ['first', 'first']);
    const { messages, edit, remove } = room.now;
    const edits = [edit(messages[0], 'second'), edit(messages[1], new Blob(['second']))];
    await Promise.all([...edits, ...messages.map((message) => assert.rejects(remove(message), /waits/))]);
  });

  test(`a Blob is not overtaken by the next writes of its key, ${how}`, async () => {
    const topic = `boards/blob-${hasOutbox}`;
    const sending = Promise.withResolvers();
    const held = async (url, init) => {
      if (url.includes('/outbox')) await sending.promise;
      return fetch(url, init);
    };
    using board = mount(providedFor(await clientOf('ada', sharing, { fetch: held })), () => useTopicState(topic));
    await shows(() => entriesOf(board.now), []);
    const { set } = board.now;
    const blob = new Blob(['blob'], { type: 'image/png' });
    const writes = [set('avatar', 'first'), set('avatar', blob), set('avatar', 'last'), set('end', blob)];
    try {
      await shows(() => entriesOf(board.now).sort(), ['avatar=last', `end=${btoa('blob')}`]);
    } finally {
      sending.resolve();
    }
    await Promise.all(writes);
    const versions = async () => {
      const { messages } = await cluster.operator.messages(topic, { last: 9, filter: { key: 'avatar' } });
      return messages.map(({ body, bytes, contentType }) => (bytes ? contentType : body));
    };
    await shows(versions, ['first', 'image/png', 'last']);
  });

  test(`a write is recognised under the key of its author, ${how}`, async () => {
    using board = mount(providedFor(ada), () => useTopicState(`status/${hasOutbox}`));
    await shows(() => entriesOf(board.now), []);
    await board.now.set('status', 'here');
    await shows(() => entriesOf(board.now), ['~ada~status=here']);
    const first = board.renders.length;
    await board.now.set('status', 'away');
    await until(
      () => board.now.state.get('~ada~status').body === 'away' && !board.now.state.get('~ada~status').isWaiting,
    );
    for (const render of board.renders.slice(first)) assert.deepEqual(entriesOf(render), ['~ada~status=away']);
  });
}

test('a burst of changes makes few maps', async () => {
  using board = mount({ client: ada }, () => useTopicState('boards/burst'));
  await shows(() => entriesOf(board.now), []);
  for (let from = 0; from < 500; from += 100) await publishAll('boards/burst', numbers(from, 100));
  await until(() => board.now.state.size === 500);
  assert.ok(new Set(board.renders.map(({ state }) => state)).size < 250);
});

test('a server renders initial data without a connection, and the page continues from it', async () => {
  const topic = 'boards/server';
  const publish = (key, body) => cluster.operator.publish(topic, body, { key });
  const [, erased] = [await publish('bytes', Uint8Array.of(7)), await publish('erased', 'secret')];
  const read = { state: (await bob.state(topic)).snapshot(), page: await bob.messages(topic, { last: 50 }) };
  const props = JSON.parse(JSON.stringify(read));
  function Board() {
    const { state } = useTopicState(topic, { initial: props.state });
    const { messages, isLoading } = useMessages(topic, { initial: props.page });
    const { isOnline } = useConnection();
    const cards = [...state.values()].map(({ key, bytes, createdAt }) => `${key}:${bytes?.[0]}:${createdAt > 0}`);
    return createElement('p', null, `${cards} ${messages.map(({ key }) => key)} ${isLoading} ${isOnline}`);
  }
  const { options, requests, subscriptions } = recording();
  const client = await clientOf('ada', undefined, options);
  const container = window.document.createElement('div');
  container.innerHTML = renderToString(pageOf({ client }, Board));
  assert.equal(container.textContent, 'bytes:7:true,erased:undefined:true bytes,erased false true');
  await cluster.operator.erase(erased.id);
  await publish('new', 'later');
  assert.deepEqual([requests, subscriptions()], [[], []]);

  const errors = [];
  const root = hydrateRoot(container, pageOf({ client }, Board), { onRecoverableError: (error) => errors.push(error) });
  using _root = { [Symbol.dispose]: () => root.unmount() };
  await shows(() => container.textContent, 'bytes:7:true,new:undefined:true bytes,new false true');
  assert.deepEqual([errors, requests.filter((body) => /"(first":100|last":50)/.test(body))], [[], []]);
});

test('the examples of the manual work as they are printed', async () => {
  await using directory = await temporaryFolder();
  const token = await cluster.token('ada', sharing);
  // The examples share their imports. Node has no IndexedDB for the outbox.
  const [room, ...board] = ['function Room', 'function Cards', 'function Page'].map((text) =>
    codeBlock('docs/messaging/react.md', 'tsx', text).replace(/^import .*\n/gm, ''),
  );
  const source = `import { connect as open } from '${import.meta.resolve('@grapevine/client/connect.ts')}';
    import { GrapevineProvider, useMessages, useTopicState } from '${import.meta.resolve('@grapevine/client/react/hooks.ts')}';
    import React from '${import.meta.resolve('react')}';
    export const clients = [];
    const connect = (options) => clients[clients.push(open(options)) - 1];
    const [GATEWAY, TOKEN] = ${JSON.stringify([cluster.gateway, token])};
    ${room.replace('grapevine.outbox()', 'undefined')} ${board.join('')}`;
  const file = join(directory.path, 'examples.mjs');
  await writeFile(file, ts.transpile(source, { jsx: 'react', target: 'esnext', module: 'esnext' }));
  const { App, Page, clients } = await import(pathToFileURL(file).href);
  await cluster.operator.publish('cards', { title: 'Lights', column: 'open' }, { key: 'lights' });
  const cards = await Page();
  const container = window.document.createElement('div');
  const root = createRoot(container);
  using _root = { [Symbol.dispose]: () => root.unmount() ?? clients.map((client) => client.close()) };
  root.render([
    createElement(App, { key: 1 }),
    createElement(GrapevineProvider, { key: 2, client: clients[0] }, cards),
  ]);
  const click = (text) => [...container.querySelectorAll('button')].find((one) => one.textContent === text).click();
  await shows(() => container.textContent, 'GreetLights: openDoneRemove');
  for (const text of ['Greet', 'Done']) click(text);
  await shows(() => container.textContent, 'ada: HelloGreetLights: doneDoneRemove');
  click('Remove');
  await shows(async () => (await bob.state('cards')).messages.size, 0);
});

test('a provider that gets another client shows nothing of the first, not even initial data', async () => {
  const topic = 'private/ada';
  await ada.publish(topic, 'secret', { key: 'k' });
  const initial = (await ada.state(topic)).snapshot();
  using page = mount({ client: ada }, () => [useTopicState(topic, { initial }), useMessages(topic)]);
  await shows(() => bodiesOf(page.now[1]), ['secret']);
  const first = page.renders.length;
  page.render({ client: await clientOf('eve', 'messages:read:rooms/*') });
  await shows(() => entriesOf(page.now[0]), []);
  for (const [board, list] of page.renders.slice(first))
    assert.deepEqual([board.state?.size ?? 0, list.messages], [0, []]);
});

test('hooks recover after sign-in, read again with new permissions, and forget a user who has left', async () => {
  const topic = 'private/joined';
  await bob.publish(topic, 'earlier', { key: 'k' });
  let token = '';
  const client = cluster.connect({ token: () => token });
  const outbox = client.outbox({ storage: memoryStorage(), onRefused() {} });
  using page = mount({ client, outbox }, () => ({
    list: useMessages(topic),
    board: useTopicState(topic),
    unread: useUnread(topic),
    online: usePresence(topic, {}),
  }));
  const seen = () => {
    const { list, board, unread, online } = page.now;
    const errors = new Set(Object.values(page.now).flatMap(({ error }) => error?.code ?? []));
    const messages = list.messages.length + list.waiting.length;
    return { messages, keys: board.state?.size, unread: unread.count, members: online.count, errors: [...errors] };
  };
  const signedOut = { messages: 0, keys: undefined, unread: 0, members: 0, errors: ['UNAUTHENTICATED'] };
  const forbidden = { messages: 0, keys: 0, unread: 0, members: 0, errors: ['FORBIDDEN'] };
  const admitted = { messages: 1, keys: 1, unread: 1, members: 1, errors: [] };
  const renew = async (subject, scope) => {
    token = await cluster.token(subject, scope);
    await client.renewToken();
  };
  await shows(seen, signedOut);
  await renew('ada', 'messages:read:rooms/* messages:post:rooms/*');
  await shows(seen, forbidden);
  await renew('ada');
  await shows(seen, admitted);
  await page.now.list.send('refused', { headers: { 'grapevine-priority': 'high' } });
  await until(() => page.now.list.waiting[0]?.error);
  await assert.rejects(renew('eve'), { code: 'UNAUTHENTICATED' });
  await shows(seen, signedOut);
  await renew('ada');
  await shows(seen, admitted);
});

test('a token function whose tokens are all refused is not called in a loop', async () => {
  const forged = `${(await cluster.token('ada')).slice(0, -8)}AAAAAAAA`;
  let calls = 0;
  const token = () => {
    calls++;
    return forged;
  };
  const client = cluster.connect({ token });
  using page = mount({ client }, () => [useMessages('rooms/a'), useTopicState('rooms/a'), useUnread('rooms/a')]);
  await until(() => page.now.every(({ error }) => error?.code === 'UNAUTHENTICATED'));
  // A loop would call the function about once for each of these round trips.
  for (let i = 0; i < 100; i++) await bob.count('rooms/a');
  assert.ok(calls < 20, `${calls} calls`);
});

test('only new messages of others are unread, until they are deleted', async () => {
  const topic = 'rooms/unread';
  const edit = { 'edit-of': new Date().toISOString() };
  await bob.publish(topic, 'read', { key: 'edited' });
  await bob.publish(topic, 'read', { key: 'ended' });
  const { consistencyToken: since } = await bob.messages(topic, { last: 1 });
  const first = await bob.publish(topic, 'unread', { key: 'first' });
  using unread = mount({ client: ada }, () => useUnread(topic, { since, reader: 'ada' }));
  await until(() => unread.now.count === 1);

  await ada.publish(topic, 'her own');
  await bob.publish(topic, 'changed', { key: 'edited', headers: edit });
  await bob.publish(topic, '', { key: 'ended' });
  await publishAll(topic, ['second', 'third']);
  await bob.publish(topic, 'changed', { key: 'second', headers: edit });
  await bob.publish(topic, '', { key: 'third' });
  await bob.erase(first.id);
  // No earlier count is as high, so the count has passed all that came before.
  await publishAll(topic, numbers(0, 50));
  await until('51 unread messages', () => unread.now.count === 51);
  await bob.publish(topic, '', { key: '0' });
  await until('50 unread messages', () => unread.now.count === 50);
});

test('all messages are unread with the null that a storage returns before a position is saved', async () => {
  await bob.publish('rooms/never-opened', 'Hello');
  using unread = mount({ client: ada }, () => useUnread('rooms/never-opened', { since: null }));
  await until('one unread message', () => unread.now.count === 1);
});

test('a count stops at 99, and continues when messages are erased', async () => {
  const topic = 'rooms/many';
  const results = await publishAll(topic, numbers(0, 100));
  await publishAll(topic, ['one more']);
  using unread = mount({ client: ada }, () => useUnread(topic));
  await until(() => unread.now.exact === false);
  assert.equal(unread.now.count, 99);
  for (const { id } of results.slice(0, 5)) await bob.erase(id);
  await publishAll(topic, ['last']);
  await until(() => unread.now.count === 97 && unread.now.exact);
});

test('a listener of signals that throws ends nothing', async (context) => {
  const logged = context.mock.method(console, 'error', () => undefined);
  const [typing, all] = [[], []];
  using page = mount({ client: ada }, () => [
    useSignals('rooms/typing', ({ body }) => typing.push(body.typing)),
    useSignals('rooms/typing', ({ body }) => all.push(body)),
  ]);
  // Signals can be lost.
  await until(async () => !(await bob.signal('rooms/typing', null)) && all.includes(null));
  await until(() => !page.now[0].send({ typing: true }) && typing.length > 0);
  assert.deepEqual([page.now[0].error, logged.mock.calls[0].arguments[1].name], [undefined, 'TypeError']);
});

test('a component is present with its latest state while it is mounted', async () => {
  let state = 'here';
  using watcher = mount({ client: bob }, () => usePresence('rooms/online'));
  const states = () => watcher.now.members.map((member) => member.state);
  {
    using member = mount({ client: ada }, () => usePresence('rooms/online', state));
    await shows(states, ['here']);
    state = 'away';
    member.render();
    await shows(states, ['away']);
  }
  await shows(states, []);
});

const presenceOf = ({ error, members }) => ({ error: error?.name, states: members.map(({ state }) => state) });

test('a state that JSON would change is refused, at first and later, and the last valid one stays', async () => {
  let state = { x: 1n };
  using member = mount({ client: ada }, () => usePresence('rooms/faithful', state));
  const shown = () => presenceOf(member.now);
  await shows(shown, { error: 'TypeError', states: [] });
  for (const [next, expected] of [
    [{ x: null }, { error: undefined, states: [{ x: null }] }],
    [{ x: Number.NaN }, { error: 'TypeError', states: [{ x: null }] }],
    [{ x: new Set([1]) }, { error: 'TypeError', states: [{ x: null }] }],
    [{ x: 2 }, { error: undefined, states: [{ x: 2 }] }],
  ]) {
    state = next;
    member.render();
    await shows(shown, expected);
  }
});

test('a member whose first state the server refuses joins with the next one', async () => {
  let state = 'x'.repeat(2_000);
  using member = mount({ client: ada }, () => usePresence('rooms/large-state', state));
  await until('the state is refused', () => member.now.error !== undefined);
  state = 'small';
  member.render();
  await shows(() => presenceOf(member.now), { error: undefined, states: ['small'] });
});

test('a state is sent after an outage that has outlasted the retries of the client', async (context) => {
  let state = 'here';
  const client = await clientOf('ada');
  const opened = context.mock.method(client, 'presence');
  using member = mount({ client }, () => usePresence('rooms/outage', state));
  const shown = () => presenceOf(member.now);
  await shows(shown, { error: undefined, states: ['here'] });
  const presence = await opened.mock.calls[0].result;
  const update = presence.update.bind(presence);
  let failures = 1;
  presence.update = (next) => (next === 'away' && failures-- > 0 ? Promise.reject({ retryable: true }) : update(next));
  state = 'away';
  member.render();
  await shows(shown, { error: undefined, states: ['away'] });
});

test('a job is followed to its result', async (context) => {
  const { operator } = cluster;
  const { id } = await operator.queue('reports').add('May');
  using job = mount({ client: operator }, () => useJob('reports', id));
  await until(() => job.now.status?.state === 'waiting');
  const stop = new AbortController();
  const working = operator.queue('reports').work(({ body }) => `${body} is done`, { signal: stop.signal });
  context.after(() => stop.abort() ?? working);
  await shows(() => job.now.status.result, 'May is done');
});

test('a page that hides its room while it is offline comes back', async () => {
  await using relay = await Relay.start(cluster.gateway);
  const client = await clientOf('ada', undefined, { url: `http://${relay.address}` });
  using page = mount({ client }, () => {
    const { isOnline } = useConnection();
    return { isOnline, client: useGrapevine(), ...useMessages(isOnline ? 'rooms/outage' : undefined) };
  });
  await bob.publish('rooms/outage', 'before');
  await shows(() => bodiesOf(page.now), ['before']);
  const { targetPort } = relay;
  relay.targetPort = await lastingPort();
  relay.cut();
  await until(() => !page.now.isOnline);
  await bob.publish('rooms/outage', 'during');
  relay.targetPort = targetPort;
  await shows(() => bodiesOf(page.now), ['before', 'during']);
  assert.equal(page.now.client, client);
});

test('the signed-in user is shown once it is known', async (context) => {
  const session = { id: 'ada', scopes: [], claims: {}, tag: 'tag', expiresAt: new Date(2e12).toISOString() };
  const client = cluster.connect({ fetch: async () => Response.json(session) });
  context.after(() => client.close());
  using page = mount({ client }, useUser);
  assert.deepEqual(page.renders[0], { user: undefined, isLoading: true });
  await shows(() => [page.now.user?.id, page.now.isLoading], ['ada', false]);
});

test('a message that cannot be decrypted has its error in both hooks, and others are not affected', async () => {
  const topic = 'secrets/notes';
  const keys = { first: new Uint8Array(32).fill(1) };
  const client = await clientOf('ada', sharing, {
    encryption: encryption({ topics: ['secrets/*'], keys, keyId: 'first' }),
  });
  await cluster.operator.publish(topic, 'plain', { key: 'plain' });
  using page = mount({ client }, () => [useTopicState(topic), useMessages(topic)]);
  await page.now[0].set('sealed', { text: 'Hi' });
  const contents = (messages) => [...messages].map(({ body, error, isWaiting }) => isWaiting || (error?.name ?? body));
  const expected = ['DecryptionFailed', { text: 'Hi' }];
  await shows(() => [contents(page.now[0].state.values()), contents(page.now[1].messages)], [expected, expected]);
});

test('after any mix of events, mounted hooks show what newly mounted ones show', {
  concurrency: true,
}, async (context) => {
  const first = 100 * Number(process.env.SEED ?? 1);
  const seeds = Array.from({ length: 6 }, (_, i) => first + i);
  await Promise.all(seeds.map((seed) => context.test(`seed ${seed}`, () => playScenario(cluster, seed))));
});
