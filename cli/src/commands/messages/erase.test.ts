import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeGateway, runCommand, sendJson } from '../command.fixture.ts';

const ids = ['a', 'b', 'c', 'd'].map((digit) => digit.repeat(64));

/** A gateway that responds to `mayRead` itself. */
function gatewayOf(respond, mayRead = true) {
  return fakeGateway((request, response) =>
    request.body?.query?.includes('mayRead')
      ? sendJson(response, 200, { data: { mayRead } })
      : respond(request, response),
  );
}

/**
 * Runs `erase` against a gateway with one message per page: two by ada, and a redriven copy of hers. Returns what was
 * erased.
 */
async function erase(args, options = {}) {
  const erased = [];
  await using gateway = await gatewayOf(({ path, body }, response) => {
    if (path === '/web/graphql') {
      erased.push(body.variables.id);
      return sendJson(response, 200, { data: { eraseMessage: { consistencyToken: 'AQ' } } });
    }
    const page = Number(/since=(\d)/.exec(path)?.[1] ?? 0);
    const headers = page === 3 ? { 'grapevine-job-author': 'ada' } : {};
    const items = [{ id: ids[page], author: page % 2 === 1 ? 'bob' : 'ada', headers }];
    return sendJson(response, 200, { items, token: String(page + 1), more: page < 3 });
  });
  return { ...(await runCommand(['erase', ...args, ...gateway.target], options)), erased };
}

test('erases messages by id, after a confirmation', async () => {
  const [first, second] = ids;
  const confirmed = await erase([first, second], { isTerminal: true, stdin: ['y\n'] });
  assert.deepEqual([confirmed.code, confirmed.erased], [0, [first, second]]);
  assert.match(confirmed.stderr, /Erase 2 messages on all nodes for good\? \[y\/N\]/);
  const declined = await erase([first], { isTerminal: true, stdin: ['n\n'] });
  assert.deepEqual([declined.code, declined.erased], [1, []]);
  const unasked = await erase([first]);
  assert.deepEqual([unasked.code, unasked.erased], [64, []]);
});

test('erases all messages of an author, and their redriven copies', async () => {
  const { code, erased, stdout } = await erase(['--author', 'ada', '--yes', '--json']);
  const hers = [ids[0], ids[2], ids[3]];
  assert.deepEqual([code, erased, JSON.parse(stdout)], [0, hers, { erased: hers }]);
});

test('erases a topic, or the messages of an author in it, but takes no pattern or list', async () => {
  assert.deepEqual((await erase(['--topic', 'news', '--yes'])).erased, ids);
  assert.deepEqual((await erase(['--topic', 'news', '--author', 'bob', '--yes'])).erased, [ids[1], ids[3]]);
  for (const topic of ['', '*', 'rooms/*', 'a,b']) {
    const { stderr, erased } = await erase(['--topic', topic, '--yes']);
    assert.deepEqual([stderr.includes('INVALID_TOPIC'), erased], [true, []], topic);
  }
});

test('needs either ids or a selection', async () => {
  for (const args of [[], [ids[0], '--author', 'ada'], [ids[0], '--topic', 'news'], ['nonsense']]) {
    const { code, erased } = await erase([...args, '--yes']);
    assert.deepEqual([code, erased], [64, []]);
  }
});

test('finds an author however the accents of the name are encoded', async () => {
  const page = { items: [{ id: ids[0], author: 'zo\u00eb' }], token: 'AQ', more: false };
  await using gateway = await gatewayOf((_request, response) => sendJson(response, 200, page));
  const { stderr } = await runCommand(['erase', '--author', 'zoe\u0308', ...gateway.target]);
  assert.match(stderr, /add --yes to erase one message/);
});

for (const selection of [
  ['--topic', 'news'],
  ['--author', 'ada'],
]) {
  test(`${selection[0]} erases the duplicates that its erasures reveal, but no later message`, async () => {
    const copies = ids.slice(0, 3);
    await using gateway = await gatewayOf(({ path }, response) => {
      if (path === '/web/graphql') {
        copies.shift();
        return sendJson(response, 200, { data: { eraseMessage: { consistencyToken: 'AQ' } } });
      }
      const later = copies.length < 3 ? [ids[3]] : [];
      const visible = path.includes('since=') ? later : [...copies.slice(0, 1), ...later];
      return sendJson(response, 200, { items: visible.map((id) => ({ id, author: 'ada' })), token: 'AQ', more: false });
    });
    const { stdout } = await runCommand(['erase', ...selection, '--yes', '--json', ...gateway.target]);
    assert.deepEqual(JSON.parse(stdout), { erased: ids.slice(0, 3) });
  });
}

