/** Faults of queues that need more steps in a fixed order than random seeds reach. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { preferredOwner, slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import { everything } from '@grapevine/cluster-node/store/keys.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { timeBreakersBy } from '../../fixtures/library-timers.ts';
import { becomes, haveCopied } from './faults/waiting.ts';
import { startBff } from './machine/bff-host.ts';
import { SimProcess } from './machine/sim-process.ts';
import { statusOf } from './model/status.ts';
import { readAll } from './model/whole-topics.ts';
import { service, World } from './world.ts';

const group = 'jobs';
const bodiesOf = (jobs) => jobs.map(({ message }) => message.body);

/** Adds a test that runs on simulated time, with nodes that are ready. */
function scenario(name, { voters = ['node-1', 'node-2', 'node-3'], ...setting }, play) {
  test(name, async (t) => {
    const plain = { nodes: 3, hasRetention: false, prunes: false, hasArchive: false, latencyMs: 0.2 };
    const world = new World(1, { ...plain, ...setting });
    const { queues, scrub } = configSchema.parse({ node: { queues: { voters } } }).node;
    timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, world.time), t);
    for (const host of world.nodes) host.config = { ...host.config, node: { ...host.config.node, queues, scrub } };
    const steps = stepsIn(world);
    await world.time.until(steps.start(...world.nodes).then(() => play(steps, world)));
    assert.deepEqual(world.story.broken, []);
  });
}

function stepsIn(world) {
  const { operator, time } = world;
  const call = (name, request = {}) => operator.call(service, name, { group, ...request });
  const until = async (what, attempt) => {
    for (const endMs = time.nowMs + 120_000; time.nowMs < endMs; await time.sleep(200)) {
      const result = await attempt().catch((error) => void assert.ok(error instanceof GrapevineError, error));
      if (result) return result;
    }
    assert.fail(`Waited in vain until ${what}.`);
  };
  const lease = async (waitMs, count = 10) => (await call('lease', { count, waitMs })).jobs;
  return {
    call,
    until,
    lease,
    nextJobs: (count) => until('a job comes', () => lease(20_000, count).then((jobs) => jobs.length > 0 && jobs)),
    settle: (jobs) => call('settle', { settlements: jobs.map(({ receipt }) => ({ receipt, outcome: 'done' })) }),
    publish: (messages, acks = 1) =>
      operator.publish(service, { messages: messages.map((message) => ({ topic: group, ...message })), acks }),
    async start(...hosts) {
      for (const host of hosts) host.start();
      assert.ok(await becomes(world, () => hosts.every(({ isReady }) => isReady)), 'the nodes become ready');
    },
    async untilCopied(from, ...hosts) {
      assert.ok(await becomes(world, () => haveCopied(hosts, from.running.node.replica.flushed.vector)));
    },
  };
}

/** Flips a bit in each letter of this text, wherever the node has stored it. */
function corrupt({ disk: { database } }, text) {
  for (const [key, bytes] of [...database.range('segments', everything)]) {
    const flipped = Buffer.from(bytes).toString('latin1').replaceAll(text, text.toUpperCase());
    void database.write([{ table: 'segments', key, value: new Uint8Array(Buffer.from(flipped, 'latin1')) }]);
  }
}

const pair = { nodes: 2, voters: ['node-1'] };

scenario(
  'corrupted jobs wait for their repair, and keep their time, group, key and attempts',
  pair,
  async (steps, { nodes }) => {
    const describe = (jobs) => jobs.map(({ message, attempt }) => [message.body, message.key, attempt]);
    const messages = [
      { body: 'corrupted: next week', headers: { 'grapevine-delay-ms': '604800000' } },
      { body: 'corrupted: for others', headers: { 'grapevine-group': 'others' } },
      { body: 'corrupted: now', key: 'ada' },
    ];
    const { results } = await steps.publish(messages, 2);
    await steps.publish([{ body: 'sound' }], 2);
    nodes[1].process.freeze();
    corrupt(nodes[0], 'corrupted: ');

    assert.deepEqual(describe(await steps.nextJobs()), [['sound', null, 1]]);
    const { depth, unsettled } = await steps.call('inspectGroup', { limit: 10 });
    assert.deepEqual([depth, unsettled.map(({ why }) => why)], [4, ['damaged', 'damaged', 'damaged', 'in-flight']]);
    assert.partialDeepStrictEqual(
      unsettled,
      results.map(({ id }) => ({ id, topic: 'jobs', key: null })),
    );
    nodes[1].process.thaw();
    assert.deepEqual(describe([...(await steps.nextJobs()), ...(await steps.lease(0))]), [
      ['corrupted: now', 'ada', 1],
    ]);
  },
);

