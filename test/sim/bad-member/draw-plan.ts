import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { blockEntries } from '../../../cluster-node/src/store/archive-blocks.ts';
import type { ActKind, Drawing } from '../acts/act-kind.ts';
import { drawingOf, pick } from '../plan/drawing.ts';
import { type Act, type Plan, type Settings, usualSettings } from '../plan/plan.ts';
import { topicsByRule } from '../retention.ts';
import { absence, crash, partition } from './acts/absence.ts';
import { emptyDisk, oldBackup } from './acts/changed-disk.ts';
import { eraseWritten, write } from './acts/requests.ts';
import { wrongClock } from './acts/wrong-clock.ts';
import { wrongPeriod, wrongRules } from './acts/wrong-settings.ts';
import { restMs } from './rest.ts';

/** Nodes have met and accept publishes by this time, in simulated milliseconds. */
const readyMs = 1_500;
/** Until this time, clients write undisturbed, so that the first mistake finds something to destroy. */
const firstFaultMs = 5_000;

/** Draws the plan of a seed in which one member makes mistakes, while others are absent, cut off or replaced. */
export function drawBadMemberPlan(seed: number, nodes: number | undefined): Plan {
  const random = new SeededRandom(seed);
  const settings = drawSettings(seed, random, nodes);
  const drawing = drawingOf(random, settings);
  const mistakes = drawMistakes(drawing);
  const faults = [...mistakes, ...drawAbsences(drawing), ...drawInterruptions(drawing, endOf(mistakes))];
  const replacements = drawReplacements(drawing, endOf(faults));
  const endMs = endOf([...faults, ...replacements]) + 1_000;
  const acts = [...drawRequests(drawing, endMs), ...drawFullBlocks(drawing), ...faults, ...replacements];
  return { settings, acts: acts.sort((a, b) => a.atMs - b.atMs), endMs };
}

function drawSettings(seed: number, random: SeededRandom, wanted: number | undefined): Settings {
  const drawn = pick(random, [2, 2, 3, 3, 3, 3, 5]);
  const nodes = wanted ?? drawn;
  const archiveAfterSeconds = pick(random, [0, 0, 1]);
  const forgetsSoon = random.below(4) === 0;
  return {
    ...usualSettings,
    seed,
    nodes,
    badMember: random.below(nodes),
    archiveAfterSeconds,
    eraseAfterSeconds: pick(random, [0, 2, 2, 2, 3, 4]),
    pruneAfterSeconds: pick(random, [0, 2, 2, 2, 2, 3, 3]),
    deadAfterMs: 2_000,
    forgetAfterMs: forgetsSoon ? 3_000 : usualSettings.forgetAfterMs,
    catchUpBytes: pick(random, [1_024, usualSettings.catchUpBytes, 4 * 1024 * 1024]),
    fewestToClose: pick(random, [1, usualSettings.fewestToClose]),
    // Other sweeps cover corruption, fast gossip and small datagrams, which would take most of the time here.
    intervalMs: 500,
    scrubs: false,
    maxDatagramBytes: 9_000,
    oddDatagramBytes: 9_000,
  };
}

/** One or two mistakes, one after the other. */
function drawMistakes(drawing: Drawing): Act[] {
  const { random, settings, between } = drawing;
  const acts: Act[] = [];
  for (let left = between(1, 2); left > 0; left--) {
    const kinds = [
      wrongClock,
      wrongClock,
      wrongClock,
      wrongRules,
      wrongRules,
      wrongPeriod,
      oldBackup,
      emptyDisk,
    ] as const;
    const kind = pick(random, kinds);
    const act = drawAct(kind, drawing, endOf(acts) + between(1, 3_000));
    acts.push(kind === emptyDisk ? { ...act, node: settings.badMember } : act);
  }
  return acts;
}

/** Up to two absences, one after the other, during or after the mistakes. */
function drawAbsences(drawing: Drawing): Act[] {
  const acts: Act[] = [];
  for (let left = pick(drawing.random, [0, 1, 1, 1, 2]); left > 0; left--) {
    acts.push(drawAct(absence, drawing, endOf(acts) + drawing.between(1, 6_000)));
  }
  return acts;
}

/** Crashes and partitions, which may coincide with anything. Half of the crashes hit the bad member. */
function drawInterruptions(drawing: Drawing, untilMs: number): Act[] {
  const { random, settings, between } = drawing;
  return Array.from({ length: between(0, 2) }, () => {
    const kind = settings.nodes > 1 && random.below(2) === 0 ? partition : crash;
    const act = drawAct(kind, drawing, between(firstFaultMs, untilMs));
    return kind === crash && random.below(2) === 0 ? { ...act, node: settings.badMember } : act;
  });
}

/** Sound members get empty disks one by one. The first may get its disk during the faults, the others after a rest. */
function drawReplacements({ random, settings, between }: Drawing, calmMs: number): Act[] {
  const { nodes, badMember = 0 } = settings;
  const count = Math.min(nodes - 1, pick(random, [0, 0, 0, 0, 1, 1, 1, 2, 2, 4]));
  const first = random.below(nodes);
  let atMs = between(firstFaultMs, calmMs + 3_000);
  return Array.from({ length: count }, (_, i) => {
    if (i > 0) atMs = Math.max(atMs, calmMs) + restMs + 2_000;
    return { atMs, kind: emptyDisk.kind, node: (badMember + 1 + ((first + i) % (nodes - 1))) % nodes };
  });
}

/** Publishes and erasures: many at the start, and about one a second afterwards. */
function drawRequests(drawing: Drawing, endMs: number): Act[] {
  const { random, between } = drawing;
  const acts: Act[] = [];
  for (let atMs = readyMs; atMs < endMs; atMs += between(1, atMs < firstFaultMs ? 600 : 2_400)) {
    acts.push(drawAct(atMs > firstFaultMs && random.below(4) === 0 ? eraseWritten : write, drawing, atMs));
  }
  return acts;
}

/** The archive takes only complete blocks, so one or two nodes fill their first one with short messages. */
function drawFullBlocks({ random, settings, node, between }: Drawing): Act[] {
  if (settings.archiveAfterSeconds === 0) return [];
  const { expiring, kept, month } = topicsByRule;
  return Array.from({ length: pick(random, [1, 1, 2]) }, () => ({
    atMs: between(3_000, firstFaultMs),
    kind: write.kind,
    node: node(),
    topic: pick(random, [expiring, expiring, kept, month]),
    count: blockEntries,
    bodyBytes: 80,
  }));
}

function drawAct({ kind, draw }: ActKind<never>, drawing: Drawing, atMs: number): Act {
  return { atMs, kind, ...draw(drawing) };
}

/** When the last of the acts has ended; without any, when the first fault may begin. */
function endOf(acts: readonly Act[]): number {
  const ends = acts.map(({ atMs, forMs, downMs, ageMs }) => atMs + Number(forMs ?? downMs ?? ageMs ?? 0));
  return Math.max(firstFaultMs, ...ends);
}
