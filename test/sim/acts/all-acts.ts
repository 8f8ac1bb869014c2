import { badMemberActs } from '../bad-member/acts/all-acts.ts';
import type { Act, Plan } from '../plan/plan.ts';
import { type ActKind, kindAmong } from './act-kind.ts';
import { changeSeeds } from './change-seeds.ts';
import { clockJump } from './clock-jump.ts';
import { compare } from './compare.ts';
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
import { suddenDelay } from './sudden-delay.ts';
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
  suddenDelay,
];

/**
 * Only in plans of their own, without faults that keep nodes from hearing each other: among those, backups are hardly
 * ever restored.
 */
export const calmFaults: readonly ActKind[] = [restoreBackup, ...faults.filter(({ silences }) => !silences)];

/** Each kind once. */
export const allFaults: readonly ActKind[] = [...faults, restoreBackup];

/** Throws when the kind of an act is unknown, or its parameters are invalid. */
export function checkActs({ settings, acts }: Plan): void {
  for (const act of acts)
    (settings.badMember === undefined ? actKindOf(act) : kindAmong(badMemberActs, act)).check(act);
}

export function actKindOf(act: Act): ActKind {
  return kindAmong([...workload, ...allFaults], act);
}