scenario('a job that is corrupted while it runs keeps its result', pair, async (steps, { nodes, operator }) => {
  await steps.publish([{ body: 'corrupted: running', headers: { 'keep-result': 'true' } }], 2);
  const [{ receipt, message }] = await steps.nextJobs();
  nodes[1].process.freeze();
  corrupt(nodes[0], 'corrupted: ');
  // Writing the segments again takes them out of the cache.
  await nodes[0].running.node.log.maintain((batch) => {
    for (const [key, bytes] of [...batch.range('segments', everything)]) batch.put('segments', key, bytes);
  });
  const settlements = [{ receipt, outcome: 'done', result: '42' }];
  const { results } = await steps.until('it is settled', () => steps.call('settle', { settlements }));
  assert.deepEqual(results, ['settled']);
  nodes[1].process.thaw();
  const read = () => operator.jobs.read(service, group, message.id, 0);
  assert.equal((await steps.until('its status can be read', read)).result, '42');
});

scenario('in an ordered group, no job overtakes a corrupted one with its key', pair, async (steps, { nodes }) => {
  for (const message of [
    { body: 'corrupted: first', key: 'ada' },
    { body: 'second', key: 'ada' },
    { body: 'no key' },
  ]) {
    await steps.publish([message], 2);
  }
  await steps.call('defineGroup', { isOrdered: true });
  nodes[1].process.freeze();
  corrupt(nodes[0], 'corrupted: ');

  assert.deepEqual(bodiesOf(await steps.lease(20_000)), ['no key']);
  const { unsettled } = await steps.call('inspectGroup', { limit: 10 });
  assert.equal(unsettled.find(({ key }) => key === 'ada').why, 'repair');
  nodes[1].process.thaw();
  const first = await steps.nextJobs();
  await steps.settle(first);
  assert.deepEqual([first, await steps.lease(20_000)].map(bodiesOf), [['corrupted: first'], ['second']]);
});

scenario(
  'an owner that adopts the other branch of a forked log delivers its jobs',
  { voters: ['node-1'] },
  async (steps, { nodes, operator }) => {
    const [owner, writer, keeper] = nodes;
    const write = (...bodies) =>
      operator.callAt(service, writer.name, 'publish', { messages: bodies.map((body) => ({ topic: group, body })) });
    await write('common');
    await steps.untilCopied(writer, owner, keeper);
    await Promise.all([owner.stop(), writer.stop()]);
    const snapshot = Object.assign(writer.disk.copy(), { identity: writer.disk.identity });

    /** The writer continues its log from the snapshot, with only one other node. */
    const writeBranch = async (witness, ...bodies) => {
      await steps.start(writer, witness);
      await steps.until('it writes', () => write(...bodies));
      await steps.untilCopied(writer, witness);
      await writer.stop();
    };
    await writeBranch(keeper, 'adopted', 'adopted too');
    await keeper.stop();
    writer.disk = snapshot;
    await writeBranch(owner, 'rejected');
    await steps.start(keeper);

    assert.deepEqual(bodiesOf(await steps.nextJobs(1)), ['common']);
    await steps.until('it has adopted the other branch', async () => {
      const { origins } = await operator.callAt(service, owner.name, 'repair', { adopt: keeper.name, dryRun: false });
      return origins.some(({ state }) => state === 'adopted');
    });
    assert.deepEqual(bodiesOf(await steps.lease(5_000)), ['adopted', 'adopted too']);
  },
);

