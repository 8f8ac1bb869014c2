/** Three nodes on small disks are flooded with one kind of data after the other, and are never restarted to recover. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { deadLetterHeaders } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { type SmallCluster, startSmallCluster } from './small-cluster.ts';

const deadlineMs = 120_000;
const text = (bytes: number): string => randomBytes(bytes / 2).toString('hex');
const [large, result] = [text(200_000), JSON.stringify(text(60_000))];
/** Longer than it takes to fill the disks on a busy machine. Other topics keep their messages until they are erased. */
const retention = [{ topics: 'expiring/*', maxAgeSeconds: 20 }];

const resources = new AsyncDisposableStack();
let cluster: SmallCluster;
before(async () => {
  cluster = await startSmallCluster(resources, {
    GRAPEVINE_NODE__RETENTION: JSON.stringify(retention),
    // A job whose settlement was refused stays leased until there is room.
    GRAPEVINE_NODE__QUEUES__LEASE_MS: '600000',
  });
});
after(() => resources.disposeAsync());

const apis = () => cluster.nodes.filter(({ hasEnded }) => !hasEnded).map(({ api }) => api);
const metric = async (api, name) => [...(await api.metrics())].find(([key]) => key.startsWith(name))?.[1];
const roomOf = (api) => metric(api, 'grapevine_disk_room_bytes');

/** Repeats a request while the cluster is busy with something else than its disks, such as a change of owners. */
async function call(name, body) {
  const outcome = await until(
    `${name} is served or refused`,
    () =>
      cluster.client.call(cluster.caller, name, body).then(
        (response) => ({ response }),
        (error) => (error.code === 'DISK_FULL' ? { error } : Promise.reject(error)),
      ),
    deadlineMs,
  );
  if (outcome.error !== undefined) throw outcome.error;
  return outcome.response;
}

async function publish(topic, body, count = 1, api = apis()[0]) {
  const { results } = await api.publish({ messages: Array.from({ length: count }, () => ({ topic, body })) });
  return results.map(({ id }) => id);
}

/** Waits for room: after an erasure, a node briefly occupies its free pages to overwrite them. */
function store(topic, body, count = 1) {
  return until(`${topic} takes messages`, () => publish(topic, body, count), deadlineMs);
}

/** Repeats `write` until it is refused while a node reports no room. A burst is refused earlier, for a moment. */
async function flood(write, reporters = apis()) {
  const refusal = await until(
    'the disks are full',
    async () => {
      for (let i = 0; i < 1_000; i++) {
        const error = await write().then(
          () => undefined,
          (thrown) => thrown,
        );
        if (error !== undefined) return (await Promise.all(reporters.map(roomOf))).includes(0) && error;
      }
      return undefined;
    },
    deadlineMs,
  );
  assert.match(`${refusal.code} ${refusal.message}`, /DISK_FULL/);
  assert.match(refusal.message, /full up to its reserve/);
}

/**
 * Fills empty disks with messages that stay until they are erased, except for about `mebibytes`. Returns their ids. It
 * does not ask the nodes, which report less room while they overwrite their free pages.
 */
async function leaveRoom(mebibytes) {
  const ids = [];
  while (ids.length * large.length < (18 - mebibytes) * 2 ** 20) ids.push(...(await store('ballast', large, 4)));
  await untilRootsEqual(apis(), deadlineMs);
  return ids;
}

async function erase(ids) {
  for (let at = 0; at < ids.length; at += 100) await call('erase', { ids: ids.slice(at, at + 100) });
}

async function requireRevocation(subject) {
  await call('revoke', { subject });
  const hasIt = async (api) => (await api.revocations()).includes(subject);
  for (const api of apis()) await until(`${api.name} has the revocation`, () => hasIt(api), deadlineMs);
}

async function requireRecovery() {
  for (const api of apis()) {
    await until(`${api.name} has room again`, async () => (await roomOf(api)) > 12 * 2 ** 20, deadlineMs);
    await until(`${api.name} takes messages`, () => publish('probe', 'x', 1, api), deadlineMs);
    assert.equal(await metric(api, 'grapevine_store_failures_total'), undefined, `${api.name} could always write`);
  }
  await untilRootsEqual(apis(), deadlineMs);
}

/** Settles one job after the other with `outcome` until that is refused. Returns the refused settlement. */
async function floodWithOutcomes(group, outcome) {
  let settlement: object | undefined;
  await flood(async () => {
    if (settlement === undefined) {
      const { jobs } = await call('lease', { group, count: 1, waitMs: 1_000 });
      settlement = jobs[0] && { receipt: jobs[0].receipt, ...outcome };
    }
    if (settlement !== undefined) await call('settle', { group, settlements: [settlement] });
    settlement = undefined;
  });
  return settlement;
}

