import type { IncomingHttpHeaders } from 'node:http';
import type { GatewayRouteConfig } from '@grapevine/shared/config/gateway/route-schema.ts';
import { underscoreNames } from '@grapevine/shared/config/gateway/transparent.ts';
import { filesHeader } from '@grapevine/shared/contracts/cluster/health-headers.ts';
import { linkHeader } from '@grapevine/shared/contracts/edge/link.ts';
import {
  costHeader,
  failureHeader,
  gatewayCacheHeader,
  identityHeader,
  partialFailureHeader,
  sessionHeader,
  timeLeftHeader,
} from '@grapevine/shared/contracts/headers.ts';
import { plainHeaderName } from '@grapevine/shared/http/plain-header-name.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import { overrideHeaders } from '@grapevine/shared/routes/method-override.ts';
import type { HeaderRules } from '@grapevine/shared/routes/route.ts';
import { traceparentHeader, tracestateHeader } from '@grapevine/shared/telemetry/tracing/traceparent.ts';
import { withoutBearer } from '../../identify/bearer-subprotocol.ts';
import { claimAt } from '../../identify/claims.ts';
import { withoutOwnCookies, withoutOwnSetCookies } from '../../identify/sign-in/cookies.ts';
import type { Caller } from '../../request/caller.ts';
import type { RequestContext } from '../../request/request-context.ts';

type KeptHeaders = Readonly<GatewayRouteConfig['keepHeaders']>;

const highestPort = 65_535;

/** What a header cannot contain, what parsers trim, the separator of lists, and the escape character itself. */
const unsafeInClaims = /[^\x21-\x7e]|[,%]/gu;

/**
 * Headers that belong to one connection (RFC 9110 section 7.6.1), that the engines set themselves, or that only the
 * gateway uses.
 */
const notForwarded = new Set([
  'authorization',
  'connection',
  'content-length',
  'expect',
  'forwarded',
  'host',
  'http2-settings',
  'keep-alive',
  'sec-websocket-protocol',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'via',
  'x-real-ip',
  'x-client-ip',
  'x-request-id',
  traceparentHeader,
  tracestateHeader,
  identityHeader,
  sessionHeader,
  timeLeftHeader,
  // A custom route may lead to the `/healthz` of a BFF, which reports on its secret files without asking for a token.
  filesHeader,
  // Some frameworks use these headers instead of the request's own address, by which the gateway chose route, scope and
  // cache key.
  'x-host',
  'x-original-host',
  'x-original-url',
  'x-rewrite-url',
  'path-info',
  'script-name',
  'x-script-name',
  // An upstream gets only the override that the verdict has judged.
  ...overrideHeaders,
  // CGI turns this header into `HTTP_PROXY`, which tells a program where to send its own requests.
  'proxy',
]);
/** Only proxies may set these headers. */
const forgeable = /^(?:proxy|x-forwarded)-/;

/** The gateway sets these headers itself, unless a route leaves that to its upstream. */
const corsHeader = /^access-control-(allow-(credentials|headers|methods|origin)|expose-headers|max-age)$/;

/** Headers that belong to the connection between gateway and upstream, or reveal the upstream's software. */
const notReturned = new Set([
  'connection',
  gatewayCacheHeader,
  costHeader,
  failureHeader,
  linkHeader,
  partialFailureHeader,
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-connection',
  'server',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'x-powered-by',
]);

/**
 * Returns the headers for a route's upstream, as alternating names and values: the `relayedHeaders`, and the headers
 * that the route's rules add. Each attempt adds the signed identity.
 */
export function forwardedHeaders(headers: IncomingHttpHeaders, context: RequestContext): string[] {
  const { route, identity: caller, copiedHeaders } = context;
  const rules = context.verdict?.requestHeaders;
  const forwarded = relayedHeaders(headers, context, route?.config.keepHeaders ?? [], rules?.dropped);
  if (rules !== undefined) forwarded.push(...rules.set);
  const override = context.verdict?.override;
  if (override !== undefined) forwarded.push(...[...override.headers].flat());
  if (route?.claimHeaders !== undefined && caller !== undefined)
    forwarded.push(...claimHeaders(route.claimHeaders, caller));
  append(forwarded, 'sec-websocket-protocol', withoutBearer(headers['sec-websocket-protocol']));
  // Always sent, even if `Connection` named it: without a length, the upstream would read the body as another request.
  append(forwarded, 'content-length', headers['content-length']);
  append(forwarded, 'x-forwarded-prefix', route?.rewrite?.prefix);
  return copiedHeaders === undefined ? forwarded : withReplaced(forwarded, copiedHeaders);
}

/**
 * Returns the client's headers for any service, as alternating names and values. The result leaves out hop-by-hop
 * headers, headers that `Connection` names, and all spellings of headers that are `dropped` or that state an identity
 * or an address. The gateway adds where the request came from.
 */
export function relayedHeaders(
  headers: IncomingHttpHeaders,
  context: RequestContext,
  kept: KeptHeaders,
  dropped: ReadonlySet<string> | undefined,
): string[] {
  const relayed: string[] = [];
  const named = namedByConnection(headers.connection);
  for (const name in headers) {
    if (isRelayed(name, kept, dropped) && !named.includes(name)) {
      append(relayed, name, name === 'cookie' ? withoutOwnCookies(headers.cookie) : headers[name]);
    }
  }
  // A route that keeps these two headers gets both headers, whatever `Connection` and other routes say.
  if (kept.includes('host')) append(relayed, 'host', headers.host);
  if (kept.includes('authorization')) append(relayed, 'authorization', headers.authorization);
  append(relayed, traceparentHeader, headers[traceparentHeader]);
  append(relayed, tracestateHeader, headers[tracestateHeader]);
  relayed.push(requestIdHeader, context.requestId, 'x-forwarded-for', context.address);
  relayed.push('x-forwarded-proto', context.scheme);
  append(relayed, 'x-forwarded-host', headers.host);
  if (dropped?.has('x-forwarded-port') !== true) relayed.push('x-forwarded-port', publicPort(headers.host, context));
  return relayed;
}

