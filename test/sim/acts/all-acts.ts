import { absence } from '../bad-member/acts/absence.ts';
import { emptyDisk, oldBackup } from '../bad-member/acts/changed-disk.ts';
import { eraseWritten, write } from '../bad-member/acts/requests.ts';
import { wrongClock } from '../bad-member/acts/wrong-clock.ts';
import { wrongPeriod, wrongRules } from '../bad-member/acts/wrong-settings.ts';
import type { Act } from '../plan/plan.ts';
import type { ActKind } from './act-kind.ts';
import { changeSeeds } from './change-seeds.ts';
import { clockJump } from './clock-jump.ts';
import { compare } from './compare.ts';
import { corrupt } from './corrupt.ts';
import { crash } from './crash.ts';
import { erase } from './erase.ts';
import { failingDisk } from './failing-disk.ts';
import { forget } from './forget.ts';
import { leave } from './leave.ts';
import { lossyLinks } from './lossy-links.ts';
import { loseData, restoreBackup, restoreCopy } from './lost-data.ts';
import { partition } from './partition.ts';
import { burst, publish, publishWithKey } from './publish.ts';
import { follow, read } from './read.ts';
import { replay } from './replay.ts';
import { rotateKeys } from './rotate-keys.ts';
import { slowDisk } from './slow-disk.ts';
import { slowNode, stall } from './slow-node.ts';
import { tamper } from './tamper.ts';
import { weather } from './weather.ts';

/** Client activity in every run. */
export const workload: readonly ActKind[] = [publish, publishWithKey, burst, erase, read, follow, compare];

/** Acts that only some seeds include. */
export const faults: readonly ActKind[] = [
  crash,
  partition,
  lossyLinks,
  weather,
  slowDisk,
  failingDisk,
  stall,
  slowNode,
  clockJump,
  loseData,
  leave,
  changeSeeds,
  rotateKeys,
  tamper,
  replay,
  forget,
  restoreCopy,
];

/**
 * Only in plans of their own, without faults that keep nodes from hearing each other: among those, backups are hardly
 * ever restored (see `ActKind.perform`).
 */
export const calmFaults: readonly ActKind[] = [restoreBackup, ...faults.filter(({ silences }) => !silences)];

/** Only in plans of their own, in which no disk loses everything: one sound copy has to remain. */
export const damageFaults: readonly ActKind[] = [
  corrupt,
  ...faults.filter((fault) => fault !== loseData && fault !== restoreCopy),
];

/** Each kind once. */
export const allFaults: readonly ActKind[] = [...new Set([...faults, ...calmFaults, ...damageFaults])];

/** Only in plans with a bad member. */
const badMemberActs = [write, eraseWritten, wrongClock, wrongRules, wrongPeriod, oldBackup, emptyDisk, absence];

const byKind: ReadonlyMap<string, ActKind> = new Map(
  [...workload, ...allFaults, ...badMemberActs].map((act) => [act.kind, act]),
);

/** Throws when the kind of an act is unknown, or its parameters are invalid. */
export function checkActs(acts: readonly Act[]): void {
  for (const act of acts) actKindOf(act).check(act);
}

/** Throws when the kind is unknown. */
export function actKindOf({ kind }: Act): ActKind {
  const found = byKind.get(kind);
  if (found === undefined) throw new RangeError(`There is no act of kind ${JSON.stringify(kind)}.`);
  return found;
}
