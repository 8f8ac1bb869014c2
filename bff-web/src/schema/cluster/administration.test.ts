import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import type { OriginRepair } from '@grapevine/shared/contracts/cluster/repair.ts';
import { startWeb, type WebUnderTest } from '../../web.fixture.ts';

describe('cluster', () => {
  let web: WebUnderTest;
  before(async () => {
    web = await startWeb();
  });
  after(() => web.stop());

  const look = `{ cluster {
  consistency { verdict pairs { a b state by } }
  nodes { name origin state reachable root messages }
  compare(a: "node-2", b: "node-1") { a b verdict behindBy aheadBy origins { state sizeA sizeB by } }
} }`;

  interface Look {
    readonly consistency: { readonly verdict: string; readonly pairs: readonly { readonly state: string }[] };
    readonly nodes: readonly { readonly name: string; readonly reachable: boolean; readonly messages: number | null }[];
    readonly compare: { readonly verdict: string };
  }

  async function lookAt(document = look): Promise<Look> {
    const { data, errors } = await web.graph(document);
    assert.deepEqual(errors, []);
    return data?.['cluster'] as Look;
  }

  test('one document returns the verdict, the pairs, the nodes and a comparison', async () => {
    await web.graph('mutation { publish(input: { topic: "t", body: "x", acks: 3 }) { heldBy } }');
    const { consistency, nodes, compare } = await lookAt();
    assert.equal(consistency.verdict, 'equal');
    assert.equal(consistency.pairs.length, 3);
    assert.deepEqual(
      nodes.map(({ name, reachable, messages }) => [name, reachable, messages]),
      [
        ['node-1', true, 1],
        ['node-2', true, 1],
        ['node-3', true, 1],
      ],
    );
    assert.equal(compare.verdict, 'equal');
  });

  test('a node that is catching up reports its peer and its progress', async () => {
    const [, second] = web.cluster.nodes;
    assert.ok(second !== undefined);
    const catchUp = { from: 'node-1', entries: 5, of: 9, bytesPerSecond: 2 ** 40 };
    second.reported = { catchUp };
    const { nodes } = await lookAt('{ cluster { nodes { name catchUp { from entries of bytesPerSecond } } } }');
    second.reported = {};
    assert.deepEqual(nodes.slice(0, 2), [
      { name: 'node-1', catchUp: null },
      { name: 'node-2', catchUp },
    ]);
  });

  test('every node is asked only once for its heads, however many fields a document selects', async () => {
    const heads = (): number =>
      web.cluster.nodes.flatMap(({ requests }) => requests).filter(({ url }) => url === '/v1/heads').length;
    const before = heads();
    await lookAt(
      '{ cluster { nodes { name } again: nodes { root } consistency { verdict } pairs: consistency { pairs { a } } } }',
    );
    assert.equal(heads() - before, 3);
  });

  test('the verdict includes corrupted and unreachable nodes', async () => {
    const [first, , third] = web.cluster.nodes;
    assert.ok(first !== undefined && third !== undefined);
    const withoutComparison = look.replace(/compare.*\n/, '');
    await third.stop();
    assert.equal((await lookAt(withoutComparison)).consistency.verdict, 'unreachable');
    await first.fork();
    const forked = await lookAt(withoutComparison);
    assert.equal(forked.consistency.verdict, 'forked');
    assert.deepEqual(
      forked.consistency.pairs.map(({ state }) => state),
      ['forked', 'unreachable', 'unreachable'],
    );
  });

  test('statistics are returned after a given time, and for at most 15 minutes', async () => {
    const nothing = {
      publishedPerSecond: null,
      convergenceMs: null,
      convergenceHighMs: null,
      gossipBytesPerSecond: null,
    };
    for (let i = 1; i <= 200; i++) {
      web.figures.add({
        atMs: i * 5_000,
        verdict: 'equal',
        ...nothing,
        duplicateShare: i / 200,
        pullsPerSecond: 3,
        gateway: null,
      });
    }
    const shown = async (document: string): Promise<unknown[]> => {
      const { data } = await web.graph(document);
      return (data?.['cluster'] as { readonly figures: unknown[] } | undefined)?.figures ?? [];
    };
    assert.equal((await shown('{ cluster { figures { at } } }')).length, 180);
    const since = '"1970-01-01T00:16:35Z"';
    assert.deepEqual(
      await shown(`{ cluster { figures(since: ${since}) { at verdict duplicateShare gateway { p50Ms } } } }`),
      [{ at: '1970-01-01T00:16:40.000Z', verdict: 'equal', duplicateShare: 1, gateway: null }],
    );
  });
});

