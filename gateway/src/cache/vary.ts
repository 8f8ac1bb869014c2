import type { IncomingHttpHeaders } from 'node:http';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { Caller } from '../request/caller.ts';
import type { EdgeRequest } from '../request/request-context.ts';

/** Names and values of the request headers that selected a response (RFC 9111 section 4.1). */
export type Selection = readonly (readonly [name: string, value: string])[];

/** Returns the value of a request header as the upstream gets it. */
export type HeaderReader = (name: string) => string;

/** Returns the names in `Vary`, in lower case and without duplicates. */
export function variedNames({ vary }: IncomingHttpHeaders): readonly string[] {
  if (vary === undefined) return [];
  return [...new Set(vary.split(',').map((name) => name.trim().toLowerCase()))].filter((name) => name !== '').sort();
}

export function selectionOf(names: readonly string[], read: HeaderReader): Selection {
  return names.map((name) => [name, read(name)]);
}

/** Whether a request with these headers would get the same response. */
export function selects(selection: Selection, read: HeaderReader): boolean {
  return selection.every(([name, value]) => read(name) === value);
}

/**
 * Returns a reader for the headers with which a request is forwarded. For headers that the gateway itself sets, it
 * returns the gateway's values: the client's are never forwarded.
 */
export function forwardedHeaderReader({ headers, context }: EdgeRequest): HeaderReader {
  return (name) => {
    switch (name) {
      case identityHeader:
      case 'authorization':
      case 'x-api-key':
        return principalOf(context.identity) ?? '';
      case 'host':
      case 'x-forwarded-host':
        return headers.host ?? '';
      case 'x-forwarded-for':
        return context.address;
      case 'x-forwarded-proto':
        return context.scheme;
      case 'x-request-id':
        return context.requestId;
      default:
        return normalized(headers[name]);
    }
  };
}

/** The text of each identity, computed once: requests with the same cached token get the same identity object. */
const principals = new WeakMap<Caller, string>();

/** Returns the caller on whom a response can depend: subject and scopes. */
export function principalOf(identity: Caller | undefined): string | undefined {
  return identity && principals.getOrInsertComputed(identity, principalText);
}

function principalText({ subject, scopes, ownScopes = [] }: Caller): string {
  return JSON.stringify([subject, scopes, ownScopes]);
}

/**
 * Returns a header's value without the white space around list members. Only that white space is insignificant (RFC
 * 9110 section 5.6.1).
 */
function normalized(value: string | readonly string[] | undefined): string {
  if (value === undefined) return '';
  const text = typeof value === 'string' ? value : value.join(',');
  return text.replace(/\s*,\s*/g, ',').trim();
}
