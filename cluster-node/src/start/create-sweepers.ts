import type { Task } from '../background/scheduler.ts';
import { endedKeys } from '../retention/ended-keys.ts';
import { finishedErasures } from '../retention/finished-erasures.ts';
import { oldCuts } from '../retention/old-cuts.ts';
import { type ExpiringRecords, RecordEraser } from '../retention/record-eraser.ts';
import { ResultSweeper } from '../retention/result-sweeper.ts';
import type { RetentionRules } from '../retention/rules.ts';
import { Sweeper, type SweeperParts } from '../retention/sweeper.ts';
import { expiredRevocations } from '../revocations/expired-revocations.ts';
import { signOuts } from '../revocations/sign-outs.ts';

type AnySweeper = Task & Pick<Sweeper<unknown>, 'run'>;

/** Returns the tasks that erase obsolete internal records. */
export function createSweepers(
  parts: SweeperParts,
  rules: RetentionRules,
  ofQueues: readonly ExpiringRecords[] = [],
): AnySweeper[] {
  const { grace } = parts;
  const kinds = grace === undefined ? [signOuts] : [expiredRevocations(grace), finishedErasures(grace)];
  const sweepers: AnySweeper[] = [...kinds, ...ofQueues].map((records) => new RecordEraser({ ...parts, records }));
  if (grace !== undefined || rules.all.length > 0) sweepers.push(new ResultSweeper(parts));
  if (grace !== undefined && rules.hasKeys) sweepers.push(new Sweeper(parts, endedKeys(rules, grace)));
  if (grace !== undefined && rules.hasSizes) sweepers.push(new Sweeper(parts, oldCuts(grace)));
  return sweepers;
}
