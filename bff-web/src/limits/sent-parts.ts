import type { SentParts } from '@grapevine/bff-core/cluster-client/feeds/subscription.ts';
import { selectedPositions } from '@grapevine/bff-core/graphql/selected-positions.ts';
import {
  GraphQLIncludeDirective,
  type GraphQLResolveInfo,
  GraphQLSkipDirective,
  getDirectiveValues,
  type SelectionNode,
} from 'graphql';

/**
 * Returns what the results of a subscription contain of each message. Measuring the finished results would be too late:
 * one large message is encoded for all subscriptions of a user at the same moment.
 */
export function sentParts({
  operation,
  fragments,
  variableValues,
}: Pick<GraphQLResolveInfo, 'operation' | 'fragments' | 'variableValues'>): SentParts {
  const isIncluded = (selection: SelectionNode): boolean =>
    getDirectiveValues(GraphQLSkipDirective, selection, variableValues)?.['if'] !== true &&
    getDirectiveValues(GraphQLIncludeDirective, selection, variableValues)?.['if'] !== false;
  const places = selectedPositions(operation.selectionSet, new Map(Object.entries(fragments)), isIncluded);
  return { bodies: places.get('body') ?? 0, headers: places.get('headers') ?? 0 };
}
