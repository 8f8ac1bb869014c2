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
  /** Undefined for a single burst. A bulk load moves many bytes, and repeats its calls. */
  readonly bulk?: 'export' | 'import';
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

/** Returns the bulk loads of all operations that read pages of messages, or publish without waiting for replicas. */
export async function bulkCases(): Promise<Case[]> {
  return casesOf((await allOperations()).flatMap(bulkLoadsOf));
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
  const present = extremes.filter((extreme) => argumentsOf(operation.fields).some((one) => one.extreme === extreme));
  return (present.length === 0 ? [undefined] : present).flatMap((extreme): Load[] => [
    { operation, extreme, caller: 'end user' },
    { operation, extreme, caller: 'service' },
  ]);
}

/** Only services get bulk loads, because end users have quotas in bytes. */
function bulkLoadsOf(operation: Operation): Load[] {
  const takes = (pattern: RegExp): boolean => pattern.test(JSON.stringify(operation.fields));
  if (takes(/"name":"topics?"/) && takes(/"name":"(limit|first)"/)) {
    return [{ operation, caller: 'service', extreme: 'highest numbers', bulk: 'export' }];
  }
  if (takes(/"name":"body"/) && takes(/"name":"acks"/)) {
    return [{ operation, caller: 'service', extreme: 'longest texts', bulk: 'import' }];
  }
  return [];
}

function nameOf({ operation, extreme, bulk, caller }: Load): string {
  const kind = bulk === undefined ? (extreme ?? 'no extremes') : `bulk ${bulk}`;
  return `${operation.api} ${operation.entry}, ${kind}, ${caller}`;
}
