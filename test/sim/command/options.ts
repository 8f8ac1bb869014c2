import { parseArgs } from 'node:util';
import { allFaults } from '../acts/all-acts.ts';
import type { PlanOverrides } from '../plan/draw-plan.ts';
import { allCallers } from '../whole/callers/all-callers.ts';
import { allFaults as wholeFaults } from '../whole/faults/all-faults.ts';
import type { Given } from '../whole/plan.ts';

export const help = `Runs a whole cluster in one process on simulated time, network, disks and clocks.

Real nodes with all their parts, behind the BFFs' cluster client:
  npm run sim -- --whole 100 [--from 1] [--jobs 2]
                                        runs so many seeds, and prints a short story for each that breaks a promise
  npm run sim -- --story 7              prints all that happens with one of those seeds
  npm run sim -- --hours 168 [--nodes 3]
                                        runs without faults, and says whether disks and memory stay level

  With --whole and --story, --nodes sets the size of the cluster, and --faults and --callers list the kinds to draw from.

The other commands simulate parts of a node, except with --bad-member. One run:
  npm run sim -- [--seed 7]             runs the plan of a seed
  npm run sim -- --replay FILE          runs a saved plan
  npm run sim -- --plan WORD            runs an encoded plan, as the simulator prints it

  --save FILE   saves the plan before the run
  --shrink      if a guarantee is broken, reduces the plan as far as possible and saves it

Many runs:
  npm run sim -- --sweep 1000 [--from 1] [--jobs 2]

  --sweep       number of seeds, 1 to 10000000
  --from        first seed
  --jobs        number of threads (default: one per core)

Work queues:
  npm run sim -- --queues 100 [--from 1]
                                        simulates only work queues and conditional publishes, over a simplified replication

Mutation tests:
  npm run sim -- --mutants [NAME …]     breaks the nodes' code in each listed way, or only in those named, and checks
                                        that a sweep or a test fails

Large clusters:
  npm run sim -- --nodes 1000 --report  writes rounds and bytes until convergence, for 8 to 1000 nodes, to cluster-node/docs/convergence.md;
                                        takes 40 minutes of CPU and 5 GB of memory for 1,000

Options for one run and for many:
  --nodes       number of nodes, 1 to 1000 (default: drawn by the seed)
  --for         duration of the faults in simulated milliseconds (default: drawn by the seed)
  --no-push     nodes do not push, so every message travels by a pull
  --bad-member  real nodes, of which one has a wrong clock, wrong rules, an old backup or an empty disk for a while; not
                with --for or --faults
  --faults      comma-separated kinds of faults (default: drawn by the seed):
${faultNames()}

Exit code 0 when every guarantee was kept; 1 when one was broken, a sweep of 1,000 seeds or more never reached some situation, or
a mutant survived; 2 for an invalid option; 130 after Ctrl-C.
`;

/** A sweep of fewer seeds need not reach every situation. */
export const seedsForAllSituations = 1_000;

export type Command =
  | { readonly kind: 'help' }
  | {
      readonly kind: 'run';
      readonly source:
        | { readonly seed: number; readonly overrides: PlanOverrides }
        | { readonly file: string }
        | { readonly word: string };
      readonly save: string | undefined;
      readonly shrinks: boolean;
    }
  | {
      readonly kind: 'sweep';
      readonly from: number;
      readonly count: number;
      readonly jobs: number;
      readonly overrides: PlanOverrides;
    }
  | {
      readonly kind: 'whole';
      readonly from: number;
      readonly count: number;
      readonly jobs: number;
      readonly given: Given;
    }
  | { readonly kind: 'story'; readonly seed: number; readonly given: Given }
  | { readonly kind: 'long'; readonly hours: number; readonly nodes: number }
  | { readonly kind: 'queues'; readonly from: number; readonly count: number }
  | { readonly kind: 'report'; readonly nodes: number }
  | { readonly kind: 'mutants'; readonly names: readonly string[]; readonly jobs: number };

