/**
 * What the simulation in `test/sim/queues/conditions/` does not reach: disks without free space, limits, and odd times.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HybridClock, hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { outsideWindows } from '../../../replication/core/commits/clock-window.ts';
import { Effects } from '../effects.ts';
import { Confirmations } from '../ownership/confirmations.ts';
import { bitOf } from '../ownership/slots.ts';
import { decodeRecord } from '../records/record-bytes.ts';
import { LatestPlans } from './latest-plans.ts';
import { planDraft, planIn } from './plan-bytes.ts';
import { Refusals } from './refusals.ts';
import { Rounds } from './rounds.ts';

const now = { wallMs: 1_700_000_000_000, monotonicMs: 0 };
const claim = { slot: 3, epoch: 2, origin: 'a', boot: 1 };
const message = (key, bytes = 1) => ({
  topic: 'cards',
  key,
  author: 'ada',
  idempotencyKey: `for-${key}`,
  contentType: 'text/plain',
  headers: { colour: 'grün' },
  body: new Uint8Array(bytes),
});

function owner({
  inherited = [],
  at = now,
  newest,
  first = () => undefined,
  copies = [],
  refusals = new Refusals(() => now.wallMs),
} = {}) {
  const [effects, confirmations, plans] = [new Effects(), new Confirmations(['node-1']), new LatestPlans()];
  plans.apply(inherited);
  const keys = { first, newest: () => newest, copiesOf: () => copies };
  const ports = {
    name: 'node-1',
    plans,
    keys,
    refusals,
    usualMs: () => at.wallMs,
    effects,
    confirmations,
    wakeAt() {},
  };
  const rounds = new Rounds(claim, ports, at);
  let tickets = 0;
  return {
    rounds,
    plans,
    take: () => effects.take(),
    serve(key, condition = null, bytes = 1, more = {}) {
      const draft = { ...message(key, bytes), ...more };
      rounds.serve({ ...draft, ticket: ++tickets, group: 'cards', newest: condition, draft }, at);
    },
    get now() {
      return at;
    },
    confirm({ writeId, drafts }, afterMs = 0) {
      plans.apply(drafts.flatMap((draft) => planIn({ ...draft, hlc: packHlc(at.wallMs, writeId) }) ?? []));
      for (const { topic, body } of drafts) if (topic === queuesTopic) refusals.apply(decodeRecord(body));
      this.wait(afterMs);
      confirmations.written(writeId, writeId);
      confirmations.endorsed('node-1', { size: writeId, slots: bitOf(claim.slot) });
      confirmations.review(() => true, at);
      return effects.take();
    },
    wait(ms) {
      at = { wallMs: at.wallMs + ms, monotonicMs: at.monotonicMs + ms };
    },
    fail({ writeId }) {
      confirmations.failed(writeId, at);
      return effects.take();
    },
    /** Confirms the two empty plans of a new owner. */
    idle() {
      for (let i = 0; i < 2; i++) {
        rounds.wake(now);
        this.confirm(effects.take()[0]);
      }
    },
  };
}

const keysIn = ({ drafts }) => planIn({ ...drafts.at(-1), hlc: 0n }).messages.map(({ key }) => key);

test('a plan keeps its messages, and one of another version or length is none', () => {
  const plan = { slot: 63, epoch: 2 ** 40, number: 7, validMs: 11_000, messages: [message('a', 0), message('ü', 300)] };
  const draft = { ...planDraft(plan, 'node-1'), hlc: 5n };
  assert.deepEqual(planIn(draft), { ...plan, hlc: 5n });
  assert.equal(planIn({ ...draft, body: draft.body.subarray(0, -1) }), undefined);
  assert.equal(planIn({ ...draft, body: draft.body.with(1, 3) }), undefined);
});