scenario('a voter from a backup does not help to repeat settled jobs, and errors name it', {}, async (steps, world) => {
  await steps.publish([{ body: 'once' }], 3);
  const jobs = await steps.nextJobs();
  const group = await steps.call('inspectGroup', { limit: 1 });
  const owner = world.nodes.find(({ name }) => name === group.owner);
  const [behind, restored] = world.nodes.filter((host) => host !== owner);
  assert.ok(await becomes(world, () => restored.disk.files.get('queue-votes') !== 'lost\n'));
  await restored.stop();
  const backup = restored.disk.copy();
  await steps.start(restored);
  behind.kill();
  assert.deepEqual((await steps.until('it is confirmed', () => steps.settle(jobs))).results, ['settled']);

  for (const host of [owner, restored]) host.kill();
  restored.disk = backup;
  for (const host of [behind, restored]) host.start();
  const reason = new RegExp(`${owner.name} cannot be reached; ${restored.name} may have lost data and abstains`);
  const outcome = await steps.until('the voters know each other', () =>
    steps.lease(0).then(
      (repeated) => repeated.length > 0 && 'repeated',
      (error) => reason.test(error.message) && error.code,
    ),
  );
  assert.equal(outcome, 'NO_QUORUM');

  await steps.start(owner);
  await steps.publish([{ body: 'next' }], 3);
  assert.deepEqual(bodiesOf(await steps.nextJobs()), ['next']);
});

const archived = { nodes: 1, voters: ['node-1'], hasArchive: true };

scenario(
  'while the archive is down, newer jobs come, and later the archived ones as first attempts',
  archived,
  async (steps, world) => {
    const { results } = await steps.publish(Array(10).fill({ body: 'old'.repeat(100) }));
    for (let i = 0; i < 7; i++) await steps.publish(Array(100).fill({ topic: 'other', body: 'other'.repeat(100) }));
    const { views } = world.nodes[0].running.node;
    assert.ok(await becomes(world, () => views.message(results[0].id).entry.body === undefined));
    await steps.publish([{ body: 'new' }]);
    world.archive.stored.isDown = true;
    assert.deepEqual(bodiesOf(await steps.nextJobs(1)), ['new']);
    world.archive.stored.isDown = false;
    const [{ message, attempt }] = await steps.nextJobs(1);
    assert.deepEqual([message.body, attempt], ['old'.repeat(100), 1]);
  },
);

scenario('a node that has missed the definition of a group does not erase its jobs', {}, async (steps, world) => {
  const [first, second, absent] = world.nodes;
  const define = (group) => steps.until('it is defined', () => steps.call('defineGroup', { group }).then(() => true));
  const bodiesIn = async (topic) => (await readAll(world, absent.name, 'readPage', topic)).map(({ body }) => body);
  const retention = [{ topics: '*', keep: 'newest-per-key', maxAgeSeconds: 20 }];
  for (const node of world.nodes) await node.restartWith({ retention });
  await steps.until('all are ready', async () => world.nodes.every(({ isReady }) => isReady));
  await define('earlier');
  const messages = ['jobs', 'news'].flatMap((topic) => ['old', 'new'].map((body) => ({ topic, key: 'k', body })));
  await steps.publish(messages, 3);
  await absent.stop();
  await define('jobs');
  await Promise.all([first.stop(), second.stop()]);

  // Without other members, a node follows its own clock only after `forgetAfterMs`.
  const gossip = { ...absent.config.node.gossip, forgetAfterMs: 10_000 };
  await absent.restartWith({ gossip });
  await world.time.sleep(30_000);
  await steps.start(first);
  await steps.until('it erases what no group needs', async () => (await bodiesIn('news')).length === 1);
  assert.deepEqual(await bodiesIn('jobs'), ['old', 'new']);
});

scenario(
  'a job that a retry has stored twice runs as its first copy, and the second id follows it',
  {},
  async (steps, { nodes }) => {
    const [one, ...others] = nodes;
    const publish = async () =>
      (await steps.until('a node takes it', () => steps.publish([{ body: 'pay', idempotencyKey: 'order-1' }])))
        .results[0].id;
    await steps.until('the group is defined', () => steps.call('defineGroup'));
    for (const host of others) host.kill();
    const first = await publish();
    one.kill();
    await steps.start(...others);
    const second = await publish();
    assert.notEqual(second, first);

    await steps.start(one);
    await steps.untilCopied(one, ...others);
    const jobs = await steps.nextJobs();
    assert.deepEqual(
      jobs.map(({ message }) => message.id),
      [first],
    );
    await steps.settle(jobs);
    assert.equal((await steps.call('readJobs', { ids: [second] })).jobs[0].state, 'done');
    assert.equal((await steps.call('inspectGroup', { limit: 1 })).depth, 0);
  },
);

