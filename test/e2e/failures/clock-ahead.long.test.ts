/** Messages are dated by the clock of their node, also after that clock was wrong for a while. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { hlcHexMs, maxAheadMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import { type Clock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../fixtures/key-files.ts';
import { shiftedClock } from '../../fixtures/shifted-clock.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { inTurn, NodeApi, nodeApis, untilRootsEqual } from '../node-api.ts';
import { NodeFamily } from '../node-process.ts';

const dayMs = 86_400_000;
const aheadMs = 400 * dayMs;
const ahead = shiftedClock(aheadMs);
const clockAhead: Clock = { ...systemClock, wallMs: () => Date.now() + aheadMs };
const topic = 'dates';

/** By how much a node dates its messages ahead of the test's clock, oldest first. */
async function aheadOf(node: NodeApi): Promise<ReadonlyMap<string, number>> {
  return new Map((await node.topic(topic)).map(({ body, hlc }) => [body, hlcHexMs(hlc) - Date.now()]));
}

test('after one start with the clock far ahead, new messages have the right date', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const publishAtAll = async (nodes: readonly NodeApi[], body: string): Promise<void> => {
    const client = inTurn(nodes);
    for (let count = 0; count < 6; count++) await client.publish({ topic, body: `${body} ${count}` });
    await untilRootsEqual(nodes);
  };
  const wrong = resources.adopt(
    await startCluster({ dataDir, nodes: 2, single: true, environment: ahead }),
    stopCluster,
  );
  await publishAtAll(nodeApis(wrong, clockAhead), 'wrong');
  await wrong.stop();

  const right = resources.adopt(await startCluster({ dataDir, nodes: 2, single: true }), stopCluster);
  await publishAtAll(nodeApis(right), 'right');
  for (const node of nodeApis(right)) {
    const dates = await aheadOf(node);
    assert.equal(dates.size, 12);
    for (const [body, ms] of dates) {
      if (body.startsWith('wrong')) assert.ok(ms > aheadMs - dayMs, `${body} keeps its date`);
      else assert.ok(ms <= maxForwardMs, `${node.name}: ${body} is ${ms} ms ahead`);
    }
    const [{ startedMs = Number.POSITIVE_INFINITY } = {}] = await node.members();
    assert.ok(startedMs <= Date.now(), `start of ${node.name}`);
  }
});

test('a node whose clock is set back while it runs continues with a new origin', async () => {
  await using directory = await temporaryFolder();
  await using family = await NodeFamily.create({ dataDir: directory.path, basePort: await freeBasePort(1) });
  const setBack = join(directory.path, 'set-back');
  const wrong = await family.start(1, { ...ahead, CLOCK_SET_BACK: setBack });
  const key = readIdentityKey(join(directory.path, 'cluster.key'), 'node-identity');
  const future = new NodeApi('node-1', wrong.api.url, new IdentitySigner(key, 'node', clockAhead));
  await future.publish({ messages: [{ topic, body: 'wrong' }] });
  await writeFile(setBack, '');
  const refused = await until('the clock is right', async () => {
    const error = await wrong.api.publish({ messages: [{ topic, body: 'refused' }] }).catch(String);
    return typeof error === 'string' && !error.includes('UNAUTHENTICATED') && error;
  });
  assert.match(refused, /"code":"UNAVAILABLE"/);
  assert.equal(await until('it ends', () => wrong.hasEnded && wrong.end('SIGTERM')), 75);

  const right = await family.start(1);
  await right.api.publish({ messages: [{ topic, body: 'right' }] });
  const dates = await aheadOf(right.api);
  assert.deepEqual([...dates.keys()].sort(), ['right', 'wrong']);
  assert.ok((dates.get('right') ?? maxAheadMs) <= maxForwardMs);
  const log = (await family.lastLogLines(1, 100)).join('\n');
  assert.match(log, /the clock of this machine was set back, to before the last message of its log at \d{4}-/);
});