/**
 * Returns the headers of an upstream's response for the client, as alternating names and values. `gatewayHeaders` are
 * added where the upstream does not set them, and the route's rules are applied. `refreshedCookies` are lines of
 * `Set-Cookie` that neither the upstream nor the rules can replace.
 */
export function returnedHeaders(
  headers: IncomingHttpHeaders,
  gatewayHeaders: readonly string[],
  rules?: HeaderRules,
  refreshedCookies?: readonly string[],
): string[] {
  const returned: string[] = [];
  // The upstream's cookies come later and thus prevail, as when it signs its user out.
  for (const line of refreshedCookies ?? []) returned.push('set-cookie', line);
  let length: string | undefined;
  const named = namedByConnection(headers.connection);
  for (const name in headers) {
    if (isWithheld(name, rules) || named.includes(name) || rules?.dropped.has(name) === true) continue;
    if (name === 'content-length') length = headers[name];
    else append(returned, name, name === 'set-cookie' ? withoutOwnSetCookies(headers[name]) : headers[name]);
  }
  for (let index = 0; index < gatewayHeaders.length; index += 2) {
    const name = gatewayHeaders[index] ?? '';
    if (name === 'set-cookie' && refreshedCookies !== undefined) continue;
    const value = gatewayHeaders[index + 1];
    // `Vary` and `Link` may have several lines, which are combined.
    const isMissing = headers[name] === undefined || isWithheld(name, rules) || name === 'vary' || name === 'link';
    // Without the gateway's `Vary`, a cache would give one origin the CORS headers for another origin.
    const isDropped = name !== 'vary' && rules?.dropped.has(name) === true;
    if (isMissing && !isDropped) append(returned, name, value);
  }
  if (rules !== undefined) returned.push(...rules.set);
  // `Content-Length` comes last, because Node decodes a `Content-Disposition` that follows `Content-Length` as UTF-8.
  append(returned, 'content-length', length);
  return returned;
}

/**
 * Returns the headers of an interim response, or the trailers, for the client. The route's rules remove the same
 * headers as from the final head, but add no headers.
 */
export function returnedExtraHeaders(headers: IncomingHttpHeaders, { verdict }: RequestContext): string[] {
  const rules = verdict?.responseHeaders;
  return returnedHeaders(headers, [], rules && { ...rules, set: [] });
}

/**
 * Returns the port in the URL of a request. Behind a load balancer or in a container, that is not the port on which the
 * gateway listens, and services build their links from this header.
 */
function publicPort(host: string | undefined, { scheme }: RequestContext): string {
  const colon = host?.lastIndexOf(':') ?? -1;
  // After the last colon of `[::1]`, there is no number.
  const port = colon === -1 ? 0 : Number(host?.slice(colon + 1));
  if (port >= 1 && port <= highestPort) return String(port);
  return scheme === 'https' ? '443' : '80';
}

function append(list: string[], name: string, value: string | readonly string[] | undefined): void {
  if (typeof value === 'string') list.push(name, value);
  else if (value !== undefined) for (const one of value) list.push(name, one);
}

function isWithheld(name: string, rules: HeaderRules | undefined): boolean {
  return notReturned.has(name) || (rules?.keepsCors !== true && corsHeader.test(name));
}

/** Whether a route with these rules forwards a client's header. */
export function isRelayed(name: string, kept: KeptHeaders, dropped: ReadonlySet<string> | undefined): boolean {
  const plain = plainHeaderName(name);
  if (plain !== name && name.includes('_') && !kept.includes(underscoreNames)) return false;
  if (dropped !== undefined && (dropped.has(plain) || dropped.has(name))) return false;
  return plain === 'x-api-key' ? kept.includes(plain) : !notForwarded.has(plain) && !forgeable.test(plain);
}

function withReplaced(list: readonly string[], values: NonNullable<RequestContext['copiedHeaders']>): string[] {
  const replaced: string[] = [];
  for (let index = 0; index < list.length; index += 2) {
    const name = list[index] ?? '';
    if (!values.has(name)) append(replaced, name, list[index + 1]);
  }
  for (const [name, value] of values) append(replaced, name, value);
  return replaced;
}

function namedByConnection(connection: string | undefined): readonly string[] {
  if (connection === undefined || connection === 'keep-alive') return [];
  return connection.split(',').map((name) => name.trim().toLowerCase());
}

/**
 * Returns headers with claims of the caller, as alternating names and values. `claimsByHeader` names the claims; `sub`
 * is the principal, because the claim itself is unique only within one issuer. Values are percent-encoded, and the
 * members of a list are separated by commas.
 */
function claimHeaders(claimsByHeader: Readonly<Record<string, string>>, caller: Caller): string[] {
  return Object.entries(claimsByHeader).flatMap(([header, claim]) => {
    const value = claim === 'sub' ? caller.subject : claimAt(caller.claims, claim);
    return value === undefined || value === null ? [] : [header, [value].flat().map(encodeClaim).join(',')];
  });
}

function encodeClaim(value: unknown): string {
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.toWellFormed().replace(unsafeInClaims, encodeURIComponent);
}
