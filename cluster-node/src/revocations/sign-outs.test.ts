import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { RecordEraser } from '../retention/record-eraser.ts';
import { IndexedLogStore } from '../views/indexed-log-store.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { revocationRecord } from '../views/records/revocation-record.ts';
import { signOuts } from './sign-outs.ts';

test('a start does not read sign-outs that have expired', async () => {
  const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const startMs = hlcMs(startHlc);
  const nowMs = startMs + 24 * 3_600_000;
  const revocations = [
    { kind: 'session', id: 'expired', expiresMs: nowMs - 3_600_000 },
    { kind: 'session', id: 'valid by a slow clock', expiresMs: nowMs - 300_000 },
    { kind: 'session', id: 'valid', expiresMs: nowMs + 1 },
    { kind: 'token', id: 'of an operator', expiresMs: nowMs - 3_600_000 },
  ];
  await log.commit([origin.segment(revocations.map((one) => revocationRecord('ada', one)))]);
  const logger = createLogger({ name: 'test', level: 'silent' });
  const parts = { store: log, hash: nodeTreeHash, clock: new ManualClock(nowMs), logger, onCorruption: assert.fail };
  await new RecordEraser({ ...parts, records: signOuts }).run();

  const restarted = await IndexedLogStore.open(disk, nodeTreeHash, systemClock);
  assert.deepEqual(
    restarted.revocations.current(startMs).map(({ id }) => id),
    ['valid by a slow clock', 'valid', 'of an operator'],
  );
});