test('erasing a topic waits at a rate limit, and then searches at a node that has its erasure', async () => {
  let erasures = 0;
  const required = [];
  await using gateway = await gatewayOf(({ path, headers }, response) => {
    if (path !== '/web/graphql') {
      required.push(headers['grapevine-consistency']);
      return sendJson(response, 200, { items: [{ id: ids[0], author: 'ada' }], token: 'AQ', more: false });
    }
    if (++erasures === 1) return sendJson(response, 429, { code: 'RATE_LIMITED', detail: 'Too many requests.' });
    return sendJson(response, 200, { data: { eraseMessage: { consistencyToken: 'AQ' } } });
  });
  const { code } = await runCommand(['erase', '--topic', 'news', '--yes', ...gateway.target]);
  assert.deepEqual([code, erasures, required], [0, 2, [undefined, 'AQ']]);
});

/** Runs `erase` on a topic with the messages `stored`. The erasure of the first gets `NOT_FOUND` if it has a `fate`. */
async function eraseAmong(args, stored, { fate, mayRead } = {}) {
  const left = new Set(stored);
  await using gateway = await gatewayOf(({ path, body }, response) => {
    if (path !== '/web/graphql') {
      const items = path.includes('since=') ? [] : [...left].map((id) => ({ id, author: 'ada' }));
      return sendJson(response, 200, { items, token: 'AQ', more: false });
    }
    const isRefused = fate !== undefined && body.variables.id === stored[0];
    if (!isRefused || fate === 'expires') left.delete(body.variables.id);
    const refusal = { errors: [{ message: 'No such message.', extensions: { code: 'NOT_FOUND' } }] };
    return sendJson(response, 200, isRefused ? refusal : { data: { eraseMessage: { consistencyToken: 'AQ' } } });
  }, mayRead);
  return await runCommand(['erase', ...args, '--yes', ...gateway.target]);
}

test('passes over a message that has expired since the search, but not one that stays', async () => {
  const expired = await eraseAmong(['--topic', 'news'], ids, { fate: 'expires' });
  assert.deepEqual([expired.code, expired.stdout], [0, 'Erased 3 messages.\n']);
  for (const [args, fate] of [
    [['--topic', 'news'], 'stays'],
    [[ids[0]], 'expires'],
  ]) {
    const { code, stderr } = await eraseAmong(args, ids, { fate });
    assert.deepEqual([code, stderr.includes('NOT_FOUND')], [1, true]);
  }
});

test('does not take a topic that the token may not read for empty', async () => {
  const { code, stdout, stderr } = await eraseAmong(['--topic', 'news'], [], { mayRead: false });
  assert.deepEqual([code, stdout, stderr.includes('FORBIDDEN')], [1, '', true]);
});

test('--author warns of a token for some topics, and can be repeated with it', async () => {
  for (const stored of [ids, []]) {
    const { code, stdout, stderr } = await eraseAmong(['--author', 'ada'], stored, { mayRead: false });
    assert.deepEqual([code, stdout], [0, `Erased ${stored.length} messages.\n`]);
    assert.match(stderr, /may not read all topics/);
  }
});

test('a search waits at a rate limit after its first page', async () => {
  let laterPages = 0;
  await using gateway = await gatewayOf(({ path }, response) => {
    if (!path.includes('since=')) return sendJson(response, 200, { items: [], token: 'AQ', more: true });
    if (++laterPages === 1) return sendJson(response, 429, { code: 'RATE_LIMITED', detail: 'Too many requests.' });
    return sendJson(response, 200, { items: [{ id: ids[0], author: 'ada' }], token: 'AQ', more: false });
  });
  const { stderr } = await runCommand(['erase', '--author', 'ada', ...gateway.target]);
  assert.match(stderr, /add --yes to erase one message/);
});
