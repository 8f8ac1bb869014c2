import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, test } from 'node:test';
import { QueueCalls } from '@grapevine/bff-core/cluster-client/queues/queue-calls.ts';
import type { z } from 'zod';
import { type MobileUnderTest, post, startMobile } from '../mobile.fixture.ts';
import { consistencySchema } from './consistency.ts';

describe('queues', () => {
  let mobile: MobileUnderTest;
  before(async () => {
    mobile = await startMobile();
  });
  after(() => mobile.stop());

  const patch = (body: unknown): RequestInit => ({ ...post(body), method: 'PATCH' });

  async function json(path: string, init: RequestInit = {}): Promise<Record<string, unknown>> {
    const response = await mobile.call(path, init);
    const text = await response.text();
    assert.equal(response.status, 200, `${path}: ${text}`);
    return JSON.parse(text);
  }

  /** Gives a message up, as a worker does. */
  async function reject(group: string, reason: string): Promise<void> {
    const [node] = mobile.cluster.nodes;
    assert.ok(node !== undefined);
    const wait = { count: 1, waitMs: 0, signal: new AbortController().signal };
    const { jobs } = await node.real.queues.lease(group, wait, 'worker');
    const settlements = jobs.map(({ receipt }) => ({ outcome: 'reject', receipt, reason }) as const);
    assert.deepEqual(await node.real.queues.settle(group, { settlements }, 'worker'), { results: ['settled'] });
  }

  test('a group is listed with its settings and what it has to do', async () => {
    const { id } = await mobile.publish('orders/eu', '1');
    await mobile.publish('orders/us', '2');
    const topics = ['orders/eu', 'orders/us'];
    const defined = await json('/queues/billing', patch({ topics, ordered: true, maxAttempts: 3 }));
    assert.deepEqual([defined['topics'], defined['ordered'], defined['maxAttempts']], [topics, true, 3]);
    assert.equal((await json('/queues/billing', patch({ paused: true })))['maxAttempts'], 3, 'other settings stay');
    const { items } = await json('/queues');
    assert.deepEqual(
      (items as Record<string, unknown>[]).map(({ name, depth, paused }) => ({ name, depth, paused })),
      [{ name: 'billing', depth: 2, paused: true }],
    );
    const first = await mobile.call('/queues/billing?limit=1');
    const { unsettled, next } = (await first.json()) as { unsettled: Record<string, unknown>[]; next: string };
    assert.deepEqual([unsettled[0]?.['id'], unsettled[0]?.['why']], [id, 'paused']);
    assert.match(first.headers.get('link') ?? '', /after=.+rel="next"/);
    const second = await json(`/queues/billing?limit=1&after=${next}`);
    assert.deepEqual([(second['unsettled'] as unknown[]).length, second['next']], [1, null]);
  });

  test('dead letters return to their topics as they were, with the key only for their job', async () => {
    await mobile.publish('refunds', 'pay', { key: 'k', headers: { colour: 'red' } });
    await reject('refunds', 'no such order');
    const { items } = await json('/queues/refunds/dead-letters');
    const [letter] = items as Record<string, unknown>[];
    assert.deepEqual(
      [letter?.['reason'], letter?.['attempts'], letter?.['topic'], letter?.['body']],
      ['no such order', 1, 'refunds', 'pay'],
    );
    assert.equal((await json('/queues/refunds'))['deadLetters'], 1);
    assert.deepEqual(await json('/queues/refunds/redrive', { method: 'POST' }), {
      redriven: 1,
      refused: [],
      remaining: 0,
    });
    assert.deepEqual(await json('/queues/refunds/redrive', { method: 'POST' }), {
      redriven: 0,
      refused: [],
      remaining: 0,
    });
    const messages = (await json('/topics/refunds/messages'))['items'] as Record<string, unknown>[];
    assert.deepEqual(
      messages.map(({ body, key, headers }) => ({ body, key, headers })),
      [
        { body: 'pay', key: 'k', headers: { colour: 'red' } },
        {
          body: 'pay',
          key: undefined,
          headers: {
            colour: 'red',
            'grapevine-group': 'refunds',
            'grapevine-job-key': 'k',
            'grapevine-job-author': messages[0].author,
          },
        },
      ],
    );
    const [again] = (await json('/queues/refunds'))['unsettled'] as Record<string, unknown>[];
    assert.equal(again?.['id'], (messages[1] as { id: string }).id);
  });

  test('a dead letter that does not match the schema of its topic stays, and the others return', async () => {
    for (const body of ['{}', '[]']) {
      await mobile.publish('strict', body);
      await reject('strict', 'broken');
    }
    assert.equal((await mobile.call('/schemas/strict', { ...post({ type: 'object' }), method: 'PUT' })).status, 200);
    const { redriven, refused, remaining } = await json('/queues/strict/redrive', { method: 'POST' });
    assert.deepEqual([redriven, remaining], [1, 1]);
    assert.equal((refused as { code: string }[])[0]?.code, 'SCHEMA_MISMATCH');
    const { unsettled, maxAttempts } = await json('/queues/strict.dead');
    assert.equal(maxAttempts, 1_000, 'it never moves to a dead-letter topic of the dead letters');
    assert.match(String((unsettled as { reason: string }[])[0]?.reason), /object/);
  });

  test('messages are repeated from a time on', async () => {
    await mobile.publish('audit', 'a');
    await reject('audit', 'by mistake');
    assert.equal((await json('/queues/audit'))['depth'], 0);
    assert.equal((await json('/queues/audit/replay', post({ from: '2020-01-01T00:00:00Z' })))['depth'], 1);
    assert.equal((await json('/queues/audit/replay', post({ from: '0001-01-01T00:00:00Z' })))['depth'], 1);
  });

  test('a group is removed', async () => {
    await json('/queues/old', patch({ paused: true }));
    assert.equal((await mobile.call('/queues/old', { method: 'DELETE' })).status, 204);
    assert.equal((await mobile.call('/queues/old')).status, 410);
    assert.equal((await mobile.call('/queues/old', { method: 'DELETE' })).status, 204, 'a retry succeeds');
    assert.equal((await mobile.call('/queues/never', { method: 'DELETE' })).status, 410);
  });

  test('invalid requests name what is wrong', async () => {
    const cases: [string, RequestInit, RegExp][] = [
      ['/queues/billing', patch({ paused: 'yes' }), /paused/],
      ['/queues/billing', patch({ maxAttempts: 0 }), /maxAttempts/],
      ['/queues/billing', patch({ topics: ['.grapevine/queues'] }), /topics/],
      ['/queues/.grapevine%2Fqueues', {}, /group/],
      ['/queues/billing?limit=0', {}, /limit/],
      ['/queues/billing/replay', post({ from: 'yesterday' }), /from/],
    ];
    for (const [path, init, named] of cases) {
      const response = await mobile.call(path, init);
      const { code, detail } = (await response.json()) as { code: string; detail: string };
      assert.deepEqual([response.status, code], [400, 'INVALID_ARGUMENT'], path);
      assert.match(detail, named);
    }
  });

  test('dead letters are repeated only by callers who may publish', async () => {
    const headers = mobile.identity({ subject: 'eve', scopes: ['queues:work', 'messages:read'] });
    const response = await mobile.call('/queues/refunds/redrive', { method: 'POST', headers });
    assert.deepEqual([response.status, ((await response.json()) as { code: string }).code], [403, 'FORBIDDEN']);
  });

  test('the wait for a job ends with its state when the service stops', { timeout: 15_000 }, async (t) => {
    const stopping = await startMobile(1);
    t.after(() => stopping.stop());
    const id = '0'.repeat(64);
    const { callOwner } = QueueCalls.prototype;
    t.mock.method(QueueCalls.prototype, 'callOwner', async function (caller, name, request) {
      if (name === 'readJobs') return { jobs: [{ id, state: 'waiting', attempts: 0 }] };
      // The service follows the group once it has the first state.
      stopping.close();
      return callOwner.call(this, caller, name, request);
    });
    const response = await stopping.call(`/queues/slow/jobs/${id}?wait=20`);
    assert.deepEqual([response.status, (await response.json()).state], [200, 'waiting']);
  });
});

