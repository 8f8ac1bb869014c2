/**
 * Sticky balancing. The choice depends only on the request and the instances' URLs, so all gateways and workers make
 * the same choice.
 */

import { hash } from 'node:crypto';
import type { UpstreamOptions } from '@grapevine/shared/config/gateway/upstream-schema.ts';
import { rateKeyOf } from '../../limit/address-key.ts';
import type { EdgeRequest, RequestContext } from '../../request/request-context.ts';
import type { Affinity, Exchange } from '../engines/exchange.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import { lowest, type Rank, smallestWeight } from './ranked-choice.ts';

export type Sticky = NonNullable<UpstreamOptions['sticky']>;

interface Identified {
  readonly id: string;
}

/** Returns undefined if any instance will do: the upstream is not sticky, or the client has no cookie yet. */
export function affinityOf(
  { context, headers }: EdgeRequest,
  { name, sticky }: { readonly name: string; readonly sticky: Sticky | undefined },
): Affinity | undefined {
  if (sticky === undefined) return undefined;
  if (sticky === 'principal') return { caller: context.identity?.subject ?? rateKeyOf(context.address) };
  const prefix = `${cookieName(name)}=`;
  const cookie = headers.cookie?.split(/; */).find((one) => one.startsWith(prefix));
  return cookie === undefined ? undefined : { instanceId: cookie.slice(prefix.length) };
}

/**
 * Returns the instance that a cookie names, if it is in the list. Callers are assigned by weighted rendezvous hashing,
 * within the lowest priority: when an instance leaves the list, only its own callers move.
 */
export function instanceFor<Instance extends Identified>(
  affinity: Affinity,
  instances: readonly Instance[],
  rankOf: (instance: Instance) => Rank,
): Instance | undefined {
  if ('instanceId' in affinity) return instances.find(({ id }) => id === affinity.instanceId);
  const preferred = lowest(instances, (instance) => rankOf(instance).priority);
  const scores = preferred.map((instance) => {
    const fraction = hash('sha256', `${instance.id}${affinity.caller}`, 'buffer').readUIntBE(0, 6) / 2 ** 48;
    return Math.max(smallestWeight, rankOf(instance).weight) / -Math.log(fraction);
  });
  return preferred[scores.indexOf(Math.max(...scores))];
}

/** Adds the cookie for the instance that responded, unless the client has it already. */
export function withInstanceCookie(
  response: UpstreamResponse,
  exchange: Exchange,
  upstream: string,
  scheme: RequestContext['scheme'],
): UpstreamResponse {
  const id = exchange.senderOf(response)?.id;
  const { affinity } = exchange.options;
  if (affinity !== undefined && 'instanceId' in affinity && affinity.instanceId === id) return response;
  const cookie = `${cookieName(upstream)}=${id}; Path=/; HttpOnly; SameSite=Lax${scheme === 'https' ? '; Secure' : ''}`;
  const { headers } = response;
  return { ...response, headers: { ...headers, 'set-cookie': [headers['set-cookie'] ?? [], cookie].flat() } };
}

function cookieName(upstream: string): string {
  return `grapevine-instance-${upstream}`;
}
