import type { Mutant, WholeCatch } from './mutant.ts';

const jobCopies = 'queues/core/waiting/job-copies.ts';
const erasers: WholeCatch['needs'] = [['messages', 'subscribers']];
const jobs: WholeCatch['needs'] = [['jobs']];

function mutant(name: string, needs: WholeCatch['needs'], file: string, find: string, replace: string): Mutant {
  const patches = [{ file: `cluster-node/src/${file}`, find, replace }];
  return { name, patches, caughtBy: { simulation: 'whole', needs } };
}

/** Ways to treat the copies of one publish as different messages. Faults during publishes have to find them. */
export const copyMutants: readonly Mutant[] = [
  mutant('erases only the copies that it has', erasers, 'publishing/erasure-writer.ts', 'keys.length === 0', 'true'),
  mutant(
    'runs a settled job again when an earlier copy arrives',
    jobs,
    jobCopies,
    'copies?.some((copy) => this.#state.hasFinished(copy)) === true',
    'false',
  ),
  mutant(
    'cancels only the copies of a job that it has',
    jobs,
    'queues/core/jobs/job-control.ts',
    "{ state: 'cancelled', attempts }), ...records]",
    "{ state: 'cancelled', attempts }), ...records.filter(({ kind }) => kind !== 'finish')]",
  ),
  mutant(
    'gives a job that has begun the id of an earlier copy',
    jobs,
    jobCopies,
    'const open = copies.filter((copy) => !this.#state.isSettled(copy));',
    'const open: Copy[] = [];',
  ),
];