describe('schemas', () => {
  test('schemas can be set, read, checked and removed at any node', async () => {
    const mobile = await startMobile();
    try {
      const order = { type: 'object' };
      const requests = {
        set: ['/schemas/orders%2F*', { ...post(order), method: 'PUT' }, 200],
        list: ['/schemas', {}, 200],
        get: ['/schemas/orders%2Feu', {}, 200],
        check: ['/schemas/orders%2Feu/check', post({ body: '{}' }), 200],
        'a message that does not match': ['/schemas/orders%2Feu/check', post({ body: '[]' }), 422],
        'none applies': ['/schemas/other', {}, 404],
        remove: ['/schemas/orders%2F*', { method: 'DELETE' }, 204],
        'nothing to remove': ['/schemas/other', { method: 'DELETE' }, 404],
      };
      for (const [what, [path, init, status]] of Object.entries(requests)) {
        // Each request may reach any node first.
        for (let i = 0; i < 5; i++) {
          const response = await mobile.call(path, init);
          assert.equal(response.status, status, `${what}: ${await response.text()}`);
        }
      }
    } finally {
      await mobile.stop();
    }
  });

  test('the location of a schema leads to it, also for the topics . and ..', async (t) => {
    const mobile = await startMobile(1);
    t.after(() => mobile.stop());
    for (const segment of ['~.', '~..', 'a%2F*']) {
      await mobile.call(`/schemas/${segment}`, { ...post({ type: 'object' }), method: 'PUT' });
      const { headers } = await mobile.call(`/schemas/${segment}`);
      assert.equal(headers.get('content-location'), `/mobile/v1/schemas/${segment}`);
    }
  });

  test('setting a schema returns its warnings', async () => {
    const mobile = await startMobile();
    try {
      const response = await mobile.call('/schemas/a', { ...post({ format: 'cuid' }), method: 'PUT' });
      assert.deepEqual((await response.json()).warnings, ['/format: the format "cuid" is unknown and checks nothing.']);
    } finally {
      await mobile.stop();
    }
  });
});

