import { argumentsWith, type Extreme, extremes } from './arguments.ts';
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
  /** Whether each call repeats its operation under as many aliases as the API accepts. */
  readonly isAliased?: boolean;
  /** Undefined for a single burst. A bulk load moves or examines much data, and repeats its calls. */
  readonly bulk?: 'export' | 'import' | 'walk' | 'check';
}

export interface Case {
  /** Such as `REST publish, highest numbers, end user, all nodes up`. */
  readonly name: string;
  readonly load: Load;
  readonly state: State;
}

/** Returns the bursts of all published operations. Cases with the same state follow each other. */
export async function burstCases(): Promise<Case[]> {
  return casesOf((await allOperations()).flatMap(burstsOf));
}

/**
 * Returns the bulk loads of all operations that read pages of messages, publish without waiting for replicas, walk
 * through a topic, or check a body against a schema.
 */
export async function bulkCases(): Promise<Case[]> {
  return casesOf(
    (await allOperations()).flatMap((operation) => [
      ...transfersOf(operation),
      ...walksOf(operation),
      ...checksOf(operation),
    ]),
  );
}

async function allOperations(): Promise<Operation[]> {
  return [
    ...restOperations(),
    ...graphqlOperations('GraphQL', 'bff-web/schema.graphql'),
    ...graphqlOperations('mobile GraphQL', 'bff-mobile/schema.graphql'),
    ...(await rpcOperations()),
  ];
}

function casesOf(loads: readonly Load[]): Case[] {
  return states.flatMap((state) => loads.map((load) => ({ name: `${nameOf(load)}, ${state}`, load, state })));
}

function burstsOf(operation: Operation): Load[] {
  const present = extremes.filter((extreme) => has(operation, extreme));
  const ofService = (present.length === 0 ? [undefined] : present).map(
    (extreme): Load => ({ operation, extreme, caller: 'service' }),
  );
  const ofEndUser = ofService.map((load): Load => ({ ...load, caller: 'end user' }));
  return [...ofEndUser.flatMap(withAliases), ...ofService];
}

/** Returns the load, and also its aliased form if its operation has one. */
function withAliases(load: Load): Load[] {
  return load.operation.takesAliases === true ? [load, { ...load, isAliased: true }] : [load];
}

function has({ fields }: Operation, extreme: Extreme): boolean {
  return argumentsWith(extreme, fields).length > 0;
}

/** Only services get exports and imports, because end users have quotas in bytes. */
function transfersOf(operation: Operation): Load[] {
  const takes = (pattern: RegExp): boolean => pattern.test(JSON.stringify(operation.fields));
  if (takes(/"name":"topics?"/) && takes(/"name":"(limit|first)"/)) {
    return [{ operation, caller: 'service', extreme: 'highest numbers', bulk: 'export' }];
  }
  if (takes(/"name":"body"/) && takes(/"name":"acks"/)) {
    return [{ operation, caller: 'service', extreme: 'longest texts', bulk: 'import' }];
  }
  return [];
}

function walksOf(operation: Operation): Load[] {
  const extreme = 'longest walks';
  return has(operation, extreme) ? [{ operation, caller: 'service', extreme, bulk: 'walk' }] : [];
}

/** Only end users have a budget for checks, as the manual says. No schema applies to signals. */
function checksOf(operation: Operation): Load[] {
  const extreme = 'costliest bodies';
  if (!has(operation, extreme) || operation.entry === 'signal') return [];
  return withAliases({ operation, caller: 'end user', extreme, bulk: 'check' });
}

function nameOf({ operation, extreme, isAliased, bulk, caller }: Load): string {
  const kind = bulk === undefined ? (extreme ?? 'no extremes') : `bulk ${bulk}`;
  return `${operation.api} ${operation.entry}, ${kind}${isAliased === true ? ' and most aliases' : ''}, ${caller}`;
}
