/**
 * The variable in which the library sends its consistency token. Requests that differ only in this variable share a
 * page.
 */
import { decodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { type DocumentNode, Kind, visit } from 'graphql';
import type { GraphQLParams } from 'graphql-yoga';

const tokenName = 'consistencyToken';

interface SplitVariables {
  readonly token?: string;
  readonly others: GraphQLParams['variables'];
}

/**
 * Separates a valid token from the other variables. An invalid token stays among the variables, so that its field
 * reports the error.
 */
export function splitVariables({ variables }: GraphQLParams): SplitVariables {
  // Yoga has yet to check that `variables` is an object. Destructuring a string would create one member per character.
  if (!isToken(variables?.[tokenName])) return { others: variables };
  const { [tokenName]: token, ...others } = variables;
  return { token, others };
}

function isToken(value: unknown): value is string {
  if (typeof value !== 'string') return false;
  try {
    decodeToken(value);
    return true;
  } catch {
    return false;
  }
}

/**
 * Whether a document uses the token's variable for anything but the token's argument, for example as a topic's name.
 * The variable's value then decides which page is read, so requests with different values must not share a page.
 */
export function misusesTokenVariable(document: DocumentNode): boolean {
  let misuses = false;
  // A visitor that returns false skips the node.
  visit(document, {
    VariableDefinition: () => false,
    Argument: ({ name, value }) => (name.value === tokenName && value.kind === Kind.VARIABLE ? false : undefined),
    Variable({ name }) {
      misuses ||= name.value === tokenName;
    },
  });
  return misuses;
}
