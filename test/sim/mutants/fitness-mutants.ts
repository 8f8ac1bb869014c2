import type { Mutant, Patch } from './mutant.ts';

/** Makes a condition in a file of the node false. */
const never = (file: string, condition: string): Patch => ({
  file: `cluster-node/src/${file}`,
  find: condition,
  replace: 'false',
});
const fitness = (condition: string): Patch => never('node/fitness.ts', condition);
const always = (find: string): Patch => ({ ...fitness(find), replace: 'true' });
const mutant = (name: string, ...patches: Patch[]): Mutant => ({ name, patches, caughtBy: { simulation: 'whole' } });

/** Faults that lie where two parts of a node meet. The simulation of whole nodes has to find them. */
export const fitnessMutants: readonly Mutant[] = [
  mutant(
    'owns slots with other rules or unchecked holes',
    fitness('!facts.hasSharedRules'),
    fitness('facts?.hasDoubtedHoles'),
  ),
  mutant('accepts messages with a clock that the others contradict', always('ms === undefined')),
  mutant(
    'stores a late attempt of a refused conditional publish',
    never('queues/core/plans/conditions.ts', 'refusals.has(call)'),
    never('api/messages/publish-handlers.ts', '!request.socket.writable'),
  ),
  mutant('owns slots while it lacks what the others have', fitness('facts.isAsking'), always('ahead.length === 0')),
  mutant(
    "judges a condition without the client's own writes",
    never('api/messages/publish-handlers.ts', 'consistency !== undefined'),
  ),
  mutant('keeps its slots at the reserve of its disk', { ...fitness('if (isAtReserve)'), replace: 'if (false)' }),
];
