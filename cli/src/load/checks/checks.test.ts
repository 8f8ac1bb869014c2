import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Api } from '@grapevine/client/transport/api.ts';
import { fakeGateway, sendJson, sendProblem } from '../../commands/command.fixture.ts';
import type { Check } from './check.ts';
import { checkEffects } from './check-effects.ts';
import { checkMessages, whyUnreadable } from './check-messages.ts';
import { checkRoots } from './check-roots.ts';
import { bodyOf, Published } from './published.ts';

const equal: Check = { name: 'roots', passed: true, found: '' };

/** Checks the messages `run/1` and `run/2`. Each read gets the next page of keys, and then the last one again. */
async function check(pages: string[][], roots: Check, deadlineMs = 60_000) {
  await using gateway = await fakeGateway((_request, response) => {
    const keys = pages.length > 1 ? pages.shift() : pages[0];
    if (keys === undefined) sendProblem(response, 401, 'UNAUTHENTICATED', 'The token has expired.');
    else sendJson(response, 200, { items: keys.map((key) => ({ body: bodyOf(key) })), next: null });
  });
  const published = new Published();
  for (const key of ['run/1', 'run/2']) published.acknowledge('topic', key);
  const api = new Api({ url: gateway.url, token: 'token' });
  const checks = await checkMessages({ api, published, keyPrefix: 'run/', roots, deadlineMs });
  return checks.map(({ passed, found }) => [passed, found]);
}

test('lost and duplicated messages fail, and those of others do not count', async () => {
  assert.deepEqual(await check([['run/1', 'other', 'other', 'run/1']], equal), [
    [false, '1 of 2 are there; 1 lost: run/2'],
    [false, '2 read; 1 twice: run/1'],
  ]);
});

test('messages that cannot be read back are not checked, instead of lost', async () => {
  const found = 'not checked: cannot read the messages back: UNAUTHENTICATED: The token has expired.';
  assert.deepEqual(await check([], equal), [
    [undefined, found],
    [undefined, found],
  ]);
});

test('a message that another node may have is not lost', async () => {
  const [[passed, found]] = await check([['run/1']], { ...equal, passed: undefined });
  assert.equal(passed, undefined);
  assert.match(found, /^not checked: 1 of 2 are there/);
  const withoutScope: Check = { ...equal, passed: undefined, isOptional: true };
  assert.deepEqual((await check([['run/1'], ['run/1', 'run/2']], withoutScope))[0], [true, '2 of 2 are there']);
  assert.equal((await check([['run/1']], withoutScope, 0))[0][0], false);
});

test('a topic that the token may not read looks empty, which is noticed before the load', async () => {
  await using gateway = await fakeGateway(({ path }, response) =>
    sendJson(response, 200, { items: path.includes('hidden') ? [] : [{ body: 'text' }], next: null }),
  );
  const api = new Api({ url: gateway.url, token: 'token' });
  const published = new Published();
  published.acknowledge('open', 'run/1');
  assert.equal(await whyUnreadable(api, published, 0), undefined);
  published.acknowledge('hidden', 'run/2');
  const obstacle = await whyUnreadable(api, published, 0);
  const [{ passed, found }] = await checkMessages({ api, published, keyPrefix: 'run/', roots: equal, obstacle });
  assert.equal(passed, undefined);
  assert.match(found, /^not checked: hidden was empty .* messages:read/);
});

test('roots fail only if they were seen to differ', async () => {
  const resultOf = async (response: string | (string | null)[]) => {
    await using gateway = await fakeGateway((_request, out) => {
      if (typeof response === 'string') return sendProblem(out, response === 'FORBIDDEN' ? 403 : 401, response, 'No.');
      const nodes = response.map((root, i) => ({ name: `node-${i}`, root }));
      sendJson(out, 200, { data: { cluster: { nodes, consistency: { verdict: 'equal' } } } });
    });
    const { passed, isOptional } = await checkRoots(new Api({ url: gateway.url, token: 'token' }), 0);
    return [passed, isOptional];
  };
  assert.deepEqual(await resultOf(['a', 'a']), [true, undefined]);
  assert.deepEqual(await resultOf(['a', 'b']), [false, undefined]);
  assert.deepEqual(await resultOf(['a', null]), [undefined, undefined]);
  assert.deepEqual(await resultOf('UNAUTHENTICATED'), [undefined, undefined]);
  assert.deepEqual(await resultOf('FORBIDDEN'), [undefined, true]);
});

test('roots are compared after the last jobs are done, whose settlements still change them', async () => {
  const events: string[] = [];
  await using gateway = await fakeGateway((_request, out) => {
    events.push('roots');
    sendJson(out, 200, { data: { cluster: { nodes: [{ name: 'a', root: 'a' }], consistency: { verdict: 'equal' } } } });
  });
  const api = new Api({ url: gateway.url, token: 'token' });
  const jobs = async () => {
    events.push('jobs');
    return [];
  };
  await checkEffects({ api, activities: [{ check: jobs }], readBack: { api, published: new Published() } });
  assert.deepEqual(events, ['jobs', 'roots']);
});

test('messages that retention has erased are not checked, instead of lost', async () => {
  const resultOf = async (status: number, code: string, hasExpired = false) => {
    await using gateway = await fakeGateway(({ path }, response) => {
      if (path.endsWith('/messages/first')) sendProblem(response, status, code, 'It is gone.');
      else if (hasExpired && path.includes('failIfExpired')) sendProblem(response, 410, 'HISTORY_EXPIRED', 'Gone.');
      else sendJson(response, 200, { items: [{ body: bodyOf('run/2') }], next: null });
    });
    const published = new Published();
    published.acknowledge('topic', 'run/1', 'first');
    published.acknowledge('topic', 'run/2', 'second');
    const api = new Api({ url: gateway.url, token: 'token' });
    return (await checkMessages({ api, published, keyPrefix: 'run/', roots: equal }))[0];
  };
  const { passed, found } = await resultOf(410, 'ERASED');
  assert.equal(passed, undefined);
  assert.match(found, /^not checked: 1 of 2 are there; .* topic .* retention/);
  assert.equal((await resultOf(404, 'NOT_FOUND')).passed, false);
  assert.equal((await resultOf(404, 'NOT_FOUND', true)).found, found);
});