describe('consistency', () => {
  let mobile: MobileUnderTest;
  beforeEach(async () => {
    mobile = await startMobile();
    for (let i = 0; i < 3; i++) await mobile.publish('t', String(i));
  });
  afterEach(() => mobile.stop());

  async function report(): Promise<z.infer<typeof consistencySchema>> {
    const response = await mobile.call('/cluster/consistency');
    assert.equal(response.status, 200);
    return consistencySchema.strict().parse(await response.json());
  }

  test('reports equal nodes, with every node and every pair', async () => {
    const { verdict, nodes, pairs } = await report();
    assert.equal(verdict, 'equal');
    assert.deepEqual(nodes.map(({ name }) => name).sort(), ['node-1', 'node-2', 'node-3']);
    assert.equal(new Set(nodes.map(({ root }) => root)).size, 1);
    assert.deepEqual(
      nodes.map(({ messages }) => messages),
      [3, 3, 3],
    );
    assert.equal(pairs.length, 3);
  });

  test('distinguishes lag from corruption', async () => {
    const [first, second, third] = mobile.cluster.nodes;
    assert.ok(first !== undefined && second !== undefined && third !== undefined);
    third.connected = false;
    await first.publish('ada', { messages: [{ topic: 't', body: 'x' }] });
    assert.equal((await report()).verdict, 'behind');
    await second.fork();
    assert.equal((await report()).verdict, 'forked');
  });

  test('reports which node cannot be reached', async () => {
    const [, second] = mobile.cluster.nodes;
    await second?.stop();
    const { verdict, nodes } = await report();
    assert.equal(verdict, 'unreachable');
    const lost = nodes.filter(({ reachable }) => !reachable);
    assert.deepEqual(
      lost.map(({ name, root, messages }) => [name, root, messages]),
      [['node-2', null, null]],
    );
  });
});