test('a full disk refuses new messages, but never those of a confirmed plan', () => {
  const node = owner();
  node.idle();
  node.serve('refused');
  const [first] = node.take();
  assert.equal(first.kind, 'new');
  assert.deepEqual(node.fail(first), [{ type: 'refused', ticket: 1, why: 'store-failed', owner: undefined }]);
  node.serve('planned');
  node.rounds.wake(now);
  const [second] = node.take();
  assert.deepEqual(keysIn(second), ['planned']);
  const [append] = node.confirm(second);
  assert.equal(append.kind, 'upkeep');
  assert.deepEqual(node.fail(append), []);
  node.rounds.wake(now);
  const [again] = node.take();
  assert.deepEqual([keysIn(again), again.kind], [['planned'], 'upkeep']);
});

test('a plan that takes too long to reach the voters is repeated with enough time, and the next one has the usual', () => {
  for (const tookMs of [5_500, 40_000, 280_000]) {
    const node = owner();
    const timeLeft = ({ window }) => hlcMs(window.ceiling) - node.now.wallMs;
    node.serve('large');
    const [late] = node.confirm(node.take()[0], tookMs);
    assert.ok(timeLeft(late) < 0);
    node.fail(late);
    node.rounds.wake(node.now);
    const [renewal] = node.confirm(node.take()[0], tookMs);
    const [inTime] = node.confirm(renewal);
    assert.ok(timeLeft(inTime) > 0, `${timeLeft(inTime)} ms are left after ${tookMs} ms`);
    node.serve('next');
    const [nextPlan] = node.confirm(inTime);
    assert.equal(timeLeft(node.confirm(nextPlan).at(-1)), 5_000);
  }
});

/** Returns an owner whose first plan was 45 s late, with its repeated plan and all plans that it has written. */
function afterLatePlan() {
  const node = owner();
  const written = [];
  const apply = node.plans.apply.bind(node.plans);
  node.plans.apply = (plans) => apply(plans.filter((plan) => written.push(plan)));
  node.serve('open');
  node.fail(node.confirm(node.take()[0], 45_000)[0]);
  node.rounds.wake(node.now);
  return { node, written, repeated: node.take()[0] };
}

/** The window of the first plan of an owner that starts at the time `at`. */
function firstWindow(inherited, at) {
  const next = owner({ inherited, at });
  next.rounds.wake(at);
  return next.take()[0].window;
}

test('a new owner does not wait for a repeated plan, and starts above whatever its writer can still append', () => {
  const { node, written, repeated } = afterLatePlan();
  const [renewal] = node.confirm(repeated, 30_000);
  assert.notEqual(firstWindow(written, node.now).ceiling, 0n);
  const [append] = node.confirm(renewal);
  assert.equal(hlcMs(append.window.ceiling) - node.now.wallMs, 5_000);
  for (const plans of [written, written.toReversed()]) {
    assert.equal(firstWindow(plans, node.now).floor, append.window.ceiling);
  }
});

test('a late renewal is repeated without the plan while that is valid, with at most twice the time', () => {
  const { node, repeated } = afterLatePlan();
  let [write] = node.confirm(repeated);
  const writes = [];
  for (let i = 0; i < 4; i++) {
    writes.push(keysIn(write).length > 0 ? 'plan' : planIn({ ...write.drafts[0], hlc: 0n }).validMs);
    node.fail(node.confirm(write, 40_000)[0]);
    node.rounds.wake(node.now);
    [write] = node.take();
  }
  assert.deepEqual(writes, [5_000, 10_000, 20_000, 'plan']);
});

test('new messages without room hold up neither the response to a stored one, nor its retry', () => {
  const stored = new Map();
  const node = owner({ first: (_author, idempotencyKey) => stored.get(idempotencyKey) });
  /** Completes all writes but the writes of new messages. Returns the responses. */
  const withFullDisk = (effects) =>
    effects.flatMap((effect) => {
      if (effect.type !== 'append') return `${effect.ticket} ${effect.why ?? effect.verdict.kind}`;
      return withFullDisk(effect.kind === 'new' ? node.fail(effect) : node.confirm(effect));
    });
  node.serve('stored');
  const append = node.confirm(node.take()[0]);
  stored.set('for-stored', { id: 'id', entry: message('stored') });
  node.serve('new');
  node.serve('stored');
  assert.deepEqual(withFullDisk(append), ['2 store-failed', '1 stored', '3 repeated']);
});

