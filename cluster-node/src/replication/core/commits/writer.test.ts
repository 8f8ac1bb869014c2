import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { hlcFromHex, packHlc } from '@grapevine/shared/log/hlc.ts';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { draft, TestOrigin, tipsOver } from './origin.fixture.ts';

describe('the writer', () => {
  it('writes every message once and in order, in segments that any replica accepts', async () => {
    await fc.assert(
      fc.property(fc.array(fc.array(fc.nat(40_000), { minLength: 1, maxLength: 8 }), { maxLength: 6 }), (publishes) => {
        const origin = new TestOrigin(1);
        publishes.forEach((bodies, ticket) => {
          const drafts = bodies.map((bytes) => draft(bytes));
          origin.writer.offer({ ticket, drafts, acks: 1, deadlineMs: 0 });
        });
        const { segments, placed } = origin.writer.write(1_700_000_000_000, Number.POSITIVE_INFINITY);
        const replica = tipsOver();
        for (const { segment } of segments)
          assert.equal(replica.extend(segment, origin.signer.origin).kind, 'extended');
        assert.deepEqual(
          segments.flatMap(({ entries }) => entries.map((entry) => entry?.body.length)),
          publishes.flat(),
        );
        assert.deepEqual(
          placed.flatMap(({ placements }) => placements.map(({ seq }) => seq)),
          publishes.flat().map((_, seq) => seq),
        );
        assert.equal(origin.writer.queueBytes, 0);
      }),
      { numRuns: 50 },
    );
  });

  it('ends a segment at 64 KiB and at 256 entries, and gives a large entry its own segment', () => {
    const counts = (...bodies: number[]): number[] =>
      new TestOrigin(1).write(...bodies.map((bytes) => draft(bytes))).map(({ entries }) => entries.length);
    assert.deepEqual(counts(30_000, 30_000, 30_000), [2, 1]);
    assert.deepEqual(counts(10, 200_000, 10), [1, 1, 1]);
    assert.deepEqual(counts(...Array.from({ length: 600 }, () => 1)), [256, 256, 88]);
  });

  it('leaves whole publishes for the next commit instead of splitting one', () => {
    const { writer } = new TestOrigin(1);
    for (let ticket = 0; ticket < 3; ticket++) {
      writer.offer({ ticket, drafts: [draft(1_000), draft(1_000)], acks: 1, deadlineMs: 0 });
    }
    const tickets = (): number[] => writer.write(0, 5_000).placed.map(({ ticket }) => ticket);
    assert.deepEqual([tickets(), tickets(), tickets()], [[0, 1], [2], []]);
  });

  it('moves its clock past the floor of a window, and drops publishes that would be outside theirs', () => {
    const { writer } = new TestOrigin(1);
    const wallMs = 1_700_000_000_000;
    const at = (afterMs) => packHlc(wallMs + afterMs, 0);
    const windows = [
      undefined,
      // The floor of the next write moves the clock past this ceiling.
      { floor: 0n, ceiling: at(1_000) },
      { floor: at(2_000), ceiling: at(3_000) },
      // The clock does not follow that far.
      { floor: at(100_000), ceiling: at(200_000) },
    ];
    for (const [ticket, window] of windows.entries())
      writer.offer({ ticket, drafts: [draft(1)], acks: 1, deadlineMs: 0, window });
    const { placed } = writer.write(wallMs, Number.POSITIVE_INFINITY);
    assert.deepEqual(
      placed.map(({ ticket, placements: [{ hlc }] }) => [ticket, hlcFromHex(hlc) - at(2_000)]),
      [
        [0, 1n],
        [2, 2n],
      ],
    );
    assert.deepEqual([writer.takeOutOfTime(), writer.takeOutOfTime()], [[1, 3], []]);
  });

  it('rejects publishes that do not fit into its queue, but never the only one', () => {
    const { writer } = new TestOrigin(1, 10_000);
    const publish = (bytes: number) => ({ ticket: 1, drafts: [draft(bytes)], acks: 1, deadlineMs: 0 });
    assert.equal(writer.offer(publish(50_000)), true);
    assert.equal(writer.offer(publish(10)), false);
    writer.drain();
    assert.equal(writer.offer(publish(3_000)), true);
    assert.equal(writer.offer(publish(3_000)), true);
    assert.equal(writer.offer(publish(3_000)), false);
    assert.equal(writer.offer(publish(1_000)), true, 'large publishes leave room for smaller ones');
  });
});

it('a publish is committed at once, but may span segments even if it is small', () => {
  const origin = new TestOrigin(1);
  const lengths = (segments: readonly { entries: readonly unknown[] }[]) =>
    segments.map(({ entries }) => entries.length);
  assert.deepEqual(lengths(origin.write(draft(40_000), draft(40_000), draft(40_000))), [1, 1, 1]);
  origin.writer.offer({ ticket: 9, drafts: Array.from({ length: 255 }, () => draft()), acks: 1, deadlineMs: 0 });
  assert.deepEqual(lengths(origin.write(draft(), draft())), [256, 1]);
});