describe('nodes with small disks refuse, take a revocation and recover after a flood of', () => {
  test('messages at all nodes at once', async () => {
    await Promise.all(apis().map((api) => flood(() => publish('expiring/messages', large, 4, api), [api])));
    await requireRevocation('publisher');
    await requireRecovery();
  });

  test('results, and the refused one is stored then', async () => {
    const group = 'reports';
    await call('defineGroup', { group, keepResults: true });
    const jobs = await store(group, 'job', 200);
    const ballast = await leaveRoom(4);
    const refused = await floodWithOutcomes(group, { outcome: 'done', result });
    await requireRevocation('reporter');
    await erase(ballast);
    await until('there is room', () => call('settle', { group, settlements: [refused] }), deadlineMs);
    // A full disk has made the group change its owner, and a new owner writes results again before it shows them.
    const read = () => call('readJobs', { group, ids: jobs.slice(0, 100) });
    const { jobs: statuses } = await until('there is room for the results', read, deadlineMs);
    assert.deepEqual(new Set(statuses.map(({ state }) => state)).difference(new Set(['waiting'])), new Set(['done']));
    await erase(jobs);
    await requireRecovery();
  });

  test('dead letters', async () => {
    const group = 'mails';
    await call('defineGroup', { group });
    const jobs = [];
    for (let i = 0; i < 8; i++) jobs.push(...(await store(group, large, 4)));
    // The jobs take 6 MiB of that.
    const ballast = await leaveRoom(9);
    await floodWithOutcomes(group, { outcome: 'reject', reason: 'no such address' });
    await requireRevocation('mailer');
    await erase(ballast);
    // Another node may have written them.
    await untilRootsEqual(apis(), deadlineMs);
    const letters = (await apis()[0].topic(`${group}.dead`)).map(({ id }) => id);
    assert.ok(letters.length > 0 && letters.length < jobs.length);
    await erase([...jobs, ...letters]);
    await requireRecovery();
  });

  test('jobs without a worker, each of which becomes a dead letter', async () => {
    const [group, topic] = ['unserved', 'expiring/jobs'];
    await call('defineGroup', { group, topics: [topic] });
    // More than the part of the reserve for the copies.
    const ballast = await leaveRoom(10);
    const jobs = [];
    await flood(async () => jobs.push(...(await publish(topic, large, 2))));
    await requireRevocation('producer');
    for (const api of apis())
      await until('all have expired', async () => (await api.topic(topic)).length === 0, deadlineMs);
    await untilRootsEqual(apis(), deadlineMs);
    const letters = await apis()[0].topic(`${group}.dead`);
    assert.deepEqual(new Set(letters.map(({ headers }) => headers[deadLetterHeaders.id])), new Set(jobs));
    await erase([...ballast, ...letters.map(({ id }) => id)]);
    await requireRecovery();
  });

  test('the messages that a returning node has missed, for which it has no room at first', async () => {
    // Retention waits until a node has caught up, so the returning one still has these when the others arrive.
    const [first, , third] = cluster.nodes;
    await flood(() => publish('expiring/before', large, 4, third.api), [third.api]);
    await untilRootsEqual(apis(), deadlineMs);
    await third.end('SIGKILL');
    await requireRecovery();
    const missed = [];
    await flood(async () => missed.push(...(await publish('missed', large, 4))), [first.api]);
    await requireRevocation('absent');
    cluster.nodes[2] = await cluster.family.start(3);
    await requireRevocation('returned');
    // The revocation may be in another log than these messages, and then arrives while they still wait for room.
    await untilRootsEqual(apis(), deadlineMs);
    assert.ok((await apis()[2].messages(missed)).every((message) => message?.body === large));
    await erase(missed);
    await requireRecovery();
    for (const number of [1, 2, 3]) assert.deepEqual(await cluster.family.fatalLogLines(number), []);
  });

  test('erasures: a repeated one writes nothing, one that frees nothing is refused, and a real one passes', async () => {
    const [first] = apis();
    const expired = await store('expiring/erased', 'x', 100);
    const repeated = { ids: await store('t'.repeat(200), 'x', 100) };
    const { token } = await call('erase', repeated);
    const [secret] = await store('secrets', 'password');
    const ballast = await leaveRoom(2);
    await until('they have expired', async () => (await first.topic('expiring/erased')).length === 0, deadlineMs);
    // Freed pages can make room for a moment, in which an erasure passes.
    await flood(async () => {
      await flood(async () => ballast.push(...(await publish('ballast', large))), [first]);
      await first.erase([expired.pop()]);
    }, [first]);
    for (let i = 0; i < 10; i++) assert.equal((await call('erase', repeated)).token, token);
    await requireRevocation('eraser');
    await erase([secret]);
    await erase(ballast);
    await requireRecovery();
  });
});
