/** Tests that an archive loses nothing and keeps no erased text, whatever happens to its connections. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Turns } from '@grapevine/shared/resilience/turns.ts';
import { type Fault, faultKinds, type Relay, randomFault } from '@grapevine/test/fixtures/relay.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { objectsOf } from '../store/archive-blocks.ts';
import type { Archive } from './archive.ts';
import { ArchiveReader } from './archive-reader.ts';
import { removeOrphans } from './archiving/orphans.ts';
import { archivingNode } from './archiving-node.fixture.ts';

const bodyOf = (seq: number): string => `note ${seq} `.padEnd(60, '.');
export const bodies = Array.from({ length: 256 }, (_, seq) => bodyOf(seq));
const erased = 7;

interface Engine {
  /** Stands between the archive and its server. */
  readonly relay: Relay;
  readonly archive: Archive;
  /** Reads everything that the server stores for this archive. */
  readonly contents: () => Promise<string[]>;
}

type OpenNode = () => ReturnType<typeof nodeWithOneBlock>;

const lateTurns = new Turns(1);

/** Repeats `run`. Runs that are late continue one at a time, so that they no longer starve each other. */
function eventually<Found>(what: string, run: () => Promise<Found>): Promise<Found> {
  return until(what, run, 20_000).catch(() => lateTurns.run('runs', () => until(what, run, 90_000)));
}

export async function nodeWithOneBlock({ relay, archive, contents }: Engine) {
  const { clock, log, own, archiver, parts, erase } = await archivingNode({ archive });
  await log.commit([own.segment(bodies.map((body) => ({ body })))]);
  return {
    relay,
    archive,
    clock,
    name: objectsOf(log.flushed, own.id, 0)?.[0]?.name,
    settle: () =>
      eventually('the archiver has nothing left to do', async () => {
        clock.advance(5_000);
        while (await archiver.step());
        while (await archiver.repair(new AbortController().signal));
        return true;
      }),
    erase: () => erase(erased),
    removeOrphans: () => removeOrphans(parts, new AbortController().signal),
    async read() {
      const { items } = log.views.page({ topic: 'news', limit: 1_000, direction: 'forward' });
      const reader = new ArchiveReader({ ...parts, data: log.flushed });
      const found = await eventually('the bodies can be read', () => reader.complete(items));
      assert.equal(reader.counts.objects, 1);
      return found.map(({ entry }) => Buffer.from(entry.body).toString());
    },
    async assertOnlyErasedIsGone(what = '') {
      assert.deepEqual(await this.read(), bodies.toSpliced(erased, 1), what);
      const hasErased = (await contents()).map((text) => text.includes(bodyOf(erased)));
      assert.deepEqual(hasErased, [false], what);
    },
    async [Symbol.asyncDispose]() {
      await archive.close();
      await relay[Symbol.asyncDispose]();
    },
  };
}

/** Archives a block and erases a message, with a fault in each phase. */
async function archiveAndErase(openNode: OpenNode, storing: Fault, erasing?: Fault): Promise<void> {
  await using node = await openNode();
  node.relay.inject(storing);
  await node.settle();
  if (erasing !== undefined) node.relay.inject(erasing);
  await node.erase();
  await node.settle();
  node.relay.inject(undefined);
  await node.assertOnlyErasedIsGone(JSON.stringify({ storing, erasing }));
}

/**
 * Runs overlap, because each waits for seconds after its fault. On a busy machine, more of them would keep each other's
 * requests beyond the archive's time limits, and their retries would keep it so.
 */
const turns = new Turns(8);

/** Starts `archiveAndErase` in its turn, and resolves when it reaches its first fault or ends. */
async function runUntilFault(openNode: OpenNode, storing: Fault, erasing?: Fault) {
  const reached = Promise.withResolvers<boolean>();
  const onReached = () => reached.resolve(true);
  const ended = turns.run('runs', () => archiveAndErase(openNode, { ...storing, onReached }, erasing));
  return { isReached: await Promise.race([reached.promise, ended.then(() => false)]), ended };
}

const maxSteps = 480;

/** `delayMs` is longer than a request may take, so that a write arrives after it has failed. */
export function describeFaults(openNode: OpenNode, { delayMs }: { readonly delayMs: number }): void {
  describe('nothing is lost and erased text is gone', { concurrency: true }, () => {
    for (const kind of faultKinds) {
      test(`after a fault at any step: ${kind}`, async () => {
        const runs = [];
        for (let skip = 0; skip < maxSteps && runs.at(-1)?.isReached !== false; skip++)
          runs.push(await runUntilFault(openNode, { kind, skip, delayMs }));
        await Promise.all(runs.map(({ ended }) => ended));
        assert.deepEqual(new Set(runs.map(({ isReached }) => isReached)), new Set([true, false]));
      });
    }

    test('after two random faults', async () => {
      const random = new SeededRandom(1);
      const fault = () => ({ ...randomFault(random, 20), delayMs });
      const runs = [];
      while (runs.length < 12) runs.push(await runUntilFault(openNode, fault(), fault()));
      await Promise.all(runs.map(({ ended }) => ended));
    });
  });
}