/** Throws an error that names the invalid option. */
export function readCommand(args: readonly string[], cores: number): Command {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      seed: { type: 'string' },
      replay: { type: 'string' },
      plan: { type: 'string' },
      save: { type: 'string' },
      shrink: { type: 'boolean', default: false },
      sweep: { type: 'string' },
      whole: { type: 'string' },
      story: { type: 'string' },
      hours: { type: 'string' },
      queues: { type: 'string' },
      mutants: { type: 'boolean', default: false },
      report: { type: 'boolean', default: false },
      from: { type: 'string', default: '1' },
      jobs: { type: 'string', default: `${cores}` },
      nodes: { type: 'string' },
      for: { type: 'string' },
      faults: { type: 'string' },
      callers: { type: 'string' },
      'no-push': { type: 'boolean', default: false },
      'bad-member': { type: 'boolean', default: false },
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (values.help) return { kind: 'help' };
  const kinds = ['seed', 'replay', 'plan', 'sweep', 'whole', 'story', 'hours', 'queues', 'mutants', 'report'] as const;
  const given = kinds.filter((name) => values[name] !== undefined && values[name] !== false);
  if (given.length > 1) throw new RangeError(`Found ${given.map((name) => `--${name}`).join(' and ')}, expected one.`);
  if (!values.mutants && positionals.length > 0) {
    throw new RangeError(`Found ${JSON.stringify(positionals[0])}, expected only options.`);
  }
  const jobs = wholeNumber('jobs', values.jobs, 1, 256);
  if (values.mutants) return { kind: 'mutants', names: positionals, jobs };
  if (values.report) return { kind: 'report', nodes: wholeNumber('nodes', values.nodes ?? '1000', 8, 1_000) };
  if (values.story !== undefined) {
    return { kind: 'story', seed: wholeNumber('story', values.story, 0, 0xffff_ffff), given: givenBy(values) };
  }
  if (values.hours !== undefined) {
    const nodes = wholeNumber('nodes', values.nodes ?? '3', 1, 7);
    return { kind: 'long', hours: wholeNumber('hours', values.hours, 1, 10_000), nodes };
  }
  const seedsOf = (name: string, count: string) => ({
    from: wholeNumber('from', values.from, 0, 0xffff_ffff),
    count: wholeNumber(name, count, 1, 10_000_000),
  });
  if (values.whole !== undefined) {
    return { kind: 'whole', ...seedsOf('whole', values.whole), jobs, given: givenBy(values) };
  }
  if (values.queues !== undefined) return { kind: 'queues', ...seedsOf('queues', values.queues) };
  const ineligible = (['for', 'faults'] as const).find((name) => values[name] !== undefined);
  if (values['bad-member'] && ineligible !== undefined)
    throw new RangeError(`Found --bad-member and --${ineligible}, expected one.`);
  const overrides: PlanOverrides = {
    ...(values['bad-member'] ? { hasBadMember: true } : {}),
    ...(values.nodes === undefined ? {} : { nodes: wholeNumber('nodes', values.nodes, 1, 1_000) }),
    ...(values.for === undefined ? {} : { endMs: wholeNumber('for', values.for, 1, 3_600_000) }),
    ...(values['no-push'] ? { pushes: false } : {}),
    ...(values.faults === undefined ? {} : { faults: faultKinds(values.faults) }),
  };
  if (values.sweep !== undefined) return { kind: 'sweep', ...seedsOf('sweep', values.sweep), jobs, overrides };
  const { save, shrink: shrinks } = values;
  if (values.replay !== undefined) return { kind: 'run', source: { file: values.replay }, save, shrinks };
  if (values.plan !== undefined) return { kind: 'run', source: { word: values.plan }, save, shrinks };
  const seed = wholeNumber('seed', values.seed ?? '7', 0, 0xffff_ffff);
  return { kind: 'run', source: { seed, overrides }, save, shrinks };
}

function givenBy({ nodes, faults, callers }: Partial<Record<'nodes' | 'faults' | 'callers', string>>): Given {
  return {
    ...(nodes !== undefined && { nodes: wholeNumber('nodes', nodes, 1, 7) }),
    ...(faults !== undefined && { faults: namesIn(wholeFaults, 'faults', faults) }),
    ...(callers !== undefined && { callers: namesIn(allCallers, 'callers', callers) }),
  };
}

function namesIn<Name extends string>(all: Readonly<Record<Name, unknown>>, option: string, text: string): Name[] {
  const names = text.split(',');
  const unknown = names.find((name) => !Object.hasOwn(all, name));
  if (unknown === undefined) return names as Name[];
  throw new RangeError(
    `--${option}: found ${JSON.stringify(unknown)}, expected some of ${Object.keys(all).join(', ')}.`,
  );
}

function faultKinds(text: string): string[] {
  const kinds = text.split(',');
  const unknown = kinds.find((kind) => !allFaults.some((fault) => fault.kind === kind));
  if (unknown === undefined) return kinds;
  throw new RangeError(`--faults: found ${JSON.stringify(unknown)}, expected kinds of faults; --help names them.`);
}

function faultNames(): string {
  const names = allFaults.map(({ kind }) => kind);
  const half = Math.ceil(names.length / 2);
  return [names.slice(0, half), names.slice(half)].map((line) => `                ${line.join(', ')}`).join('\n');
}

function wholeNumber(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (/^\d+$/.test(text) && value >= least && value <= most) return value;
  throw new RangeError(`--${name}: found ${JSON.stringify(text)}, expected a whole number from ${least} to ${most}.`);
}
