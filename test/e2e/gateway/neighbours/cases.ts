import { argumentsOf, type Extreme, extremes } from './arguments.ts';
import { graphqlOperations } from './graphql-operations.ts';
import type { Operation } from './operation.ts';
import { restOperations } from './rest-operations.ts';
import { rpcOperations } from './rpc-operations.ts';
import { greedyPrefix } from './scene.ts';
import { type State, states } from './site.ts';

const own = (...scopes: readonly string[]): string => scopes.map((scope) => `${scope}:${greedyPrefix}*`).join(' ');

/** The scopes of the greedy callers. Neither may administer or revoke, whose purpose is to affect others. */
export const callers = {
  'end user': own('messages:read', 'messages:post'),
  service: `${own('messages:read', 'messages:write', 'messages:erase', 'queues:work')} cluster:read cluster:inspect cluster:audit`,
};

/** What a greedy caller does. */
export interface Load {
  readonly operation: Operation;
  readonly caller: keyof typeof callers;
  /** Undefined if no argument of the operation has one. */
  readonly extreme: Extreme | undefined;
}

export interface Case {
  /** Such as `REST publish, highest numbers, end user, all nodes up`. */
  readonly name: string;
  readonly load: Load;
  readonly state: State;
}

/** Returns the cases of all published operations. Cases with the same state follow each other. */
export async function allCases(): Promise<Case[]> {
  const operations = [
    ...restOperations(),
    ...graphqlOperations('GraphQL', 'bff-web/schema.graphql'),
    ...graphqlOperations('mobile GraphQL', 'bff-mobile/schema.graphql'),
    ...(await rpcOperations()),
  ];
  const loads = operations.flatMap(loadsOf);
  return states.flatMap((state) => loads.map((load) => ({ name: `${nameOf(load)}, ${state}`, load, state })));
}

function loadsOf(operation: Operation): Load[] {
  const present = extremes.filter((extreme) => argumentsOf(operation.fields).some((one) => one.extreme === extreme));
  return (present.length === 0 ? [undefined] : present).flatMap((extreme): Load[] => [
    { operation, extreme, caller: 'end user' },
    { operation, extreme, caller: 'service' },
  ]);
}

function nameOf({ operation, extreme, caller }: Load): string {
  return `${operation.api} ${operation.entry}, ${extreme ?? 'no extremes'}, ${caller}`;
}
