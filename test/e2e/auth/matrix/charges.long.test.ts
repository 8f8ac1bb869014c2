/** Every way charges an end user for the same things, and a service for none: docs/reference/limits.md. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { scopesOf } from './callers.ts';
import { forEachOf, Matrix } from './matrix.ts';
import { Rights } from './rights.ts';
import { rows } from './rows/all-rows.ts';

const shareBytes = 10_000;
const endUsers = { storedBytesPerHour: shareBytes, responseBytesPer10Seconds: shareBytes, maxSubscriptions: 1 };
/** Reading the metrics of three BFFs costs more than ten calls. */
const askEveryMs = 500;
const kinds = ['end user', 'operator'];

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let matrix: Matrix;
before(async () => {
  matrix = await Matrix.start(resources, { endUsers });
});

/**
 * Whether one of these calls is held back by a limit whose name matches `limit`. Subscriptions and the library can wait
 * instead of failing, so the BFFs are asked about calls that take long.
 */
async function isHeldBack(calls, subject, limit) {
  const ended = Promise.all(calls);
  const refused = Promise.any(calls.map(async (call) => assert.match((await call).text, limit))).catch(() => ended);
  while ((await Promise.race([refused, delay(askEveryMs, 'waiting')])) === 'waiting') {
    if ((await matrix.limitsReachedBy(subject)).some((name) => limit.test(name))) return true;
  }
  if ((await refused) === undefined) return true;
  // A stream that has not been released yet can refuse the next, although this is about bytes.
  for (const { code } of await ended) assert.match(code, /^(ok|RATE_LIMITED)$/);
  return false;
}

/**
 * Whether calls that each exceed a quota of bytes are held back after the first. Each has a scene of its own, because
 * cached responses are free. On a busy machine, the period of a quota can end between two calls.
 */
async function usesBytes(row, column, kind, isExpected) {
  const subject = randomUUID();
  for (let left = isExpected ? 8 : 2; left > 0; left--) {
    using calls = new DisposableStack();
    const scene = await matrix.scene(row, subject, 2 * shareBytes);
    if (await isHeldBack([matrix.call(calls, column, kind, scene)], subject, /endUsers\.\w+Bytes/)) return true;
  }
  return false;
}

/** Whether a second stream or long poll is held back while the first is open. */
async function usesSubscriptions(row, column, kind, isExpected) {
  using calls = new DisposableStack();
  const scene = await matrix.scene(row);
  // A long poll is open only while there is nothing new for it.
  const poll = { topics: [scene.name], since: (await matrix.node.root()).token, wait: isExpected ? 20 : 1 };
  const waiting = /REST|mobile/.test(column.way.api) ? { ...scene, values: { ...scene.values, ...poll } } : scene;
  const both = [1, 2].map(() => matrix.call(calls, column, kind, waiting));
  return await isHeldBack(both, scene.subject, /endUsers\.maxSubscriptions/);
}

const checks = { stored: usesBytes, read: usesBytes, subscription: usesSubscriptions };

for (const row of rows) {
  for (const charge of row.charges ?? []) {
    test(`${row.name}: ${charge}`, async (context) => {
      const cells = matrix.columnsOf(row).flatMap((column) => kinds.map((kind) => ({ column, kind })));
      const disagreements = await forEachOf(cells, 4, async ({ column, kind }) => {
        const { isEndUser } = new Rights(scopesOf(kind, ''));
        const isCharged = await checks[charge](row, column, kind, isEndUser);
        return isCharged === isEndUser ? [] : [`${column.name}, ${kind}: expected ${isEndUser}, found ${isCharged}`];
      });
      context.diagnostic(`${cells.length} cells`);
      assert.deepEqual(disagreements, []);
    });
  }
}

test('what an end user can repeat without a charge for stored bytes adds nothing to the log', async (context) => {
  const kind = 'end user';
  const rights = new Rights(scopesOf(kind, ''));
  const isFree = (row) => !row.operations.some((name) => name === 'publish' || name === 'publishIf');
  const repeatable = rows.filter((row) => isFree(row) && /allowed|unchanged/.test(row.expected(rights, 'acme:1')));
  const size = async () => (await matrix.node.root()).token;
  const cells = repeatable.flatMap((row) => matrix.columnsOf(row).map((column) => ({ row, column })));
  const scenes = new Map();
  const growing = await forEachOf(cells, 1, async ({ row, column }) => {
    const scene = await scenes.getOrInsertComputed(row, () => matrix.scene(row));
    // The first call may have an effect, and the node writes records of its own from time to time.
    for (let attempt = 0; attempt < 5; attempt++) {
      using calls = new DisposableStack();
      const before = await size();
      await matrix.call(calls, column, kind, scene);
      if ((await size()) === before) return [];
    }
    return [`${column.name}, ${row.name}`];
  });
  context.diagnostic(`${cells.length} cells`);
  assert.deepEqual(growing, []);
});
