import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { forwardHeader } from '@grapevine/shared/contracts/headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { timeBreakersBy } from '@grapevine/test/fixtures/library-timers.ts';
import { ada, clientInMemory } from '../cluster-client.fixture.ts';
import { mayBeStored } from './responses.ts';

const requestTimeoutMs = 10_000;
const stepMs = 125;
const place = { id: '0'.repeat(64), origin: '0'.repeat(32), seq: 0, hlc: '0'.repeat(16) };
const published = { results: [{ ...place, heldBy: 1, duplicate: false, idMayChange: false }], token: 'AQAA' };

const notExecuted = ['refused', 'OVERLOADED', 'DISK_FULL', 'UNAVAILABLE'];
const unknown = ['broken', 'timeout', 'OUTCOME_UNKNOWN'];
const final = ['ok', 'FORBIDDEN'];
const hints = ['node-0', 'node-1', 'node-7'];

/**
 * Makes one call to nodes whose outcomes follow `script`, and then are `last`. Returns the outcomes that the call got,
 * its requests, and its response or error. A node's name as an outcome means that it owns the group.
 */
async function run(t, { nodes = 3, script, last = 'ok', deadlineMs }, body, call) {
  const outcomes = [];
  const { client, clock, sent } = clientInMemory(t, nodes, async ({ path, timeoutMs }) => {
    if (path.endsWith('/abandon')) return {};
    // A tight loop must fail the test instead of hanging it.
    const outcome = outcomes.length > 500 ? 'FORBIDDEN' : (script[outcomes.length] ?? last);
    outcomes.push(outcome);
    if (outcome === 'timeout') await new Promise((resolve) => clock.setTimer(resolve, timeoutMs));
    if (outcome === 'ok') return body;
    if (hints.includes(outcome)) return new GrapevineError('NOT_OWNER', 'Ask it.', { extensions: { owner: outcome } });
    return /^[a-z]/.test(outcome) ? new NodeFailure(outcome, 'Scripted.') : new GrapevineError(outcome, 'Scripted.');
  });
  timeBreakersBy(clock, t);
  let ended: object | undefined;
  call(client, { ...ada, deadlineMs }).then(
    (response) => (ended = { response }),
    (error) => (ended = { error }),
  );
  for (;;) {
    // A publish waits one turn for others before each of its attempts.
    for (let count = -1; count < sent.length; await nextTurn().then(() => nextTurn())) count = sent.length;
    if (ended !== undefined || clock.monotonicMs() > 60_000) break;
    clock.advance(stepMs);
  }
  t.mock.reset();
  const requests = sent.filter(({ path }) => !path.endsWith('/abandon'));
  return { ...ended, outcomes, requests, endMs: clock.monotonicMs() };
}

function plans(...further: string[]) {
  const outcome = fc.constantFrom(...notExecuted, ...unknown, ...final, ...further);
  return fc.record({
    nodes: fc.integer({ min: 1, max: 5 }),
    script: fc.array(outcome, { maxLength: 8 }),
    last: outcome,
    deadlineMs: fc.option(fc.integer({ min: 0, max: 20_000 }), { nil: undefined }),
  });
}

/** What holds for every call: it ends by its one deadline, or else with its first success or final refusal. */
function assertEnded({ outcomes, requests, response, error, endMs }, { deadlineMs = Infinity }, waitMs = 0) {
  const latestMs = Math.min(deadlineMs, requestTimeoutMs + waitMs);
  assert.ok(endMs <= latestMs + stepMs && requests.every(({ atMs }) => atMs <= latestMs + stepMs));
  assert.ok(!outcomes.slice(0, -1).some((outcome) => final.includes(outcome)));
  assert.equal(response !== undefined, outcomes.at(-1) === 'ok');
  if (response === undefined) assert.ok(error instanceof GrapevineError);
  if (outcomes.at(-1) === 'FORBIDDEN') assert.equal(error.code, 'FORBIDDEN');
}

const check = (arbitrary, property) => fc.assert(fc.property(arbitrary, property), { numRuns: 100 });
const publish = (message) => (client, caller) =>
  client.publish(caller, { messages: [{ topic: 'news', body: 'x', ...message }] });
const lease = (client, caller) => client.call(caller, 'lease', { group: 'jobs', waitMs: 2_000 });

