import { hash } from 'node:crypto';
import { standsWithTopics } from '@grapevine/bff-core/graphql/operation-cost.ts';
import { type OperationDefinitionNode, print, type ValidatedSubscriptionArgs, visit } from 'graphql';

/** What an operation asks about each event. */
interface Selection {
  readonly digest: string;
  /** The variables that it uses. */
  readonly variables: readonly string[];
}

const selections = new WeakMap<OperationDefinitionNode, Selection | undefined>();

/**
 * Returns a key that is equal for subscriptions which get the same result for the same event; undefined if results
 * depend on the caller. The arguments of the root field only choose the events, so they are not part of the key.
 */
export function selectionKey(args: ValidatedSubscriptionArgs): string | undefined {
  const selection = selections.getOrInsertComputed(args.operation, () => selectionOf(args));
  if (selection === undefined || selection.variables.length === 0) return selection?.digest;
  return selection.digest + JSON.stringify(selection.variables.map((name) => args.variableValues.coerced[name]));
}

function selectionOf({ schema, document, operation, fragmentDefinitions }: ValidatedSubscriptionArgs) {
  if (!standsWithTopics(schema, document)) return undefined;
  const roots = operation.selectionSet.selections.map((root) =>
    'arguments' in root ? { ...root, arguments: [] } : root,
  );
  const parts = [...(operation.directives ?? []), ...roots, ...Object.values(fragmentDefinitions)];
  const variables = new Set<string>();
  for (const part of parts) visit(part, { Variable: ({ name }) => void variables.add(name.value) });
  return { digest: hash('sha256', parts.map(print).join('\n'), 'base64'), variables: [...variables] };
}
