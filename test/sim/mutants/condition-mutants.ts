import type { Mutant, Patch } from './mutant.ts';

const plans = 'cluster-node/src/queues/core/plans';

function patch(file: string, find: string, replace: string): Patch {
  return { file: file.includes('/') ? file : `${plans}/${file}`, find, replace };
}

function mutant(name: string, ...patches: Patch[]): Mutant {
  return { name, patches, caughtBy: { simulation: 'conditions' } };
}

const writePlan = 'this.#append(drafts, kind, window, (then)';
const anyTime = patch('rounds.ts', 'plan === undefined ? 0n : ceilingOf(plan)', '2n ** 63n');

/** Ways to break conditional publishes. Each removes a rule on which their promises rest. */
export const conditionMutants: readonly Mutant[] = [
  mutant(
    'appends a message without a plan',
    patch('rounds.ts', writePlan, `if (messages.length > 0) this.#publish(now);\n    else ${writePlan}`),
    anyTime,
  ),
  mutant('ignores the open plan of the previous owner', patch('rounds.ts', '[...(latest?.messages ?? [])]', '[]')),
  mutant(
    'appends the messages of the previous owner without writing its plan again',
    patch(
      'rounds.ts',
      writePlan,
      `if (this.#isBinding && this.#number === 1) this.#publish(now);\n    else ${writePlan}`,
    ),
    patch(
      'rounds.ts',
      "this.#append(messages, 'upkeep', {",
      `const isInherited = plan.epoch < this.#claim.epoch;
    if (isInherited) this.#number = 1.5;
    this.#append(messages, 'upkeep', isInherited ? planWindow([this.#floor], this.#ports.usualMs()) : {`,
    ),
    patch('rounds.ts', 'number: this.#number,', 'number: (this.#number = Math.floor(this.#number)),'),
  ),
  mutant('chooses the latest plan by its time', patch('latest-plans.ts', 'order === 0 ? a.hlc', 'true ? a.hlc')),
  mutant(
    'appends only those messages of the previous owner that it lacks',
    patch(
      'rounds.ts',
      '[...(latest?.messages ?? [])]',
      '(latest?.messages ?? []).filter((one) => !ports.keys.first(one.author, one.idempotencyKey))',
    ),
  ),
  mutant(
    'writes the next plan before a majority has the messages',
    patch(
      'cluster-node/src/queues/core/ownership/confirmations.ts',
      'if (pending !== undefined) pending.size = size;',
      'if (pending !== undefined) pending.size = pending.confirmed.isEarly ? 0 : size;',
    ),
    patch(
      'rounds.ts',
      'confirmations.add(effects.append(drafts, kind, window), this.#claim.slot, (confirmation, now) => {',
      `const early = (confirmed) => Object.assign(confirmed, { isEarly: window.floor === 0n });
    const add = (writeId, slot, confirmed) => confirmations.add(writeId, slot, early(confirmed));
    add(effects.append(drafts, kind, window), this.#claim.slot, (confirmation, now) => {`,
    ),
  ),
  mutant('appends messages at any time after their plan', anyTime),
  mutant(
    'does not move its clock past the ceiling of the previous owner',
    patch('rounds.ts', 'limit !== undefined && messages.length > 0 ? ceilingOf(limit)', 'false ? 0n'),
  ),
  mutant(
    'ignores the renewals of the previous owner',
    patch('rounds.ts', '0 ? ceilingOf(limit)', '0 ? ceilingOf({ ...latest, validMs: usualValidMs })'),
  ),
  mutant(
    'responds to a winner before the next plan is confirmed',
    patch(
      'rounds.ts',
      'this.#published = winners;',
      "for (const one of winners) this.#ports.effects.emit({ type: 'decided', ...verdictOfWinner(one, this.#ports.keys) });",
    ),
  ),
  mutant(
    'refuses a request without a confirmed plan',
    patch(
      'rounds.ts',
      '    this.#waiting.push(request);\n',
      `    const [early] = decide([request], this.#ports.keys, this.#ports.refusals, now.wallMs).round.decided;
    if (early?.verdict.kind === 'changed') return this.#ports.effects.emit({ type: 'decided', ...early });
    this.#waiting.push(request);\n`,
    ),
  ),
  mutant(
    'checks the condition of a retry',
    patch('conditions.ts', "  if (first !== undefined) return { kind: 'repeated', message: first };\n", ''),
  ),
  mutant(
    'erases a plan as soon as a later one exists',
    patch(
      'latest-plans.ts',
      'const confirmed = this.#confirmed.get(plan.slot);',
      'const confirmed = this.of(plan.slot);',
    ),
  ),
  mutant('forgets its refusals', patch('conditions.ts', 'hasChanged || refusals.has(call)', 'hasChanged')),
  mutant('writes only one empty plan', patch('rounds.ts', 'else if (this.#emptyPlans < 2)', 'else if (false)')),
  mutant(
    'compares versions instead of ids',
    patch('conditions.ts', 'expected === newest.id', 'expected === newest.entry.headers[versionHeader]'),
    patch(
      'test/sim/queues/conditions/condition-clients.ts',
      'expected?.id',
      "expected?.entry.headers['grapevine-version']",
    ),
  ),
  mutant(
    'reads a history without checking its versions',
    patch('test/sim/queues/conditions/condition-clients.ts', '&& hasGap(history)', '&& false'),
  ),
  mutant(
    'lets two requests for one key win in the same round',
    patch('conditions.ts', '      for (const name of names) taken.add(name);\n', ''),
  ),
  mutant(
    'writes plans by a clock that is far wrong',
    patch('rounds.ts', 'planWindow([this.#floor, floor], usualMs())', 'planWindow([this.#floor, floor], now.wallMs)'),
  ),
  mutant(
    'takes a message that it cannot read for an absent one',
    patch(
      'conditions.ts',
      'const newest = keys.newest(request.group, request.key);',
      "const newest = [keys.newest(request.group, request.key)].find((one) => one !== 'corrupted');",
    ),
    patch(
      'conditions.ts',
      'const first = keys.first(request.author, request.idempotencyKey);',
      "const first = [keys.first(request.author, request.idempotencyKey)].find((one) => one !== 'corrupted');",
    ),
  ),
];
