import { type Comparison, type OriginComparison, originStateSchema } from '@grapevine/shared/contracts/node-api.ts';
import { builder } from '../builder.ts';

export const PairStateType = builder.enumType('PairState', {
  description: 'State of one node compared with another. Each log is compared at the smaller of its two sizes.',
  values: {
    equal: { description: 'The same entries in every log.' },
    behind: { description: 'The first lacks entries of the second.' },
    ahead: { description: 'The second lacks entries of the first.' },
    diverged: { description: 'Each lacks entries of the other. This is a lag in both directions, not corruption.' },
    forked: {
      description: 'They have different histories of a log: corruption, a copied data directory or a restored backup.',
    },
    unreachable: { description: 'One of them did not respond.' },
  } as const,
});

const OriginStateType = builder.enumType('OriginState', { values: originStateSchema.options });

const LocatedForkType = builder.objectRef<NonNullable<OriginComparison['fork']>>('LocatedFork').implement({
  description: 'The first entry in which two histories of one log differ.',
  fields: (t) => ({
    seq: t.expose('seq', { type: 'BigInt' }),
    a: t.exposeID('a', { description: 'Id of this entry at the first node.' }),
    b: t.exposeID('b'),
  }),
});

const OriginComparisonType = builder.objectRef<OriginComparison>('OriginComparison').implement({
  fields: (t) => ({
    origin: t.exposeID('origin'),
    state: t.expose('state', { type: OriginStateType }),
    sizeA: t.expose('sizeA', { type: 'BigInt' }),
    sizeB: t.expose('sizeB', { type: 'BigInt' }),
    by: t.expose('by', { type: 'BigInt', description: 'Entries that `a` is behind or ahead; 0 when equal or forked.' }),
    fork: t.field({ type: LocatedForkType, nullable: true, resolve: ({ fork }) => fork }),
  }),
});

export const ComparisonType = builder.objectRef<Comparison>('Comparison').implement({
  description: 'Comparison of two nodes, with each origin.',
  fields: (t) => ({
    a: t.exposeID('a'),
    b: t.exposeID('b'),
    verdict: t.expose('verdict', { type: PairStateType, description: 'The worst state of all origins.' }),
    behindBy: t.expose('behindBy', { type: 'BigInt' }),
    aheadBy: t.expose('aheadBy', { type: 'BigInt' }),
    origins: t.expose('origins', { type: [OriginComparisonType] }),
  }),
});