scenario('a pause whose caller gives up during a takeover is not applied afterwards', pair, async (steps, world) => {
  const { operator, nodes, time } = world;
  await steps.call('defineGroup', { isPaused: false });
  await nodes[0].stop();
  await steps.start(nodes[0]);
  // The takeover then ends within the 2 s for which a request waits for an owner.
  await time.sleep(1_500);
  const pause = operator.callAt(operator.within(service, 20), 'node-1', 'defineGroup', { group, isPaused: true });
  await assert.rejects(pause, { name: 'TimeoutError' });
  await time.sleep(10_000);
  await steps.publish([{ body: 'runs' }]);
  assert.deepEqual(bodiesOf(await steps.lease(20_000)), ['runs']);
});

/**
 * Pauses the virtual machine of the group's owner, which receives no datagrams meanwhile. Once `meanwhile` has ended,
 * it continues with `call` in its socket. Returns the result of that, or the code of its error.
 */
async function pauseOwner(steps, { links, nodes, time }, { meanwhile, call }) {
  const { owner } = await steps.call('inspectGroup', { limit: 1 });
  await time.sleep(5_000);
  const dropDatagrams = (_from, to, protocol) => (to === owner && protocol === 'udp' ? Number.POSITIVE_INFINITY : 0);
  links.disturbances.add(dropDatagrams);
  const resume = nodes.find(({ name }) => name === owner).process.pause();
  await time.sleep(5_000);
  await meanwhile();
  const outcome = call(owner).catch((error) => error.code);
  await time.sleep(100);
  links.disturbances.delete(dropDatagrams);
  resume();
  return outcome;
}

for (const nodes of [3, 5]) {
  const setting = { nodes, voters: Array.from({ length: nodes }, (_, i) => `node-${i + 1}`) };

  scenario(`one of ${nodes} voters gives no lock away after its clocks stood still`, setting, async (steps, world) => {
    const { operator } = world;
    const lock = (key, body) => ({ message: { topic: group, key, body, idempotencyKey: body }, newest: null });
    await steps.until('the topic has an owner', () => operator.publishIf(service, lock('other', 'first')));
    const outcome = await pauseOwner(steps, world, {
      meanwhile: () => operator.publishIf(service, lock('lock', 'Ada')),
      call: (owner) => operator.callAt(service, owner, 'publishIf', lock('lock', 'Bob')),
    });
    assert.equal(outcome, 'NOT_OWNER');
    await world.time.sleep(10_000);
    for (const { name } of world.nodes) {
      const { items } = await operator.callAt(service, name, 'readPage', { topic: group });
      assert.deepEqual(
        items.map(({ body }) => body),
        ['first', 'Ada'],
        name,
      );
    }
  });

  scenario(`one of ${nodes} voters settles no job after its clocks stood still`, setting, async (steps, world) => {
    await steps.publish([{ body: 'once' }], nodes);
    const [{ receipt }] = await steps.nextJobs();
    const settlements = [{ receipt, outcome: 'done' }];
    const outcome = await pauseOwner(steps, world, {
      meanwhile: async () => assert.deepEqual(bodiesOf(await steps.nextJobs()), ['once']),
      call: (owner) => world.operator.callAt(service, owner, 'settle', { group, settlements }),
    });
    assert.deepEqual(outcome.results, ['late']);
  });
}

scenario('an owner whose clock steps ahead starts no delayed job', {}, async (steps, { nodes }) => {
  await steps.publish([{ body: 'later', headers: { 'grapevine-delay-ms': '2400000' } }, { body: 'now' }], 3);
  await steps.settle(await steps.nextJobs());
  const { owner } = await steps.call('inspectGroup', { limit: 1 });
  const host = nodes.find(({ name }) => name === owner);
  host.clockAheadMs = 3_000_000;
  // As in a busy group, a request reaches the queues before the node next reviews its eligibility.
  const { deliveries = [] } = await host.running.queues.driver.request({
    type: 'lease',
    group,
    count: 1,
    timeoutMs: 0,
  });
  assert.equal(deliveries.length, 0);
});

/** Returns one topic that each of three voters owns while it is eligible. */
function topicsBelow(prefix) {
  const voters = ['node-1', 'node-2', 'node-3'];
  const names = Array.from({ length: 64 }, (_, i) => `${prefix}/${i}`);
  return voters.map((voter) => names.find((name) => preferredOwner(slotOf(name), voters) === voter));
}

const takeKey = ({ operator }, topic, body) =>
  operator.publishIf(service, { message: { topic, key: 'k', body, idempotencyKey: body + topic }, newest: null });

