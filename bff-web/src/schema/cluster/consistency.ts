import type { ConsistencyReport, PairReport } from '@grapevine/bff-core/cluster-client/operators/consistency-report.ts';
import { builder } from '../builder.ts';
import { PairStateType } from './comparison.ts';

export const VerdictType = builder.enumType('Verdict', {
  description: 'Whether all replicas agree.',
  values: {
    equal: { description: 'All have the same messages.' },
    behind: { description: 'Some lack entries that others have, as always while messages arrive.' },
    forked: { description: 'Two replicas have different histories of a log. An operator must resolve this.' },
    unreachable: { description: 'Some did not respond; there are no forks between the others.' },
  } as const,
});

const PairReportType = builder.objectRef<PairReport>('PairReport').implement({
  fields: (t) => ({
    a: t.exposeID('a'),
    b: t.exposeID('b'),
    state: t.expose('state', { type: PairStateType, description: 'State of `a` compared with `b`.' }),
    by: t.expose('by', { type: 'BigInt', description: 'Number of entries that only one of the two nodes has.' }),
  }),
});

export const ConsistencyReportType = builder.objectRef<ConsistencyReport>('ConsistencyReport').implement({
  fields: (t) => ({
    verdict: t.expose('verdict', { type: VerdictType }),
    pairs: t.field({
      type: [PairReportType],
      description: 'Every pair of nodes once.',
      resolve: ({ pairs }) => [...pairs],
    }),
  }),
});
