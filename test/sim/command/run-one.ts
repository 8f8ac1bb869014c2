import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ProgressLine, type ProgressStream } from '../../../cli/src/terminal/progress-line.ts';
import { root } from '../../../tools/runner/test-files.ts';
import { checkActs } from '../acts/all-acts.ts';
import type { Broken } from '../check/violation.ts';
import { drawPlan } from '../plan/draw-plan.ts';
import { type Plan, planFromJson, planFromWord, planToJson, planToWord } from '../plan/plan.ts';
import { shrink } from '../shrink/shrink.ts';
import { outcomeOf } from '../sweep/outcome.ts';
import type { Command } from './options.ts';
import { messagesText } from './run-sweep.ts';

/** Each run takes about as long as the first; this many end within minutes. */
const maxShrinkRuns = 2_000;
/** A longer encoded plan is impractical on a command line. */
const maxWordLength = 1_500;

type RunCommand = Extract<Command, { kind: 'run' }>;

/** Runs one plan and prints the result. Returns whether every guarantee was kept. */
export async function runOne(command: RunCommand, progress: ProgressStream, signal: AbortSignal): Promise<boolean> {
  const plan = planOf(command.source);
  checkActs(plan);
  if (command.save !== undefined) writeFileSync(command.save, planToJson(plan));
  const startedMs = performance.now();
  const { failure, situations, traceHash, simulatedMs, convergenceMs, acknowledged, messages, datagrams } =
    await outcomeOf(plan);
  const seconds = (ms: number): string => (ms / 1_000).toFixed(2);
  const { seed, nodes } = plan.settings;
  console.log(`seed ${seed}, ${nodes} nodes: ${plan.acts.length} acts, ${seconds(simulatedMs)} simulated seconds`);
  console.log(`  traffic     ${acknowledged} messages acknowledged, ${datagrams} datagrams`);
  console.log(`  situations  ${situationsText(situations)}`);
  console.log(`  trace hash  ${traceHash}`);
  console.log(`  ${seconds(performance.now() - startedMs)} s of real time`);
  if (messages !== undefined) console.log(messagesText(messages));
  if (failure === undefined) {
    console.log(`Every guarantee was kept. All nodes agreed ${seconds(convergenceMs)} s after the faults ended.`);
    return true;
  }
  const { broken, message } = failure;
  console.log(`Broken: ${message}`);
  if (command.shrinks) await shrinkAndPrint(plan, broken, progress, signal);
  return false;
}

function planOf(source: RunCommand['source']): Plan {
  if ('file' in source) return planFromJson(readFileSync(source.file, 'utf8'));
  if ('word' in source) return planFromWord(source.word);
  return drawPlan(source.seed, source.overrides);
}

async function shrinkAndPrint(plan: Plan, broken: Broken, stream: ProgressStream, signal: AbortSignal): Promise<void> {
  const line = new ProgressLine(stream, () => performance.now());
  const smallest = await shrink(plan, broken, {
    breaks: async (smaller) => (isPossible(smaller) ? (await outcomeOf(smaller)).failure?.broken : undefined),
    maxRuns: maxShrinkRuns,
    signal,
    onProgress: ({ acts, settings }, runs) =>
      line.show(`shrinking: ${acts.length} acts on ${settings.nodes} nodes after ${runs} runs`),
  });
  line.clear();
  const directory = join(root, 'test/output/sim');
  mkdirSync(directory, { recursive: true });
  const file = join(directory, `seed-${plan.settings.seed}-${broken}.json`);
  writeFileSync(file, planToJson(smallest));
  console.log(`The smallest plan that breaks ${broken}:\n${planToJson(smallest)}`);
  console.log(`Replay it with: npm run sim -- --replay ${file}`);
  const word = planToWord(smallest);
  if (word.length <= maxWordLength) console.log(`or:             npm run sim -- --plan ${word}`);
}

/** A smaller number may be invalid for its act. */
function isPossible(plan: Plan): boolean {
  try {
    checkActs(plan);
    return true;
  } catch {
    return false;
  }
}

function situationsText(counts: Readonly<Record<string, number>>): string {
  const texts = Object.entries(counts).map(([situation, times]) => `${situation} ×${times}`);
  return texts.length === 0 ? 'none' : texts.join(', ');
}