test('a known idempotency key is a retry only with the topic and the key of its message', () => {
  const verdictWith = (other) => {
    const node = owner({ first: () => ({ id: 'id', entry: { ...message('card'), ...other } }) });
    node.serve('card');
    return node.confirm(node.take()[0])[0].verdict.kind;
  };
  const others = [{}, { topic: 'names' }, { key: 'other' }, { key: undefined }];
  assert.deepEqual(others.map(verdictWith), ['repeated', 'reused', 'reused', 'reused']);
});

test('a winner does not succeed if the message of another topic has taken its idempotency key before the response', () => {
  let first: object | undefined;
  const node = owner({ first: () => first });
  node.serve('card');
  const [append] = node.confirm(node.take()[0]);
  first = { id: 'own', entry: message('card') };
  const [nextPlan] = node.confirm(append);
  first = { id: 'earlier', entry: { ...message('card'), topic: 'names' } };
  assert.deepEqual(node.confirm(nextPlan), [{ type: 'decided', ticket: 1, verdict: { kind: 'reused' } }]);
});

const taken = { id: 'taken', entry: { ...message('lock'), hlc: 0n } };

/** Returns `planned`, or the verdict of a request that stores nothing. */
function outcomeAt(node, ...request) {
  node.serve(...request);
  const [plan] = node.take();
  return keysIn(plan).length > 0 ? 'planned' : node.confirm(plan)[0].verdict.kind;
}

test('a refused call stays refused at the next owner, and calls that differ in anything do not', () => {
  const refusals = new Refusals(() => now.wallMs);
  assert.equal(outcomeAt(owner({ refusals, newest: taken }), 'lock'), 'changed');
  assert.equal(outcomeAt(owner({ refusals }), 'lock'), 'changed-before');
  for (const other of [{ author: 'bob' }, { idempotencyKey: 'new' }, { key: 'other' }]) {
    assert.equal(outcomeAt(owner({ refusals }), 'lock', null, 1, other), 'planned');
  }
  assert.equal(outcomeAt(owner({ refusals }), 'lock', 'taken'), 'changed');
  assert.equal(outcomeAt(owner({ refusals, newest: taken }), 'lock', 'taken'), 'changed-before');
  assert.equal(outcomeAt(owner({ refusals, newest: { ...taken, id: 'next' } }), 'lock', 'next'), 'planned');
});

test('a refusal is written with the plan of its round, also if the disk has no room for the winners', () => {
  const node = owner();
  node.rounds.wake(now);
  node.serve('won');
  node.serve('lost', 'another');
  const [plan] = node.confirm(node.take()[0]);
  const withoutWinners = node.fail(plan).at(-1);
  for (const { drafts } of [plan, withoutWinners]) {
    assert.deepEqual([drafts.length, decodeRecord(drafts[0].body).refused.length], [2, 1]);
  }
});

test('an author without room for another refusal gets no final one, and can still win', () => {
  const node = owner({ refusals: new Refusals(() => now.wallMs, 2) });
  const outcomes = [['a', 'another'], ['b', 'another'], ['c']].map((request) => outcomeAt(node, ...request));
  assert.deepEqual(outcomes, ['changed', 'too-many-refusals', 'planned']);
});

test('refusals cannot fill the reserve of the disk', () => {
  const node = owner();
  node.idle();
  node.serve('card', 'another');
  const [plan] = node.take();
  assert.equal(plan.kind, 'work');
  node.fail(plan);
  node.rounds.wake(now);
  assert.deepEqual(node.take(), []);
});

test('only a few plans of requests wait, and large requests leave room for small ones', () => {
  const node = owner();
  for (let i = 0; i < 6; i++) node.serve(`${i}`, null, 1_000_000);
  node.serve('small', null, 500_000);
  assert.deepEqual(
    node.take().map(({ type, why, ticket }) => (why ? `${ticket} ${why}` : type)),
    ['append', '5 too-many', '6 too-many'],
  );
});

