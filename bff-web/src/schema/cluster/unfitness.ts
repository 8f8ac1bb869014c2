import type { Unfitness } from '@grapevine/shared/contracts/cluster/unfitness.ts';
import { builder } from '../builder.ts';

export const UnfitnessType = builder.objectRef<Unfitness>('Unfitness').implement({
  description: 'Why a node is not fit to decide about jobs and conditional publishes.',
  fields: (t) => ({
    reason: t.exposeString('reason', { description: 'A name such as `other-rules` or `disk-reserve`.' }),
    found: t.exposeString('found', { description: 'The reason as a sentence.' }),
    remedy: t.exposeString('remedy', {
      nullable: true,
      description: "What to do. Null if the state passes in a moment, or the node's `trouble` reports it.",
    }),
    isLastResort: t.exposeBoolean('isLastResort', {
      description: 'Whether the node still serves what it can while no voter is fit.',
    }),
  }),
});
