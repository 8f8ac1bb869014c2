import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { WaitingSockets } from '../../limit/waiting-sockets.ts';
import type { EdgeApp } from '../../listen/edge-app.ts';
import { originMatcher } from '../../listen/steps/cors.ts';
import type { EdgeRequest, EdgeResponse, Step } from '../../request/request-context.ts';
import { offeredSession } from '../bearer-subprotocol.ts';
import { credentialInParams } from '../connection-params/credential-in-params.ts';
import { acceptEarly, isGraphqlHandshake } from '../connection-params/early-handshake.ts';
import { readParams } from '../connection-params/read-params.ts';
import type { SessionGate } from '../sign-in/session-gate.ts';
import { sendsCredential } from './authenticate.ts';

interface WaitParts {
  readonly waiting: WaitingSockets;
  readonly currentApp: EdgeApp;
  readonly gate: SessionGate | undefined;
  readonly corsOrigins: readonly string[];
  readonly clock: Clock;
}

/**
 * Accepts a GraphQL WebSocket whose handshake has no credentials, and waits for its `connectionParams`. The credential
 * in these parameters becomes the header `Authorization`, so it takes precedence over a session cookie, as in any
 * request. The request then continues in `currentApp`, because the configuration may have changed meanwhile.
 */
export function awaitConnectionParams({ waiting, currentApp, gate, corsOrigins, clock }: WaitParts): Step {
  const isCorsOrigin = originMatcher(corsOrigins);
  /** A page that may not call the gateway, even with a token, gets no WebSocket with the user's cookie. */
  const misusesCookie = (request: EdgeRequest): boolean => {
    const { origin } = request.headers;
    return gate?.isFor(request) === true && (origin === undefined || !(gate.trusts(origin) || isCorsOrigin(origin)));
  };
  const wait = async (request: EdgeRequest, response: EdgeResponse): Promise<void> => {
    const { context, headers } = request;
    // The handshake is accepted even for a socket over the limit, because graphql-ws retries after a close code, but
    // not after a failed handshake.
    acceptEarly(request);
    using _slot = waiting.enter(context.address);
    const init = await readParams(request, clock);
    if (init === undefined || context.finished) return;
    const credential = credentialInParams(init.params);
    if (credential !== undefined) headers.authorization = `Bearer ${credential}`;
    currentApp(request, response);
  };
  return (request, response, next) => {
    const { context, headers } = request;
    if (context.upgrade === undefined || !isGraphqlRoute(context.route, request)) return next();
    const namesCaller = sendsCredential(request) || offeredSession(headers) !== undefined;
    return namesCaller || misusesCookie(request) || !isGraphqlHandshake(request) ? next() : wait(request, response);
  };
}

/** Refuses an accepted WebSocket if a reload has given its path to another kind of route. */
export function confineAccepted(routes: RouteTable): Step {
  return (request, _response, next) => {
    const match = routes.find(request);
    if ('route' in match && isGraphqlRoute(match.route, request)) return next();
    throw new GrapevineError('UNAVAILABLE', 'The route of this WebSocket has changed.');
  };
}

function isGraphqlRoute(route: Route | undefined, { url }: EdgeRequest): boolean {
  if (route?.upstream !== 'web' || route.isExtra || route.isPublic) return false;
  return pathOf(route.targetFor(url)) === '/web/graphql';
}
