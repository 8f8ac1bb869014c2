import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { corrupted } from '../../store/corruption.ts';
import { DeadLetterDrafts } from './dead-letter-drafts.ts';

test('the second try has all archived bodies of a batch, whichever the cache of the archive has kept', async () => {
  const entry = (_origin, seq) => ({ id: `${seq}`, entry: { seq, topic: 'jobs', headers: {} } });
  const withBody = ({ id, entry }) => ({ id, entry: { ...entry, body: Uint8Array.of(entry.seq) } });
  const cached = new Set(['1']);
  const ready = (stored) => (cached.delete(stored.id) ? withBody(stored) : undefined);
  const drafts = new DeadLetterDrafts(
    { entry },
    { ready, complete: async (items) => items.map(withBody) },
    new ManualClock(),
  );
  const letters = [0, 1, 2].map((seq) => ({ origin: 'a', seq, group: 'jobs', reason: 'no', attempts: 1 }));
  const readable = () => letters.map((letter) => drafts.canCopy(letter));
  assert.deepEqual(readable(), [false, true, false]);
  await turn();
  assert.deepEqual(readable(), [true, true, true]);
  assert.deepEqual(
    drafts.draftsOf(letters).map(({ topic, body }) => [topic, ...body]),
    [0, 1, 2].map((seq) => ['jobs.dead', seq]),
  );
  assert.throws(() => drafts.draftsOf(letters), { code: 'ARCHIVE_UNAVAILABLE' }, 'bodies are not kept after their use');
});

test('a corrupted message cannot be copied, and is reported for its repair', () => {
  const [corruption, reported] = [corrupted('a bit has flipped'), []];
  const drafts = new DeadLetterDrafts({ entry: () => assert.fail(corruption) }, {}, new ManualClock(), (found) =>
    reported.push(found),
  );
  assert.deepEqual([drafts.canCopy({ origin: 'a', seq: 0 }), reported], [false, [corruption]]);
});
