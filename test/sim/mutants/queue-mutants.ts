import type { Mutant, Patch } from './mutant.ts';

const queues = 'cluster-node/src/queues/core';

/** One replacement in a file of the queues. The simulation catches it, unless a test is named. */
function mutant(name: string, file: string, find: string, replace: string, test?: string): Mutant {
  const patch: Patch = { file: `${queues}/${file}`, find, replace };
  const caughtBy = test === undefined ? { simulation: 'queues' as const } : { test: `${queues}/${test}` };
  return { name, patches: [patch], caughtBy };
}

/** Ways to break the work queues. Each removes a rule on which their guarantees rest. */
export const queueMutants: readonly Mutant[] = [
  mutant(
    'orders claims by their arrival',
    'ownership/claim-board.ts',
    '    if (!isHigher(claim, highest)) return;\n',
    '',
  ),
  mutant(
    'orders the keys of each author by themselves',
    'groups/key-in-group.ts',
    'writtenKey(storedKey)',
    'storedKey',
  ),
  mutant(
    'votes for a claim although it knows a higher one',
    'ownership/voter.ts',
    'this.#voters.includes(this.#name) && this.#board.isHighest(claim)',
    'this.#voters.includes(this.#name) && claim.epoch > 0',
  ),
  mutant(
    'starts before the right of the previous owner has lapsed',
    'ownership/ownership.ts',
    '      if (!isFree && nowMs < (tenure.majorityMs ?? nowMs) + this.#waitMs) return;\n',
    '',
  ),
  mutant(
    'starts without the settlements that a majority has',
    'ownership/ownership.ts',
    'this.mayDecide && this.#hasMajorityOfData(tenure)',
    'this.mayDecide',
  ),
  mutant(
    'delivers although no majority agreed to it lately',
    'ownership/ownership.ts',
    'tenure.rightUntilMs = majoritySentMs + voteMs;',
    'tenure.rightUntilMs = Number.POSITIVE_INFINITY;',
  ),
  mutant(
    'releases a slot that it may have lost before',
    'ownership/ownership.ts',
    'const hasRight = wasActive && nowMs < tenure.rightUntilMs;',
    'const hasRight = wasActive;',
  ),
  mutant(
    'releases a slot without saying that a worker of a crashed owner may have one of its keys',
    'owned-slot.ts',
    'unknown === undefined ? release : { ...release, unknown }',
    'release',
    'queues.test.ts',
  ),
  mutant(
    'calls a message settled when the record is on its own disk only',
    'ownership/confirmations.ts',
    'this.#majority = majorityOf(voters.length);',
    'this.#majority = majorityOf(1);',
  ),
  mutant(
    'counts the copy of a voter that recognizes another owner',
    'ownership/confirmations.ts',
    'one.size >= size && (one.slots & bit) !== 0n',
    'one.size >= size && bit > 0n',
    'ownership/confirmations.test.ts',
  ),
  mutant(
    'calls a message settled when nodes have it that do not vote',
    'ownership/confirmations.ts',
    '    if (!this.#held.has(name)) return;\n',
    '    if (!this.#held.has(name)) this.#held.set(name, 0);\n',
    'ownership/confirmations.test.ts',
  ),
  mutant(
    'calls a message settled although another node may deliver it',
    'ownership/confirmations.ts',
    'if (mayConfirm(slot))',
    'if (slot >= 0)',
    'ownership/confirmations.test.ts',
  ),
  mutant(
    'votes after the loss of its disk',
    'ownership/voter.ts',
    'hasLostData && voters.includes(name) && voters.length > 1 ? new Map() : undefined',
    'hasLostData && voters.length === 0 ? new Map() : undefined',
  ),
  mutant(
    'lets two owners use the same epoch',
    'ownership/ownership.ts',
    'board.isHighest(claim) && board.isTied(claim.slot)',
    'board.isHighest(claim) && claim.epoch < 0',
  ),
  mutant(
    'erases records although their checkpoint can be lost',
    'owned-slot.ts',
    "if (confirmation === 'held' && checkpoint !== undefined) {",
    'if (checkpoint !== undefined) {',
    'queues.test.ts',
  ),
  mutant(
    "ignores what the previous owner's workers may still do",
    'waiting/waiting-messages.ts',
    'if (untilMs !== undefined) schedule.suspend(message, untilMs);',
    '',
    'lost-jobs.test.ts',
  ),
  mutant(
    'delivers a message of an ordered group without writing that down',
    'group-queue.ts',
    'if (needsRecord) this.#promise(',
    'if (messages.length === 0) this.#promise(',
  ),
  mutant(
    'changes a group without announcing it',
    'groups/change-writer.ts',
    "else if (first.changes === 'nothing') this.#write(",
    'else if (first.records.length > 0) this.#write(',
  ),
  mutant(
    'ignores a change that an earlier owner has announced',
    'groups/change-writer.ts',
    'this.#inDoubt = new Set(unfinished);',
    'this.#inDoubt = new Set(unfinished.slice(0, 0));',
  ),
  mutant(
    'gives a worker more messages than the rate limit has left',
    'group-queue.ts',
    'Math.min(want.count, this.#rateAllowance(now))',
    'this.#rateAllowance(now) > 0 ? want.count : 0',
  ),
  mutant(
    'does not count promised messages for the rate limit',
    'group-queue.ts',
    '(left, { length }) => left - length',
    '(left) => left',
  ),
  mutant(
    'ignores what the previous owner has used of a rate limit',
    'delivery/delivery-rates.ts',
    'this.#inherited.has(group) && ',
    'this.#inherited.size < 0 && ',
  ),
  mutant(
    'forgets the leases of workers in a replay',
    'groups/group-changes.ts',
    '[...leases, ...state.replayRecords(',
    '[...leases.slice(0, 0), ...state.replayRecords(',
  ),
  mutant(
    'retries a message before the failure is recorded',
    'delivery/in-flight.ts',
    '    const written: Confirmed = (confirmation, then) => {\n',
    '    for (const { message, failure } of retried.splice(0)) this.#retry(message, failure, now);\n    const written: Confirmed = (confirmation, then) => {\n',
  ),
  mutant('settles a job without its result', 'jobs/new-results.ts', 'position.keepsResult === true || ', ''),
  mutant(
    'shows a result of an earlier owner that a majority may lack',
    'jobs/job-states.ts',
    'latest?.token.epoch === ports.epoch',
    'latest !== undefined',
  ),
  mutant(
    'shows a result before a majority has it',
    'jobs/job-states.ts',
    'for (const result of results) this.#unconfirmed.set(result, readers);',
    '',
  ),
  mutant('cancels a job without settling it', 'jobs/job-control.ts', 'attempts }), ...records];', 'attempts })];'),
  mutant(
    'confirms a cancellation before a majority has it',
    'jobs/job-control.ts',
    '    inFlight.withdraw(message, ',
    '    respond();\n    inFlight.withdraw(message, ',
  ),
  mutant(
    'leaves the lease of a postponed job to the next owner',
    'delivery/in-flight.ts',
    '...decision.records, ...holdEnds]',
    '...decision.records, ...holdEnds.slice(0, 0)]',
    'jobs/job-control.test.ts',
  ),
  mutant('writes the result of an erased job', 'jobs/new-results.ts', 'if (!ports.results.isErased(job)) ', ''),
  mutant(
    'shows the result of an erased job',
    'jobs/job-states.ts',
    "if (ports.results.isErased(job)) return { state: 'erased' };",
    '',
  ),
  {
    name: 'leaves the result of an erased job on the disk',
    patches: [
      {
        file: 'cluster-node/src/retention/eraser.ts',
        find: 'for (const result of resultPositions(batch, id)) add(result, isNew);',
        replace: '',
      },
    ],
    caughtBy: { test: 'cluster-node/src/retention/erased-results.test.ts' },
  },
  {
    name: 'runs a replaced job again once its replacement is erased',
    patches: [
      {
        file: 'cluster-node/src/queues/driver/reading/gone-messages.ts',
        find: 'stored.views.hasEnded(found.id, group) || ',
        replace: '',
      },
    ],
    caughtBy: { test: 'test/sim/regressions/regressions.test.ts' },
  },
];
