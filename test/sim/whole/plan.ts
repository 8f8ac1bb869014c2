import { type Random, SeededRandom } from '@grapevine/shared/ports/random.ts';
import { type CallerName, callerNames } from './callers/all-callers.ts';
import { allFaults, type FaultName } from './faults/all-faults.ts';
import { drawSetting, type Setting } from './setting.ts';

/** What a seed chooses before its run. Few kinds in each run meet more often than all kinds in every run. */
export interface Plan extends Setting {
  readonly callers: readonly CallerName[];
  readonly faults: readonly FaultName[];
  /** Otherwise two faults can overlap. */
  readonly isOneAtATime: boolean;
  /** Faults that follow the others, each during a publish. The others alone would seldom store a job twice. */
  readonly interruptions: readonly FaultName[];
}

/** What is given instead of drawn. */
export type Given = Partial<Omit<Plan, 'isOneAtATime' | 'interruptions'>>;

/** Faults that can keep a node from responding to a publish that it stores. */
const interrupting: readonly FaultName[] = ['kill', 'kill', 'freeze', 'slowDisk', 'partition'];

export function drawPlan(seed: number, given: Given = {}): Plan {
  // The run has a sequence of its own.
  const random = new SeededRandom(2 ** 31 + seed);
  const setting = { ...drawSetting(random), ...given };
  const names = given.faults ?? (Object.keys(allFaults) as FaultName[]);
  const possible = names.filter((name) => allFaults[name].fits?.(setting) ?? true);
  const weighted = possible.flatMap((name) => Array<FaultName>(allFaults[name].weight ?? 1).fill(name));
  const faults = some(random, weighted, 1 + random.below(4));
  const allowed = (given.callers ?? callerNames).filter((name) =>
    faults.every((fault) => allFaults[fault].onlyWith?.includes(name) ?? true),
  );
  const needed = allowed.filter((name) => faults.some((fault) => allFaults[fault].alwaysWith === name));
  // Only this caller fills whole blocks with messages that expire.
  const prunesArchive = setting.hasArchive && setting.hasRetention && setting.prunes;
  if (prunesArchive && allowed.includes('history')) needed.push('history');
  const callers = [...new Set([...some(random, allowed, 2 + random.below(3)), ...needed])];
  const isOneAtATime = faults.some((name) => allFaults[name].isAlone) || random.float() < 0.5;
  const possibleInterruptions = interrupting.filter((name) => names.includes(name));
  const interruptions = setting.nodes > 1 && callers.includes('jobs') ? draw(random, possibleInterruptions, 3) : [];
  return { ...setting, callers, faults, isOneAtATime, interruptions };
}

/** Draws `count` times, and leaves out repetitions. */
function some<Item>(random: Random, items: readonly Item[], count: number): Item[] {
  return [...new Set(draw(random, items, count))];
}

function draw<Item>(random: Random, items: readonly Item[], count: number): Item[] {
  return Array.from({ length: count }, () => items[random.below(items.length)] ?? []).flat() as Item[];
}
