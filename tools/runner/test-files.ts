import { globSync } from 'node:fs';
import { join } from 'node:path';

export const root = join(import.meta.dirname, '../..');

export interface TestFiles {
  readonly unit: string[];
  /** Start whole clusters. */
  readonly endToEnd: string[];
  /** Need one core each. */
  readonly onOwnCore: string[];
  /** Need the cores for themselves. */
  readonly alone: string[];
}

/** The folders of test/ whose files take longest. Started last, they would leave a core idle. */
const longest = [
  'e2e/auth/matrix',
  'e2e/messaging/subscriptions',
  'e2e/operations/previous-release',
  'e2e/operations/console',
  'e2e/messaging/conditional-publish',
  'e2e/start/examples',
  'e2e/start/packages-at-work',
  'e2e/messaging/grapevine-client',
  'sim',
  'contracts',
];

/**
 * Beside other files, these take several times as long, and come near their deadlines or budgets. Or they send bursts
 * and tolerate no refusal, although a BFF refuses calls that wait long for a slot at a node.
 */
const saturating = [
  'test/cost/cost.long.test.ts',
  'test/e2e/failures/crash/crash.long.test.ts',
  'test/e2e/gateway/http2.long.test.ts',
  'test/e2e/gateway/neighbours/neighbours.long.test.ts',
  'test/e2e/messaging/idempotency/idempotency.long.test.ts',
  'test/e2e/operations/previous-release/from-0.7.0.long.test.ts',
  'test/e2e/operations/several-machines/several-machines.long.test.ts',
];

/**
 * These keep one core busy for minutes. Beside clusters they get a quarter of one, and the longest would count as
 * hanging. The first takes as long as the others together, so two cores finish at about the same time.
 */
const coreBound = [
  'test/sim/whole/whole.long.test.ts',
  'test/e2e/start/package/package.long.test.ts',
  'test/sim/pruning/forks.long.test.ts',
  'test/sim/whole/progress.long.test.ts',
  'test/sim/pruning/pruning.long.test.ts',
];

/** `long` and `soak` are the files named `*.long.test.ts` and `*.soak.test.ts`, and `short` all other `*.test.ts`. */
export type Suite = 'short' | 'long' | 'soak';

/** Returns the chosen files of a suite, relative to the root and in the order to run them. */
export function findTestFiles(suite: Suite, isChosen: (file: string) => boolean): TestFiles {
  const all = globSync('**/*.test.ts', { cwd: root, exclude: ['**/node_modules/**', 'test/output/**', 'data/**'] })
    .filter((file) => (/\.(long|soak)\.test\.ts$/.exec(file)?.[1] ?? 'short') === suite && isChosen(file))
    .sort();
  const runsAlone = (file: string): boolean => suite === 'soak' || saturating.includes(file);
  const files = all.filter((file) => !runsAlone(file) && !coreBound.includes(file));
  const isEndToEnd = (file: string): boolean => file.startsWith(join('test', 'e2e'));
  const inFolder = (folder: string): string[] => files.filter((file) => isIn(folder, file));
  const ordered = [...new Set([...longest.flatMap(inFolder), ...files])];
  return {
    unit: ordered.filter((file) => !isEndToEnd(file)),
    endToEnd: ordered.filter(isEndToEnd),
    onOwnCore: coreBound.filter((file) => all.includes(file)),
    alone: all.filter(runsAlone),
  };
}

/** Whether a file is among those that take longest. Most of their processes are busy all the time. */
export function isHeavy(file: string): boolean {
  return longest.some((folder) => isIn(folder, file));
}

function isIn(folder: string, file: string): boolean {
  return file.startsWith(join('test', folder, '/'));
}

export function allOf({ unit, endToEnd, onOwnCore, alone }: TestFiles): string[] {
  return [...endToEnd, ...unit, ...onOwnCore, ...alone];
}