test('a publish without a key ends at the first unknown outcome, and its error says so', (t) =>
  check(plans(), async (plan) => {
    const result = await run(t, plan, published, publish({}));
    assertEnded(result, plan);
    const { outcomes, error } = result;
    assert.ok(!outcomes.slice(0, -1).some((outcome) => unknown.includes(outcome)));
    if (!unknown.includes(outcomes.at(-1))) return;
    assert.ok(error.code === 'OUTCOME_UNKNOWN' || /may or may not have been executed/.test(error.message), error);
  }));

test('a publish with a key keeps it in every attempt, and has at most two rounds of four', (t) =>
  check(plans(), async (plan) => {
    const result = await run(t, plan, published, publish({ idempotencyKey: 'once' }));
    assertEnded(result, plan);
    assert.ok(result.requests.length <= 8);
    assert.ok(result.requests.every(({ body }) => body.includes('"idempotencyKey":"once"')));
  }));

test('the error of a publish with a key does not hide an earlier unknown outcome', (t) =>
  check(plans('QUEUE_FULL'), async (plan) => {
    const { outcomes, error } = await run(t, plan, published, publish({ idempotencyKey: 'once' }));
    if (outcomes.length === 0 || final.includes(outcomes.at(-1))) return;
    const isUnknown = outcomes.some((outcome) => unknown.includes(outcome));
    assert.equal(mayBeStored(error), isUnknown, outcomes.join());
    assert.equal(error.code === 'QUEUE_FULL', !isUnknown && outcomes.at(-1) === 'QUEUE_FULL', outcomes.join());
  }));

test('a later refusal keeps its code, unless that promises that the message is not stored', async (t) => {
  const message = { topic: 'news', key: 'a', body: 'x', idempotencyKey: 'once' };
  const publishIf = (client, caller) => client.publishIf(caller, { message, newest: null });
  const codes = { DISK_FULL: 'DISK_FULL', refused: 'UNAVAILABLE', QUEUE_FULL: 'UPSTREAM_FAILED' };
  for (const call of [publish(message), publishIf]) {
    for (const [last, code] of Object.entries(codes)) {
      const { error } = await run(t, { script: ['broken'], last }, published, call);
      assert.equal(error.code, code);
      assert.match(error.message, /earlier attempt may have succeeded/);
    }
  }
  const { error } = await run(t, { script: ['broken'], last: 'KEY_CHANGED' }, published, publishIf);
  assert.deepEqual([error.code, error.message], ['KEY_CHANGED', 'Scripted.']);
});

test('a read asks up to three nodes for what is missing, and none again that lacks it', (t) =>
  check(plans('NOT_FOUND', 'NOT_FOUND', 'NOT_FOUND', 'NOT_FOUND'), async (plan) => {
    const read = (client, caller) => client.call(caller, 'erase', { ids: [place.id] });
    const result = await run(t, plan, { token: 'AQAA', heldBy: 1 }, read);
    assertEnded(result, plan);
    const lacking = [];
    for (const [i, { node }] of result.requests.entries()) {
      assert.ok(!lacking.includes(node) && lacking.length < 3);
      if (result.outcomes[i] === 'NOT_FOUND') lacking.push(node);
    }
    assert.equal(result.error?.code === 'NOT_FOUND', lacking.length === Math.min(3, plan.nodes));
  }));

test('a request for jobs follows hints without a tight loop, and the search is a part of its wait', (t) =>
  check(plans(...hints, ...hints), async (plan) => {
    const result = await run(t, plan, { jobs: [] }, lease);
    assertEnded(result, plan, 2_000);
    const { outcomes, requests, endMs } = result;
    assert.ok(requests.length <= 12 + endMs / 50);
    for (const [i, { node, headers, body, atMs }] of requests.entries()) {
      const hint = outcomes[i - 1];
      if (!hints.includes(hint) || Number(hint.slice(5)) >= plan.nodes) continue;
      assert.equal(headers[forwardHeader] ?? node, hint);
      assert.equal(JSON.parse(body).waitMs, Math.max(0, 2_000 - atMs));
    }
  }));

test('an owner that lacks work queues is not called in a tight loop while another node names it', async (t) => {
  const { client, clock, sent } = clientInMemory(t, 2, ({ node }) => {
    if (node === 'node-0' || sent.length > 50) return new GrapevineError('NOT_FOUND', 'No such path.');
    return new GrapevineError('NOT_OWNER', 'Ask it.', { extensions: { owner: 'node-0' } });
  });
  const refused = assert.rejects(client.call({ ...ada, deadlineMs: 300 }, 'removeGroup', { group: 'jobs' }));
  await nextTurn();
  clock.advance(250);
  await refused;
  assert.ok(sent.length < 10, `${sent.length} requests`);
});