scenario('wrong settings: a node without voters keeps replaced jobs', { hasRetention: true }, async (steps, world) => {
  const [node] = world.nodes;
  const topic = 'state/jobs';
  await steps.until('it is defined', () => steps.call('defineGroup', { group: topic }));
  await steps.publish(
    ['old', 'new'].map((body) => ({ topic, key: 'k', body })),
    3,
  );
  await node.restartWith({ queues: { ...node.config.node.queues, voters: [] } });
  await world.time.sleep(30_000);
  assert.equal((await readAll(world, node.name, 'readPage', topic)).length, 2);
  assert.match((await statusOf(world)).problems.join('\n'), /^node-1 .* erases nothing by rule, .* in voters$/m);
});

scenario(
  'wrong settings: keys expire although one voter erases nothing',
  { hasRetention: true },
  async (steps, world) => {
    for (const topic of topicsBelow('short')) await steps.until('it is taken', () => takeKey(world, topic, 'Ada'));
    await world.nodes[0].restartWith({ pruneAfterSeconds: 3_600 });
    await world.time.sleep(30_000);
    for (const topic of topicsBelow('short')) await takeKey(world, topic, 'Bob');
  },
);

scenario(
  'wrong settings: a voter that has erased by them gives away no key, and skips no job',
  {},
  async (steps, world) => {
    const [node] = world.nodes;
    for (const topic of topicsBelow('log')) await steps.until('it is taken', () => takeKey(world, topic, 'Ada'));
    await node.restartWith({ retention: [{ topics: '*', maxAgeSeconds: 1 }] });
    await steps.start(node);
    // Release 0.6.0 erases without a majority.
    Object.defineProperty(node.running.node.eligibility.members.settings, 'mayErase', { value: true });
    await world.time.sleep(15_000);
    for (const topic of topicsBelow('log')) {
      assert.deepEqual(await readAll(world, node.name, 'readPage', topic), []);
      await assert.rejects(takeKey(world, topic, 'Bob'), { code: 'KEY_CHANGED' });
      assert.deepEqual(bodiesOf((await steps.call('lease', { group: topic, count: 1, waitMs: 5_000 })).jobs), ['Ada']);
    }
  },
);

scenario(
  'wrong settings: of two nodes, the voters of the other do not stop the only voter',
  pair,
  async (steps, world) => {
    const [, other] = world.nodes;
    await steps.until('it is taken', () => takeKey(world, 'log/before', 'Ada'));
    await other.restartWith({ queues: { ...other.config.node.queues, voters: [other.name] } });
    await world.time.sleep(10_000);
    for (const topic of topicsBelow('log')) await takeKey(world, topic, 'Ada');
    assert.equal(other.running.node.eligibility.whyIneligible('own').reason, 'other-voters');
  },
);

scenario('a node whose clock is ahead while it is cut off keeps an erased key spent', {}, async (_steps, world) => {
  const { nodes, operator, links, time } = world;
  const messages = [{ topic: 'orders', body: 'paid', idempotencyKey: 'once' }];
  const { results } = await operator.publish(service, { messages, acks: 3 });
  await operator.erase(service, { ids: [results[0].id], acks: 3 });
  links.disturbances.add((...ends) =>
    ends.includes('node-3') && ends.some((end) => /node-[12]/.test(end)) ? Infinity : 0,
  );
  nodes[2].clockAheadMs = 1_800_000;
  await time.sleep(20_000);
  const late = await startBff(nodes[2], ['node-3'], world).callAt(service, 'node-3', 'publish', { messages });
  assert.equal(late.results[0].duplicate, true);
});

scenario(
  'a node that gives up its branch of a fork gets back the message that this branch had replaced',
  { voters: [], hasRetention: true },
  async (steps, world) => {
    const { nodes, operator } = world;
    const [adopter, writer, keeper] = nodes;
    const write = ({ name }, key, body) => {
      const request = { messages: [{ topic: 'state/a', key, body }] };
      return steps.until('it writes', () => operator.callAt(service, name, 'publish', request));
    };
    const untilStored = (bodies) =>
      steps.until(`it has ${bodies}`, async () => {
        const messages = await readAll(world, adopter.name, 'readPage', 'state/a');
        return messages.map(({ body }) => body).join() === bodies;
      });
    await write(keeper, 'ada', 'common');
    await steps.untilCopied(keeper, writer);
    await write(writer, 'eve', 'before');
    await steps.untilCopied(writer, adopter, keeper);
    await Promise.all([adopter.stop(), writer.stop()]);
    const snapshot = Object.assign(writer.disk.copy(), { identity: writer.disk.identity });
    await steps.start(writer);
    await write(writer, 'bob', 'adopted');
    await steps.untilCopied(writer, keeper);
    await Promise.all([keeper.stop(), writer.stop()]);

    writer.disk = snapshot;
    await steps.start(writer, adopter);
    await write(writer, 'ada', 'rejected');
    await untilStored('before,rejected');
    await writer.stop();
    await steps.start(keeper);
    await steps.until('it has adopted the other branch', async () => {
      const { origins } = await operator.callAt(service, adopter.name, 'repair', { adopt: keeper.name, dryRun: false });
      return origins.some(({ state }) => state === 'adopted');
    });
    await untilStored('common,before,adopted');
  },
);

