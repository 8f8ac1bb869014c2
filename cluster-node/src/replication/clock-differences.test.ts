import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, startHlc } from '../../../test/fixtures/nodes/origin-log.ts';
import { recordingLog } from '../../../test/fixtures/recording-log.ts';
import { reportClockDifferences } from './clock-differences.ts';

test('reports an origin with messages from the future once', () => {
  const { log, lines } = recordingLog();
  const clock = new ManualClock(hlcMs(startHlc) - 60_000);
  const note = reportClockDifferences(clock, log);
  const [first, second] = [new OriginLog('a'), new OriginLog('b')];
  note([first.segment([{}])]);
  assert.deepEqual(lines, [], 'clocks may differ by a minute');
  clock.jumpWall(-3_540_000);
  note([first.segment([{}]), second.segment([{}])]);
  note([first.segment([{}])]);
  assert.deepEqual(
    lines.map((line) => (JSON.parse(line) as { origin: string; aheadSeconds: number }).origin),
    [first.id, second.id],
  );
  assert.match(lines.join(), /"aheadSeconds":3600/);
});