test('a message is stored after one from the near future, and waits for one from the far future', () => {
  const outcome = (aheadMs) => {
    const entry = { ...message('card'), hlc: packHlc(now.wallMs + aheadMs, 0) };
    const node = owner({ newest: { id: 'old', entry } });
    node.serve('card', 'old');
    const [plan] = node.take();
    return keysIn(plan).length > 0 ? hlcMs(plan.window.floor) - now.wallMs : node.confirm(plan)[0].verdict.kind;
  };
  assert.deepEqual([outcome(50_000), outcome(70_000)], [50_000, 'ahead']);
});

test('a new owner waits for the ceiling of an open plan, unless all clocks were years ahead', () => {
  const floorAfter = (aheadMs, validMs = 5_000) => {
    const hlc = packHlc(now.wallMs + aheadMs, 0);
    const node = owner({ inherited: [{ slot: 3, epoch: 1, number: 1, validMs, hlc, messages: [message('open')] }] });
    node.wait(validMs - 5_000);
    node.rounds.wake(node.now);
    const [plan] = node.take();
    assert.deepEqual(keysIn(plan), ['open']);
    return hlcMs(plan.window.floor) - now.wallMs;
  };
  assert.deepEqual([floorAfter(100_000), floorAfter(100_000_000_000)], [105_000, -60_000]);
  assert.equal(floorAfter(0, 40_000), 40_000);
});

test('a new owner waits out the extra time of a repeated plan without renewals, so that other nodes can follow its clock', () => {
  /** Returns when the first plan is written, and how far that moves the clock ahead. */
  const takeOver = (aheadMs, validMs) => {
    const hlc = packHlc(now.wallMs + aheadMs, 0);
    const node = owner({ inherited: [{ slot: 3, epoch: 1, number: 1, validMs, hlc, messages: [message('open')] }] });
    const clock = new HybridClock();
    for (; node.now.monotonicMs < 400_000; node.wait(1_000)) {
      node.rounds.wake(node.now);
      const [plan] = node.take();
      if (outsideWindows([plan], clock, node.now.wallMs).length === 0) break;
      node.fail(plan);
    }
    const written = clock.tick(node.now.wallMs);
    assert.ok(hlcMs(written) >= hlcMs(hlc) + validMs);
    assert.ok(new HybridClock().observe(written, node.now.wallMs - 30_000), 'a clock that is 30 s behind follows');
    return { afterMs: node.now.monotonicMs, leadMs: hlcMs(written) - node.now.wallMs };
  };
  assert.deepEqual(takeOver(0, 5_000), { afterMs: 0, leadMs: 5_000 });
  assert.deepEqual(takeOver(0, 300_000), { afterMs: 295_000, leadMs: 5_000 });
  assert.deepEqual(takeOver(-30_000, 80_000), { afterMs: 45_000, leadMs: 5_000 });
  assert.deepEqual(takeOver(-100_000, 80_000), { afterMs: 0, leadMs: 0 });
  assert.deepEqual(takeOver(20_000, 11_000), { afterMs: 6_000, leadMs: 25_000 });
});

test('an owner that has been replaced does not append its messages below the ceiling of its successor', () => {
  const one = owner();
  one.idle();
  one.serve('a');
  const [plan] = one.take();
  const hlc = packHlc(now.wallMs + 20_000, 0);
  one.plans.apply([{ slot: claim.slot, epoch: claim.epoch + 1, number: 1, validMs: 5_000, messages: [], hlc }]);
  const [messages] = one.confirm(plan);
  assert.deepEqual([messages.drafts[0].key, messages.window.ceiling], ['a', 0n]);
});

test('a condition can name either copy of a message that two owners have stored', () => {
  const newest = { id: 'first', entry: { ...message('a'), hlc: 0n } };
  for (const [condition, copies, winners] of [
    ['second', ['first', 'second'], ['a']],
    ['other', ['first', 'second'], []],
    ['second', 'damaged', []],
  ]) {
    const slot = owner({ newest, copies });
    slot.idle();
    slot.serve('a', condition);
    slot.rounds.wake(now);
    assert.deepEqual(keysIn(slot.take()[0]), winners);
  }
});