describe('queues', () => {
  let web: WebUnderTest;
  before(async () => {
    web = await startWeb();
  });
  after(() => web.stop());

  async function run(document: string): Promise<Record<string, unknown>> {
    const { data, errors } = await web.graph(document);
    assert.deepEqual(errors, [], document);
    return data ?? {};
  }

  async function codeOf(document: string): Promise<string | undefined> {
    return (await web.graph(document)).errors[0]?.extensions.code;
  }

  /** Gives the next message of a group up, as a worker does. */
  async function reject(group: string, reason: string): Promise<void> {
    const [node] = web.cluster.nodes;
    assert.ok(node !== undefined);
    const wait = { count: 1, waitMs: 0, signal: new AbortController().signal };
    const { jobs } = await node.real.queues.lease(group, wait, 'worker');
    const settlements = jobs.map(({ receipt }) => ({ outcome: 'reject', receipt, reason }) as const);
    assert.deepEqual(await node.real.queues.settle(group, { settlements }, 'worker'), { results: ['settled'] });
  }

  test('a group is defined, paused and inspected, with the reason why each message waits', async () => {
    await run('mutation { publishBatch(input: [{ topic: "a", body: "1" }, { topic: "b", body: "2" }]) { heldBy } }');
    const fields = 'name topics ordered maxAttempts paused depth';
    const group = { name: 'both', topics: ['a', 'b'], ordered: false, maxAttempts: 7, paused: false, depth: 2 };
    assert.deepEqual(
      await run(`mutation { defineQueueGroup(name: "both", topics: ["a", "b"], maxAttempts: 7) { ${fields} } }`),
      {
        defineQueueGroup: group,
      },
    );
    await run('mutation { defineQueueGroup(name: "both", paused: true) { paused } }');
    assert.deepEqual(await run(`{ queueGroups { nodes { ${fields} } pageInfo { hasNextPage } } }`), {
      queueGroups: { nodes: [{ ...group, paused: true }], pageInfo: { hasNextPage: false } },
    });
    const page = (more: string) =>
      run(
        `{ unsettledMessages(group: "both", first: 1${more}) { nodes { topic why } pageInfo { endCursor } group { depth } } }`,
      );
    const { unsettledMessages: first } = (await page('')) as { unsettledMessages: { pageInfo: { endCursor: string } } };
    const { endCursor } = first.pageInfo;
    assert.deepEqual(first, { nodes: [{ topic: 'a', why: 'paused' }], pageInfo: { endCursor }, group: { depth: 2 } });
    assert.deepEqual(await page(`, after: "${endCursor}"`), {
      unsettledMessages: {
        nodes: [{ topic: 'b', why: 'paused' }],
        pageInfo: { endCursor: null },
        group: { depth: 2 },
      },
    });
  });

  test('a group is removed', async () => {
    await run('mutation { defineQueueGroup(name: "old", paused: true) { paused } }');
    const remove = 'mutation { removeQueueGroup(name: "old") }';
    assert.deepEqual(await run(remove), { removeQueueGroup: 'old' });
    assert.deepEqual(await run(remove), { removeQueueGroup: 'old' }, 'a retry succeeds');
    assert.equal(await codeOf(remove.replace('old', 'never')), 'NO_GROUP');
  });

  test('dead letters show why they failed, and return to their topic', async () => {
    await run('mutation { publish(input: { topic: "refunds", body: "pay" }) { heldBy } }');
    await reject('refunds', 'no such order');
    assert.deepEqual(await run('{ deadLetters(group: "refunds") { nodes { topic reason attempts body } } }'), {
      deadLetters: { nodes: [{ topic: 'refunds', reason: 'no such order', attempts: 1, body: 'pay' }] },
    });
    assert.deepEqual(
      await run('mutation { redriveDeadLetters(group: "refunds") { redriven remaining refused { id } } }'),
      { redriveDeadLetters: { redriven: 1, remaining: 0, refused: [] } },
    );
    assert.deepEqual(await run('{ queueGroup(name: "refunds") { depth deadLetters } }'), {
      queueGroup: { depth: 1, deadLetters: 0 },
    });
  });

  test('invalid arguments have a code', async () => {
    assert.equal(await codeOf('{ queueGroup(name: ".grapevine/queues") { depth } }'), 'INVALID_ARGUMENT');
    assert.equal(
      await codeOf('{ unsettledMessages(group: "x", after: "nonsense") { nodes { id } } }'),
      'INVALID_CURSOR',
    );
    assert.equal(await codeOf('{ deadLetters(group: "x", first: 101) { nodes { id } } }'), 'INVALID_ARGUMENT');
    assert.equal(await codeOf('mutation { defineQueueGroup(name: "x", topics: []) { depth } }'), 'INVALID_ARGUMENT');
  });

  for (const field of ['unsettledMessages', 'deadLetters', 'finishedJobs']) {
    test(`${field} rejects a cursor that would not fit into a request to a node`, async () => {
      const document = `query($after: String) { ${field}(group: "x", after: $after) { nodes { id } } }`;
      const { errors } = await web.graph(document, { after: '€'.repeat(10_000) });
      assert.equal(errors[0]?.extensions.code, 'INVALID_CURSOR');
    });
  }
});

