import type { Mutant, Patch, WholeCatch } from './mutant.ts';

const patch = (file: string, find: string, replace: string): Patch => ({
  file: `cluster-node/src/${file}`,
  find,
  replace,
});
const never = (file: string, condition: string): Patch => patch(file, condition, 'false');
const eligibility = (condition: string, replace: string): Patch => patch('node/eligibility.ts', condition, replace);
const unread = (find: string, replace: string): Patch => patch('api/messages/unread-messages.ts', find, replace);

/** The topic index and the states of keys. Other corruption would often only keep the node from starting. */
const uncheckedViews = (method: string, key: string): Patch =>
  patch(
    'store/parity/parity-database.ts',
    `return this.#reader.${method}(`,
    `return (table === 'postings' || (table === 'meta' && ${key}[0] <= 3) ? this.#database : this.#reader).${method}(`,
  );

function mutant(name: string, needs: WholeCatch['needs'], ...patches: Patch[]): Mutant {
  return { name, patches, caughtBy: { simulation: 'whole', needs } };
}

const scenarios = { test: 'test/sim/whole/queue-scenarios.long.test.ts' };
const ownsWhilePaused = eligibility('facts?.erasingPause', 'undefined');

/** Faults that lie where two parts of a node meet. The simulation of whole nodes has to find them. */
export const eligibilityMutants: readonly Mutant[] = [
  mutant(
    'erases by settings that most members lack',
    [['wrongOption']],
    patch('start/erasing-by-rule.ts', 'members.settings.mayErase', 'true'),
  ),
  { name: 'keeps its slots while it erases nothing', patches: [ownsWhilePaused], caughtBy: scenarios },
  {
    name: 'decides with other rules or unconfirmed hash-only entries',
    patches: [
      ownsWhilePaused,
      eligibility('!facts.hasSharedRules', 'false'),
      eligibility('facts?.hasUnverifiedEntries', 'false'),
    ],
    caughtBy: scenarios,
  },
  mutant(
    'accepts messages with a clock that the others contradict',
    [['wrongClock']],
    eligibility('ms === undefined', 'true'),
  ),
  mutant(
    'stores a late attempt of a refused conditional publish',
    [['locks']],
    never('queues/core/plans/conditions.ts', 'refusals.has(call)'),
    never('api/dispatcher.ts', '!request.socket.writable'),
  ),
  mutant(
    'owns slots while it lacks what the others have',
    [['replacement'], ['keys', 'locks', 'jobs']],
    eligibility('facts.isAsking', 'false'),
    eligibility('ahead.length === 0', 'true'),
  ),
  mutant(
    'keeps its slots while it dates its entries in the future',
    [['wrongClock']],
    eligibility('timestampsAheadMs <= 0', 'true'),
  ),
  mutant(
    "judges a condition without the client's own writes",
    [['ownWrites']],
    never('api/messages/publish-handlers.ts', 'consistency !== undefined'),
  ),
  mutant('keeps its slots while it is slow', [['slowDisk']], eligibility('!isSlow', 'true')),
  mutant(
    'stops deciding for the backlog of a member that returns',
    [['narrowLink']],
    patch('reconciliation/members/catching-up.ts', 'isMajority(level.length, names.length)', 'false'),
  ),
  mutant(
    'stores a late attempt of an erased message',
    [['messages', 'locks']],
    never('views/erasure/erasure.ts', 'spent !== undefined'),
  ),
  mutant(
    'decides by a corrupted record',
    [['corruptedRecord'], ['keys', 'locks', 'jobs']],
    uncheckedViews('get', 'key'),
    uncheckedViews('range', 'range.from'),
  ),
  mutant('keeps its slots at the reserve of its disk', [['fullDisk']], eligibility('if (isAtReserve)', 'if (false)')),
  mutant(
    'stops counting unread messages after ten searches of the logs',
    [['history']],
    unread(
      '  let examined = 0;',
      `let [examined, page] = [0, { vector: since, more: true }];
      for (let i = 0; i < 10 && page.more; i++) page = views.since(page.vector, new Set([topic]), 100);
      if (page.more) return { count: 0, exact: false, examined };`,
    ),
  ),
  mutant(
    'stops counting unread messages before it has seen their deletions',
    [['firstScreens']],
    unread('of views.newestSince(topic, since))', 'of [...views.newestSince(topic, since)].reverse())'),
    unread('ended.add(name);\n    if (', '{ unread.delete(name); continue; }\n    if ('),
  ),
];
