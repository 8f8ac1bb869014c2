import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { recordingLog } from '../../../test/fixtures/recording-log.ts';
import { waitForSpace } from './wait-for-space.ts';

test('a step of the start is repeated while the disk is full, but not after another error', async () => {
  const errors = [new GrapevineError('DISK_FULL', 'full'), new GrapevineError('DATA_DAMAGED', 'damaged')];
  const { log, lines } = recordingLog();
  await assert.rejects(
    waitForSpace(() => Promise.reject(errors.shift()), { clock: systemClock, logger: log }),
    { code: 'DATA_DAMAGED' },
  );
  assert.match(lines.join(), /the start continues when the disk has free space/);
});