describe('repair', () => {
  let web: WebUnderTest;
  before(async () => {
    web = await startWeb();
  });
  after(() => web.stop());

  const counts = { size: 9, checked: 9, damaged: 0, mended: 0, treeNodes: 2 ** 40 };
  const corrupted: Omit<OriginRepair, 'origin'> = {
    ...counts,
    state: 'damaged',
    damaged: 1,
    left: [{ firstSeq: 3, endSeq: 5, damage: 'It is missing.', why: 'No other node is available.' }],
    fork: null,
    setAside: null,
  };
  const fork = { seq: 4, own: '01'.repeat(32), other: '02'.repeat(32), peer: 'node-1' };
  const setAside = {
    peer: 'node-1',
    folder: 'set-aside/x',
    firstSeq: 4,
    endSeq: 9,
    messages: [{ seq: 4, id: fork.own, topic: 'news', author: 'ann' }],
    rewritten: { revocations: 1, erasures: 2 },
  };
  const adopted: OriginRepair = { ...counts, origin: 'cd'.repeat(16), state: 'adopted', left: [], fork, setAside };

  const document = `mutation ($node: ID!, $origin: ID, $from: ID, $adopt: ID, $dryRun: Boolean) {
  repair(node: $node, origin: $origin, from: $from, adopt: $adopt, dryRun: $dryRun) {
    node dryRun complete
    origins {
      origin state size checked damaged mended treeNodes
      left { firstSeq endSeq damage why } fork { seq own other peer }
      setAside { peer folder firstSeq endSeq messages { seq id topic author } rewritten { revocations erasures } }
    }
  }
}`;

  test('the given node repairs itself, and its report is returned', async () => {
    const [first, second] = web.cluster.nodes;
    // Nodes repair only logs that they store.
    await second.publish('ada', { messages: [{ topic: 'news', body: 'x' }] });
    const { origin } = second.service;
    // With a second log, the report shows whether the node was asked for only one.
    await first.publish('ada', { messages: [{ topic: 'news', body: 'y' }] });
    second.rewrites['/v1/repair'] = (report) => ({
      ...report,
      origins: [{ ...corrupted, origin }, adopted].slice(0, report.origins.length),
    });
    const all = await web.graph(document, { node: 'node-2' });
    assert.deepEqual(all.errors, []);
    assert.deepEqual(all.data?.['repair'], {
      node: 'node-2',
      dryRun: false,
      complete: true,
      origins: [{ ...corrupted, origin }, adopted],
    });
    const one = await web.graph(document, { node: 'node-2', origin, from: 'node-1', dryRun: true });
    assert.deepEqual(one.data?.['repair'], {
      node: 'node-2',
      dryRun: true,
      complete: true,
      origins: [{ ...corrupted, origin }],
    });
  });

  test('callers with only cluster:read are rejected, and no node gets the request', async () => {
    const asked = (): number =>
      web.cluster.nodes.flatMap(({ requests }) => requests).filter(({ url }) => url === '/v1/repair').length;
    const before = asked();
    const scopes = ['messages:read', 'messages:write', 'cluster:read'] as const;
    const { errors } = await web.graph(document, { node: 'node-2' }, { scopes });
    assert.deepEqual(
      errors.map(({ extensions }) => extensions.code),
      ['FORBIDDEN'],
    );
    assert.equal(asked(), before);
  });

  test('errors contain unknown nodes and malformed origins', async () => {
    const unknown = await web.graph(document, { node: 'node-9' });
    assert.deepEqual(
      unknown.errors.map(({ message, extensions }) => [extensions.code, message]),
      [['NOT_FOUND', 'There is no node called "node-9"; known: node-1, node-2, node-3.']],
    );
    const both = await web.graph(document, { node: 'node-1', from: 'node-2', adopt: 'node-2' });
    assert.match(both.errors[0]?.message ?? '', /from: expected either from or adopt/);
    const impossible = await web.graph(document, { node: 'node-1', origin: 'x' });
    assert.equal(impossible.errors[0]?.extensions.code, 'INVALID_ARGUMENT');
    assert.match(impossible.errors[0]?.message ?? '', /origin: expected 32/);
  });
});