for (const [name, setting, keptBodies] of [
  ['keeps an expired job that has no dead letter yet', pair, ['job']],
  ['erases an expired job once the others have', {}, []],
]) {
  scenario(`a voter without room for copies ${name}`, { ...setting, hasRetention: true }, async (steps, world) => {
    const [full, other] = world.nodes;
    const topic = 'short/jobs';
    const bodiesIn = async (read) => (await readAll(world, full.name, 'readPage', read)).map(({ body }) => body);
    await steps.until('it is defined', () => steps.call('defineGroup', { topics: [topic] }));
    await steps.publish([{ topic, body: 'job' }], world.nodes.length);
    const takenBytes = full.disk.space.freeBytes - 3 * 2 ** 20;
    full.disk.otherBytes += takenBytes;
    await world.time.sleep(3_000);
    await world.operator.callAt(service, other.name, 'publish', { messages: [{ topic: 'news', body: 'missed' }] });
    await world.time.sleep(90_000);
    assert.deepEqual([await bodiesIn('news'), await bodiesIn(topic)], [[], keptBodies]);
    full.disk.otherBytes -= takenBytes;
    await steps.until('the dead letter', async () => (await bodiesIn(`${group}.dead`)).length === 1);
  });
}

scenario(
  'a voter without room for copies erases the settled jobs of several topics that are too large',
  { hasRetention: true },
  async (steps, world) => {
    const [full, other] = world.nodes;
    const topics = ['sized/a', 'sized/b'];
    const countsAt = ({ name }) =>
      Promise.all(topics.map(async (topic) => (await readAll(world, name, 'readPage', topic)).length));
    await steps.until('it is defined', () => steps.call('defineGroup', { topics }));
    const add = async (topic) => steps.publish([{ topic, body: 'x'.repeat(200_000) }], world.nodes.length);
    for (const topic of topics) for (let i = 0; i < 10; i++) await add(topic);
    for (const topic of topics) await add(topic);
    full.disk.otherBytes += full.disk.space.freeBytes - 3 * 2 ** 20;
    await world.operator.callAt(service, other.name, 'publish', { messages: [{ topic: 'news', body: 'missed' }] });
    await world.time.sleep(20_000);
    assert.deepEqual(await countsAt(other), [10, 10]);
    assert.deepEqual(await countsAt(full), [10, 10]);
  },
);

scenario(
  'a voter without room for copies keeps the jobs of a group that it has not learnt of',
  { hasRetention: true },
  async (steps, world) => {
    // The second node is the preferred owner of the group.
    const [other, full] = world.nodes;
    const topic = 'short/jobs';
    const countIn = async (read) => (await readAll(world, full.name, 'readPage', read)).length;
    await steps.publish(
      [
        { topic, body: 'job' },
        { topic: 'short/news', body: 'no job' },
      ],
      3,
    );
    const takenBytes = full.disk.space.freeBytes - 3 * 2 ** 20;
    full.disk.otherBytes += takenBytes;
    await world.time.sleep(3_000);
    await world.operator.callAt(service, other.name, 'publish', { messages: [{ topic: 'news', body: 'missed' }] });
    await world.time.sleep(3_000);
    await steps.until('it is defined', () => steps.call('defineGroup', { topics: [topic], leaseMs: 30_000 }));
    await steps.nextJobs(1);
    await steps.until('the other message has expired', async () => (await countIn('short/news')) === 0);
    assert.equal(await countIn(topic), 1);
    full.disk.otherBytes -= takenBytes;
    await steps.until('the dead letter', async () => (await countIn(`${group}.dead`)) === 1);
  },
);
