import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { Exposition } from '../../metric-history/exposition.ts';
import { type LimitedReport, limitedIn, maxLimited } from '../../metric-history/limited-list.ts';
import { builder } from '../builder.ts';

const LimitedPrincipalType = builder.objectRef<LimitedReport>('LimitedPrincipal').implement({
  description: 'A principal whose requests were refused because it had reached a limit.',
  fields: (t) => ({
    principal: t.exposeString('principal'),
    limit: t.exposeString('limit', { description: 'The option that sets the limit.' }),
    refusals: t.exposeFloat('refusals'),
  }),
});

builder.queryField('limitedPrincipals', (t) =>
  t.field({
    type: [LimitedPrincipalType],
    description: `Up to ${maxLimited} principals that were limited in the last 15 minutes, most refusals first. Without bffWeb.gatewayMetrics, only those of this BFF.`,
    // This field reads the metrics of every gateway and BFF.
    extensions: { scope: 'cluster:read', cost: 500 } satisfies FieldRules,
    resolve: async (_root, _args, { registry, gateways }) =>
      limitedIn(
        new Exposition(await registry.metrics()),
        (await gateways.scrapeServices()).map(({ exposed }) => exposed),
      ),
  }),
);
