import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AgreementProver } from './agreement-prover.ts';
import { findingAt, findingFor } from './finding.ts';
import { SigningNodes } from './signing-nodes.fixture.ts';

/** `round` lets a second pass. `lies` replace calls of the source. */
function setUp() {
  const nodes = new SigningNodes(['a', 'b', 'c']);
  const clock = { ms: 0 };
  const lies = {};
  const call =
    (name) =>
    async (...args) => {
      const truth = await nodes[name](...args);
      return name in lies ? lies[name](truth, ...args) : truth;
    };
  const source = { statement: call('statement'), proofs: call('proofs'), reportedHeads: call('reportedHeads') };
  const prover = new AgreementProver(source, {
    nonce: () => String(clock.ms).padStart(32, '0'),
    nowMs: () => clock.ms,
  });
  const round = (sizes, shown = nodes.shown) => {
    clock.ms += 1_000;
    nodes.sizes = sizes;
    return prover.check(shown);
  };
  return { nodes, clock, lies, round };
}

const fail = (code) => Promise.reject(Object.assign(new Error(code), { code }));

test('an idle cluster is proven in one round, without consistency proofs', async () => {
  const { nodes, round } = setUp();
  for (const upToMs of [1_000, 2_000])
    assert.deepEqual(await round([4, 4, 4]), { kind: 'proven', upToMs, isExact: true });
  assert.equal(nodes.provided, 0);
});

test('nodes that never have equal roots agree up to the newest round that all have reached', async () => {
  const { nodes, round } = setUp();
  assert.equal((await round([3, 2, 0])).kind, 'checking');
  assert.deepEqual(await round([6, 3, 4]), { kind: 'proven', upToMs: 1_000, isExact: false });
  assert.equal((await round([9, 5, 8])).upToMs, 1_000);
  nodes.provided = 0;
  assert.equal((await round([10, 9, 9])).upToMs, 3_000);
  assert.equal(nodes.provided, 1, 'equal heads share a proof, and the closed log needs none');
});

test('a lag is judged by its age, and one of ten seconds never gets a proof', async () => {
  const { round } = setUp();
  const kinds = [];
  for (let size = 11; size < 21; size++) kinds.push((await round([size, size, size - 10])).kind);
  assert.deepEqual(kinds, [...Array(5).fill('checking'), ...Array(5).fill('behind')]);
  assert.deepEqual(await round([21, 21, 11]), { kind: 'behind', lags: [{ node: 'c', lagMs: 9_000 }] });
  assert.equal((await round([21, 21, 21])).kind, 'proven');
});

test('one missing entry is a lag once it is old, and its age outlasts the kept rounds', async () => {
  const { round } = setUp();
  await round([4, 4, 4]);
  const findings = [];
  for (let i = 0; i < 36; i++) findings.push(await round([5, 4, 5]));
  assert.deepEqual(findings[4], { kind: 'proven', upToMs: 1_000, isExact: false });
  assert.equal(findings[5].kind, 'behind');
  assert.deepEqual(findings[35].lags, [{ node: 'b', lagMs: 35_000 }]);
});

test('a fork is found at equal and at different sizes, and so is a history that all nodes have replaced', async () => {
  for (const [forked, sizes] of [
    [['b'], [6, 6, 6]],
    [['b'], [7, 6, 7]],
    [['b'], [6, 7, 6]],
    [
      ['a', 'b', 'c'],
      [7, 7, 7],
    ],
    [[], [3, 3, 3]],
  ]) {
    const { nodes, round } = setUp();
    await round([4, 4, 4]);
    nodes.forked = forked;
    assert.equal((await round(sizes)).kind, 'forked', `${forked} ${sizes}`);
  }
});

test('changed and replayed responses are invalid, and stay so for ten seconds', async () => {
  const recorded = {};
  const other = 'f'.repeat(64);
  for (const [name, lie] of [
    ['statement', (real) => (recorded[real.node] ??= real)],
    ['statement', (real) => ({ ...real, heads: real.heads.slice(1) })],
    ['statement', (real) => ({ ...real, heads: undefined })],
    ['statement', (real) => ({ ...real, heads: real.heads.map((head) => ({ ...head, size: head.size + 2 ** 48 })) })],
    ['statement', (real) => ({ ...real, members: real.members.slice(1) })],
    ['proofs', (real) => real.map((proof) => ({ ...proof, root: other }))],
    ['proofs', (real) => real.map((proof) => ({ ...proof, path: [other] }))],
    ['proofs', (real) => real.slice(1)],
  ]) {
    const { clock, lies, round } = setUp();
    lies[name] = lie;
    await round([3, 3, 3]);
    assert.equal((await round([6, 5, 4])).kind, 'invalid', String(lie));
    delete lies[name];
    assert.equal((await round([6, 6, 6])).kind, 'invalid');
    clock.ms += 10_000;
    assert.equal((await round([6, 6, 6])).kind, 'proven');
  }
});

test('there is no proof unless exactly the members are shown, and all sign', async () => {
  const { nodes, lies, round } = setUp();
  const [a, b, c] = nodes.shown;
  assert.equal((await round([4, 4, 4])).kind, 'proven');
  assert.deepEqual(await round([4, 4, 4], [a, b]), { kind: 'incomplete', missing: ['c'] });
  for (const shown of [
    [],
    [a, b, c, c],
    [a, b, c, { ...c, name: 'd' }],
    [a, b, { ...c, origin: a.origin }],
    [a, b, { ...c, reachable: false }],
  ]) {
    assert.equal((await round([4, 4, 4], shown)).kind, 'unproven', JSON.stringify(shown));
  }
  lies.statement = (real) => (real.node === 'c' ? fail('NOT_FOUND') : real);
  assert.deepEqual(await round([4, 4, 4]), { kind: 'unproven', reason: 'c returned no statement.', isInStep: false });
});

