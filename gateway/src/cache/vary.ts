import type { IncomingHttpHeaders } from 'node:http';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import type { Caller } from '../request/caller.ts';
import type { EdgeRequest } from '../request/request-context.ts';
import { forwardedHeaders } from '../upstreams/forwarding/forwarded-headers.ts';

/** Names and values of the request headers that selected a response (RFC 9111 section 4.1). */
export type Selection = readonly (readonly [name: string, value: string])[];

/**
 * Returns a text that is the same for two requests if the upstream would get the same value of this header with both.
 */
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
 * Returns a reader for the headers with which a request is forwarded. For headers that the gateway itself sets, the
 * reader returns the gateway's values: the client's values are never forwarded. Credentials are represented by their
 * principal.
 */
export function forwardedHeaderReader({ headers, context }: EdgeRequest): HeaderReader {
  let lines: readonly string[] | undefined;
  /** Each stored variant of a response asks for the same headers again. */
  let texts: Map<string, string> | undefined;
  const forwarded = (name: string): string => {
    texts ??= new Map();
    return texts.getOrInsertComputed(name, () => {
      lines ??= forwardedHeaders(headers, context);
      return normalized(name, lines);
    });
  };
  return (name) => {
    switch (name) {
      case identityHeader:
      case 'authorization':
      case 'x-api-key':
        return principalOf(context.identity) ?? '';
      case 'cookie':
        return context.hasSession ? `${principalOf(context.identity)}${forwarded(name)}` : forwarded(name);
      case 'host':
        return headers.host ?? '';
      default:
        return forwarded(name);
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
 * Returns the list members of the header `name` in `lines`, each after a comma: `gzip, br` becomes `,gzip,br`. So only
 * a missing header gives an empty text. White space around members is insignificant, but white space inside a member is
 * not (RFC 9110 section 5.6.1).
 */
function normalized(name: string, lines: readonly string[]): string {
  let text = '';
  for (let index = 0; index < lines.length; index += 2) {
    if (lines[index] !== name) continue;
    for (const member of lines[index + 1]?.split(',') ?? []) text += `,${member.trim()}`;
  }
  return text;
}
