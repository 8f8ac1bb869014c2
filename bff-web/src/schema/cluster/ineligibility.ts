import type { Ineligibility } from '@grapevine/shared/contracts/cluster/ineligibility.ts';
import { builder } from '../builder.ts';

export const IneligibilityType = builder.objectRef<Ineligibility>('Unfitness').implement({
  description: 'Why a node is not eligible to decide about jobs and conditional publishes.',
  fields: (t) => ({
    reason: t.exposeString('reason', { description: 'A name such as `other-rules` or `disk-reserve`.' }),
    found: t.exposeString('found', { description: 'The reason as a sentence.' }),
    remedy: t.exposeString('remedy', {
      nullable: true,
      description: "What to do. Null if the state passes in a moment, or the node's `trouble` reports it.",
    }),
    isLastResort: t.exposeBoolean('isLastResort', {
      description: 'Whether the node still serves what it can while no voter is eligible.',
    }),
  }),
});