test('a finding does not count for other members, unless it is a fork or a lie', async () => {
  const { nodes, round } = setUp();
  const [a, b, c] = nodes.shown;
  const proven = await round([4, 4, 4]);
  assert.equal(findingFor(proven, [a, b, c], [a, b, { ...c }]), proven);
  assert.equal(findingFor(proven, [a, b], [a, b, c]).kind, 'checking');
  assert.equal(findingFor(proven, [a, b], [a, { ...b, origin: c.origin }]).kind, 'checking');
  assert.equal(findingFor({ kind: 'incomplete', missing: ['c'] }, [a, b], [a, b, c]).kind, 'checking');
  assert.equal(findingFor({ kind: 'forked', reason: 'No.' }, [a, b], [a, b, c]).kind, 'forked');
});

test('the last proof outlasts a lost response, but not a node that is known to be unreachable', async () => {
  const { nodes, lies, round } = setUp();
  const [a, b, c] = nodes.shown;
  await round([4, 4, 4]);
  lies.statement = (real) => (real.node === 'c' ? fail('UNAVAILABLE') : real);
  assert.deepEqual(await round([4, 4, 4]), { kind: 'proven', upToMs: 1_000, isExact: false });
  assert.equal((await round([4, 4, 4], [a, b, { ...c, reachable: false }])).kind, 'unproven');
  assert.equal((await round([4, 4, 4])).kind, 'unproven');
});

test('rounds without consistency proofs are no base for a proof, and the last proof expires', async () => {
  const { clock, lies, round } = setUp();
  await round([2, 2, 2]);
  lies.proofs = () => fail('PRUNED');
  assert.equal((await round([4, 3, 3])).upToMs, 1_000);
  clock.ms += 5_000;
  await round([6, 5, 5]);
  clock.ms += 1_000;
  assert.partialDeepStrictEqual(await round([8, 7, 7]), { kind: 'unproven', isInStep: true });
  delete lies.proofs;
  assert.equal((await round([10, 9, 9])).kind, 'checking');
  assert.equal((await round([12, 11, 11])).upToMs, 11_000);
});

test('after a long pause, old rounds give neither a proof nor a lag', async () => {
  const { clock, round } = setUp();
  await round([3, 2, 2]);
  const proven = await round([5, 4, 4]);
  clock.ms += 60_000;
  assert.equal(findingAt(proven, clock.ms).kind, 'checking');
  assert.equal((await round([9, 8, 8])).kind, 'checking');
  assert.equal((await round([11, 10, 10])).upToMs, 63_000);
});

test('without the scope for heads, equal roots are proven, and lag is only reported', async () => {
  const { clock, lies, round } = setUp();
  lies.statement = (real, _request, withHeads) => (withHeads ? fail('FORBIDDEN') : real);
  await round([3, 2, 2]);
  assert.partialDeepStrictEqual(await round([5, 4, 4]), { kind: 'unproven', isInStep: true });
  clock.ms += 5_000;
  assert.deepEqual((await round([5, 5, 4])).lags, [{ node: 'c', lagMs: 6_000 }]);
  assert.equal((await round([5, 5, 5])).kind, 'proven');
});

test('with very many logs, later rounds read only roots', async () => {
  const { nodes, clock, lies, round } = setUp();
  nodes.closedLogs = 1_400;
  assert.equal((await round([4, 4, 4])).kind, 'proven');
  const requested = new Set();
  lies.statement = (real, _request, withHeads) => requested.add(withHeads) && real;
  clock.ms += 10_000;
  assert.match((await round([5, 4, 4])).reason, /too many logs/);
  assert.deepEqual([...requested], [false]);
});

test('a lag keeps its age when responses are lost', async () => {
  const withoutScope = (real, _request, withHeads) => (withHeads ? fail('FORBIDDEN') : real);
  const lost = () => fail('UNAVAILABLE');
  const lostAt = (nodes) => (real) => (nodes.includes(real.node) ? lost() : real);
  for (const [always, once] of [
    [{}, { statement: lostAt(['c']) }],
    [{}, { statement: lostAt(['a', 'b']) }],
    [{ statement: withoutScope }, { reportedHeads: lost }],
  ]) {
    const { clock, lies, round } = setUp();
    Object.assign(lies, always);
    await round([5, 5, 4]);
    clock.ms += 10_000;
    Object.assign(lies, once);
    await round([5, 5, 4]);
    for (const name of Object.keys(once)) delete lies[name];
    assert.deepEqual(await round([5, 5, 4]), { kind: 'behind', lags: [{ node: 'c', lagMs: 12_000 }] });
  }
});

test('a list that is an object with a length is malformed, and the round does not reject', async () => {
  const list = { length: { toString: 1 } };
  const withoutHeads = (real, _request, withHeads) => (withHeads ? fail('FORBIDDEN') : real);
  for (const [kind, told] of [
    ['invalid', { statement: (real) => ({ ...real, heads: list }) }],
    ['invalid', { statement: (real, ...rest) => withoutHeads({ ...real, members: list }, ...rest) }],
    ['invalid', { proofs: (real) => real.map(({ root }) => ({ root, path: list })) }],
    ['unproven', { statement: withoutHeads, reportedHeads: () => list }],
  ]) {
    const { lies, round } = setUp();
    Object.assign(lies, told);
    assert.equal((await round([6, 5, 4])).kind, kind);
  }
});
